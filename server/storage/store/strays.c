/* SPDX-License-Identifier: MIT */
#include "storage/store/strays.h"

#include "storage/disk/xxh3.h"
#include "storage/store/codec.h"
#include "storage/store/dictionary_files.h"
#include "storage/store/discards.h"
#include "storage/store/store_verifier.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* A stray's key:  table id u32 ▸ the source's number u32 ▸ the item's span ▸ hash of the item's key u64 ▸ hash of the record u64 */
enum { SOURCE_AT = 4, SPAN_AT = 8, HASHES_AT = SPAN_AT + PL_SPAN_BYTES, STRAY_KEY_BYTES = HASHES_AT + 8 + 8 };

enum { DIRTY_BYTES_MAX = 32 << 20 };

struct collector {
    const struct pl_stray_search *search;
    struct pl_txn *txn; /* of the strays; NULL after a failure */
    struct pl_decoder decoder;
};

/* ---- one record ---- */

static bool is_lost_item(const struct pl_stray_search *search, struct pl_bytes key)
{
    return pl_span_of(key) != PL_SPAN_NONE &&
           (uint8_t)key.data[PL_STORE_KIND_AT] == search->rescue->item_kind &&
           pl_rescue_may_lack(&search->source->losses, key);
}

static int keep(struct collector *collector, struct pl_bytes key, struct pl_bytes record)
{
    char name[STRAY_KEY_BYTES];
    int rc;

    pl_put_be32(name, (uint32_t)pl_span_of(key));
    pl_put_be32(name + SOURCE_AT, collector->search->source->number);
    memcpy(name + SPAN_AT, key.data, PL_SPAN_BYTES);
    pl_put_le64(name + HASHES_AT, pl_xxh3(key));
    pl_put_le64(name + HASHES_AT + 8, pl_xxh3(record));
    rc = pl_txn_put(collector->txn, pl_bytes(name, sizeof name), record);
    if (rc != 0 || pl_txn_dirty_bytes(collector->txn) < DIRTY_BYTES_MAX)
        return rc;
    rc = pl_txn_commit(collector->txn);
    collector->txn = NULL;
    return rc != 0 ? rc : pl_txn_begin(collector->search->rescue->strays, &collector->txn);
}

/* A record whose dictionary is gone is passed over. */
static int take_record(void *arg, struct pl_bytes key, struct pl_bytes value)
{
    struct collector *collector = arg;
    const struct pl_stray_search *search = collector->search;
    struct pl_dictionary_id id;
    int rc = 0;

    if (!is_lost_item(search, key))
        return 0;
    if (pl_codec_find_dictionary(key, value, &id))
        rc = pl_dictionary_file_restore(search->copy, search->folder, id);
    if (rc == 0)
        rc = pl_decode(&collector->decoder, search->copy, key, &value);
    if (rc == 0)
        rc = keep(collector, key, value);
    else if (rc == PL_ENOTFOUND || rc == PL_ECORRUPT)
        rc = 0;
    pl_decoder_release(&collector->decoder, 0);
    return rc;
}

/* ---- the tree ---- */

static void ignore_damage(void *arg, struct pl_bytes least, const char *sentence)
{
    (void)arg, (void)least, (void)sentence;
}

static int search_tree(struct collector *collector, struct pl_reason *why)
{
    const struct pl_store_visitor visitor = { take_record, ignore_damage, collector };
    const struct pl_piece_folder *folder = collector->search->folder;
    struct pl_store_verifier *verifier = NULL;
    struct pl_store_verifier_totals totals;
    int rc = pl_store_verifier_open_all_pages(folder->disk, folder->store_path, collector->search->facts,
                                              &totals, &verifier, why);

    for (uint64_t number = PL_STORE_FIRST_PAGE; rc == 0 && number < totals.page_count;)
        rc = pl_store_verifier_visit_page(verifier, &visitor, &number);
    pl_store_verifier_close(verifier);
    return rc;
}

/* ---- the pieces ---- */

/* The size of the record at the front of `rest`, or 0 if it cannot be one. A tombstone's `value` has no data. */
static size_t parse_record(struct pl_bytes rest, struct pl_bytes *key, struct pl_bytes *value)
{
    size_t key_len, value_len;
    bool is_tombstone;

    if (rest.len < PL_PIECE_RECORD_HEAD_BYTES)
        return 0;
    key_len = pl_get_le16(rest.data);
    is_tombstone = pl_get_le32(rest.data + 2) == PL_PIECE_TOMBSTONE;
    value_len = is_tombstone ? 0 : pl_get_le32(rest.data + 2);
    if (key_len == 0 || key_len + value_len > rest.len - PL_PIECE_RECORD_HEAD_BYTES)
        return 0;
    *key = pl_bytes(rest.data + PL_PIECE_RECORD_HEAD_BYTES, key_len);
    *value = is_tombstone ? (struct pl_bytes){ 0 } : pl_bytes(key->data + key_len, value_len);
    return PL_PIECE_RECORD_HEAD_BYTES + key_len + value_len;
}

static struct pl_bytes skip(struct pl_bytes bytes, size_t count)
{
    return pl_bytes(bytes.data + count, bytes.len - count);
}

/*
 * Only the list of runs says where a piece's index is. But a block ends with the record at which its checksum is right.
 * Returns the records of the block at the front of `rest`. They are empty if it is damaged, or the blocks have ended.
 */
static struct pl_bytes find_block(struct pl_bytes rest, uint64_t seed, uint32_t block)
{
    struct pl_bytes records = { 0 }, key, value;

    if (rest.len < PL_PIECE_CHECKSUM_BYTES)
        return records;
    records.data = rest.data + PL_PIECE_CHECKSUM_BYTES;
    while (records.len < PL_PIECE_BLOCK_BYTES) {
        size_t size = parse_record(skip(rest, PL_PIECE_CHECKSUM_BYTES + records.len), &key, &value);

        if (size == 0)
            break;
        records.len += size;
        if (pl_piece_checksum(seed, block, records) == pl_get_le64(rest.data))
            return records;
    }
    return (struct pl_bytes){ 0 };
}

static int search_blocks(struct collector *collector, struct pl_bytes rest, uint64_t seed)
{
    struct pl_bytes records, key = { 0 }, value = { 0 };
    int rc = 0;

    for (uint32_t block = 0; rc == 0 && (records = find_block(rest, seed, block)).len > 0; block++) {
        rest = skip(rest, PL_PIECE_CHECKSUM_BYTES + records.len);
        while (rc == 0 && records.len > 0) {
            records = skip(records, parse_record(records, &key, &value));
            rc = value.data == NULL ? 0 : take_record(collector, key, value);
        }
    }
    return rc;
}

/* A file that cannot be read is passed over. */
static int search_piece(struct collector *collector, uint64_t number)
{
    const struct pl_piece_folder *folder = collector->search->folder;
    struct pl_file *file = NULL;
    char path[PATH_MAX], *bytes;
    uint64_t size = 0;
    int rc = pl_disk_open(folder->disk, pl_piece_path(folder, number, path), PL_DISK_READ, &file, NULL);

    if (rc == 0)
        rc = pl_disk_size(folder->disk, file, &size, NULL);
    bytes = malloc(size + 1);
    if (bytes == NULL)
        rc = PL_ENOMEM;
    else if (rc == 0 && pl_disk_read(folder->disk, file, bytes, size, 0, NULL, NULL) == 0)
        rc = search_blocks(collector, pl_bytes(bytes, size), pl_piece_seed(folder, number));
    else
        rc = 0;
    pl_disk_close(folder->disk, file);
    free(bytes);
    return rc;
}

static int search_pieces(struct collector *collector, struct pl_reason *why)
{
    const struct pl_piece_folder *folder = collector->search->folder;
    const char *slash = strrchr(folder->store_path, '/');
    char parent[PATH_MAX], prefix[PATH_MAX];
    struct pl_names names = { 0 };
    int rc;

    snprintf(parent, sizeof parent, "%.*s", slash != NULL ? (int)(slash - folder->store_path) : 1,
             slash != NULL ? folder->store_path : ".");
    snprintf(prefix, sizeof prefix, "%s" PL_PIECE_NAME_INFIX, slash != NULL ? slash + 1 : folder->store_path);
    rc = pl_disk_list(folder->disk, parent, &names, why);
    for (size_t i = 0; rc == 0 && i < names.count; i++)
        if (pl_bytes_has_prefix(pl_str(names.names[i]), pl_str(prefix)))
            rc = search_piece(collector, strtoull(names.names[i] + strlen(prefix), NULL, 10));
    pl_names_deinit(&names);
    return rc;
}

/* ---- the whole ---- */

static int open_store(struct pl_rescue *rescue, struct pl_reason *why)
{
    char *path = pl_disk_join(rescue->folder, "strays.mdb");
    int rc;

    if (path == NULL)
        return PL_ENOMEM;
    rc = pl_store_open(path, &(struct pl_store_options){ .create = true }, &rescue->strays, why);
    unlink(path);
    free(path);
    return rc;
}

int pl_strays_collect(const struct pl_stray_search *search, struct pl_reason *why)
{
    struct pl_dictionary_cache cache;
    struct collector collector = { .search = search, .decoder = { .cache = &cache } };
    int rc = search->rescue->strays != NULL ? 0 : open_store(search->rescue, why);

    pl_dictionary_cache_init(&cache);
    if (rc == 0)
        rc = pl_txn_begin(search->rescue->strays, &collector.txn);
    if (rc == 0 && search->in_tree)
        rc = search_tree(&collector, why);
    if (rc == 0 && search->in_pieces)
        rc = search_pieces(&collector, why);
    pl_decoder_deinit(&collector.decoder);
    pl_dictionary_cache_deinit(&cache);
    if (rc == 0)
        return pl_txn_commit(collector.txn);
    pl_txn_abort(collector.txn);
    return rc;
}

/* False if the backup has taken the stray's partition from another store. */
static bool is_accepted(const struct pl_rescue *rescue, struct pl_bytes name)
{
    const struct pl_rescue_source *source = rescue->sources;

    while (source->number != pl_get_be32(name.data + SOURCE_AT))
        source = source->next;
    return pl_rescue_may_lack(&source->accepted, pl_bytes(name.data + SPAN_AT, PL_SPAN_BYTES));
}

int pl_stray_walk_step(struct pl_stray_walk *walk, const struct pl_rescue *rescue)
{
    struct pl_bytes key;
    struct pl_txn *txn;
    int rc;

    if (walk->cursor != NULL) {
        rc = pl_cursor_next(walk->cursor, &key, &walk->record);
    } else {
        rc = rescue->strays == NULL ? PL_ENOTFOUND : pl_reader_open(rescue->strays, &walk->reader);
        if (rc == 0)
            rc = pl_reader_renew(walk->reader, &txn);
        if (rc == 0)
            rc = pl_cursor_open(txn, &walk->cursor);
        if (rc == 0)
            rc = pl_cursor_seek(walk->cursor, pl_bytes("", 1), &key, &walk->record);
    }
    while (rc == 0 && !is_accepted(rescue, key))
        rc = pl_cursor_next(walk->cursor, &key, &walk->record);
    if (rc == 0)
        walk->table_id = pl_get_be32(key.data);
    return rc;
}

void pl_stray_walk_end(struct pl_stray_walk *walk)
{
    pl_cursor_close(walk->cursor);
    pl_reader_close(walk->reader);
}
