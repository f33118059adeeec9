/* SPDX-License-Identifier: MIT */
#include "storage/store/training.h"

#include "base/fields.h"
#include "storage/store/codec.h"
#include "storage/store/store_internal.h"

#include <stdlib.h>
#include <zdict.h>

enum {
    ID_BYTES = sizeof(struct pl_dictionary_id),
    DICTIONARY_BYTES_MAX = (32 << 10) - 32, /* with its headers it fills eight pages */
    SAMPLES_FOR_A_BYTE = 8,                 /* of a dictionary, so that its two copies pay off */
    SAMPLES_BYTES_MIN = 128 << 10,
    SAMPLES_BYTES_MAX = 512 << 10,
    SAMPLE_BYTES_MAX = 8 << 10,
    FIRST_TRY_BYTES = 32 << 10, /* of writes, between two tries for the first dictionary */
    GENERATIONS_MAX = 7,
    TRAININGS_MAX = 8, /* in one flush */
    SEARCHES_MAX = 16, /* in one flush, for keyspaces without records */
};

/* The values of one span in the flush. */
struct part {
    const struct pl_memtable_node *first;
    uint64_t bytes;
};

struct training {
    const struct pl_compression_options *options;
    struct pl_txn *txn; /* a reader's */
    struct pl_cursor *cursor;
    struct pl_decoder decoder;
    struct pl_buf parts;                 /* by keyspace */
    struct pl_buf samples, sample_sizes; /* of one keyspace */
    uint32_t training_count;

    struct pl_buf trained;      /* a key of the keyspace ▸ its new dictionary, each with its length */
    struct pl_buf kept, unused; /* ids */
};

static struct pl_dictionary_id id_at(struct pl_bytes list, size_t i)
{
    struct pl_dictionary_id id;

    memcpy(&id, list.data + i * ID_BYTES, ID_BYTES);
    return id;
}

size_t pl_training_find(struct pl_bytes list, struct pl_bytes key, struct pl_dictionary_id *newest)
{
    const char *keyspace = key.data + PL_STORE_KIND_AT;
    size_t low = 0, end = list.len / ID_BYTES;

    while (low < end) {
        size_t middle = low + (end - low) / 2;

        if (memcmp(list.data + middle * ID_BYTES, keyspace, PL_KEYSPACE_BYTES) <= 0)
            low = middle + 1;
        else
            end = middle;
    }
    while (low > 0 && memcmp(list.data + (low - 1) * ID_BYTES, keyspace, PL_KEYSPACE_BYTES) == 0)
        low--;
    if (low < end)
        *newest = id_at(list, end - 1);
    return end - low;
}

/* A number below `bound` that looks random, and differs between flushes. */
static uint64_t draw(const struct training *t, struct pl_bytes seed, uint64_t bound)
{
    uint64_t txn_id = pl_txn_id(t->txn);

    return pl_store_checksum(seed, pl_bytes(&txn_id, sizeof txn_id)) % bound;
}

/* ---- what the flush writes ---- */

static struct pl_bytes span_of_part(const struct part *part)
{
    return pl_bytes(pl_memtable_key(part->first).data, PL_SPAN_BYTES);
}

static int compare_with_keyspace(const void *keyspace, const void *part)
{
    return memcmp(keyspace, span_of_part(part).data + PL_STORE_KIND_AT, PL_KEYSPACE_BYTES);
}

static int compare_parts(const void *a, const void *b)
{
    return compare_with_keyspace(span_of_part(a).data + PL_STORE_KIND_AT, b);
}

static int find_parts(struct training *t, const struct pl_memtable *table)
{
    struct pl_memtable_entry entry;
    struct part *part = NULL;

    for (const struct pl_memtable_node *node = pl_memtable_first(table); node != NULL;
         node = pl_memtable_next(node)) {
        pl_memtable_read(node, &entry);
        if (entry.tombstone || !pl_codec_takes(entry.key) ||
            pl_discards_have(&t->txn->store->discards, pl_span_of(entry.key)))
            continue;
        if (part == NULL || !pl_bytes_has_prefix(entry.key, span_of_part(part))) {
            part = (void *)pl_buf_reserve(&t->parts, sizeof *part);
            if (part == NULL)
                return PL_ENOMEM;
            *part = (struct part){ node, 0 };
            t->parts.len += sizeof *part;
        }
        part->bytes += entry.value.len;
    }
    if (part != NULL)
        qsort(t->parts.data, t->parts.len / sizeof *part, sizeof *part, compare_parts);
    return 0;
}

/* ---- new dictionaries ---- */

static void add_sample(struct training *t, struct pl_bytes value)
{
    size_t len = value.len < SAMPLE_BYTES_MAX ? value.len : SAMPLE_BYTES_MAX;

    pl_buf_append(&t->samples, value.data, len);
    pl_buf_append(&t->sample_sizes, &len, sizeof len);
}

static bool wants_sample(const struct training *t, const struct part *part, struct pl_bytes key,
                         size_t total_bytes)
{
    return t->samples.len < total_bytes && !t->samples.failed && pl_bytes_has_prefix(key, span_of_part(part));
}

static void sample_flush(struct training *t, const struct part *part, size_t total_bytes)
{
    struct pl_memtable_entry entry;

    for (const struct pl_memtable_node *node = part->first;
         node != NULL && wants_sample(t, part, pl_memtable_key(node), total_bytes);
         node = pl_memtable_next(node)) {
        pl_memtable_read(node, &entry);
        if (!entry.tombstone)
            add_sample(t, entry.value);
    }
}

static void sample_store(struct training *t, const struct part *part)
{
    struct pl_bytes key, value;
    int rc = pl_cursor_seek_in(t->cursor, span_of_part(part), PL_SPAN_BYTES, &key, &value);

    while (rc == 0 && wants_sample(t, part, key, SAMPLES_BYTES_MAX) &&
           pl_decode(&t->decoder, t->txn, key, &value) == 0) {
        add_sample(t, value);
        pl_decoder_release(&t->decoder, 0);
        rc = pl_cursor_next(t->cursor, &key, &value);
    }
}

static void train(struct training *t, const struct part *parts, size_t count)
{
    char content[DICTIONARY_BYTES_MAX];
    size_t len;

    pl_buf_clear(&t->samples);
    pl_buf_clear(&t->sample_sizes);
    for (size_t i = 0; i < count; i++)
        sample_flush(t, &parts[i], SAMPLES_BYTES_MAX * (i + 1) / count);
    for (size_t i = 0; i < count && t->samples.len < SAMPLES_BYTES_MAX; i++)
        sample_store(t, &parts[i]);
    if (t->samples.len < SAMPLES_BYTES_MIN || t->samples.failed || t->sample_sizes.failed)
        return;
    t->training_count++;
    len = t->samples.len / SAMPLES_FOR_A_BYTE;
    len = ZDICT_trainFromBuffer(content, len < sizeof content ? len : sizeof content, t->samples.data,
                                (const void *)t->sample_sizes.data,
                                (unsigned)(t->sample_sizes.len / sizeof(size_t)));
    if (ZDICT_isError(len))
        return;
    pl_fields_put_sized(&t->trained, span_of_part(parts));
    pl_fields_put_sized(&t->trained, pl_bytes(content, len));
}

static bool is_due(const struct training *t, struct pl_bytes list, struct pl_bytes key,
                   uint64_t written_bytes)
{
    struct pl_dictionary_id newest;
    size_t count = pl_training_find(list, key, &newest);

    return count < GENERATIONS_MAX &&
           draw(t, key, count == 0 ? FIRST_TRY_BYTES : t->options->retrain_bytes << 3 * (count - 1)) <
               written_bytes;
}

static void train_due(struct training *t, struct pl_bytes list)
{
    const struct part *parts = (const void *)t->parts.data;
    size_t count = t->parts.len / sizeof *parts;

    for (size_t first = 0, end = 0; first < count && t->training_count < TRAININGS_MAX; first = end) {
        uint64_t bytes = 0;

        while (end < count && compare_parts(&parts[first], &parts[end]) == 0)
            bytes += parts[end++].bytes;
        if (is_due(t, list, span_of_part(&parts[first]), bytes))
            train(t, &parts[first], end - first);
    }
}

/* ---- unused dictionaries ---- */

/* True also if a read fails. */
static bool is_used(struct training *t, struct pl_dictionary_id id)
{
    char span[PL_SPAN_BYTES];
    struct pl_bytes key, value;

    if (t->parts.len > 0 && bsearch(id.keyspace, t->parts.data, t->parts.len / sizeof(struct part),
                                    sizeof(struct part), compare_with_keyspace) != NULL)
        return true;
    memcpy(span + PL_STORE_KIND_AT, id.keyspace, sizeof id.keyspace);
    for (uint32_t partition = 0; partition < t->options->partition_count; partition++) {
        int rc;

        pl_put_be16(span, (uint16_t)partition);
        rc = pl_cursor_seek_in(t->cursor, pl_bytes(span, sizeof span), sizeof span, &key, &value);
        if (rc == 0 ? pl_bytes_has_prefix(key, pl_bytes(span, sizeof span)) : rc != PL_ENOTFOUND)
            return true;
    }
    return false;
}

static void find_unused(struct training *t, struct pl_bytes list)
{
    size_t count = list.len / ID_BYTES, offset = count == 0 ? 0 : draw(t, pl_str(""), count);

    for (size_t i = 0; i < count; i++) {
        struct pl_dictionary_id id = id_at(list, i);
        bool is_kept = (i + offset) % count >= SEARCHES_MAX || is_used(t, id);

        pl_buf_append(is_kept ? &t->kept : &t->unused, &id, sizeof id);
    }
}

/* ---- the whole ---- */

/* A damaged store needs no further risk, and a full one needs its space for deletes. */
static bool allows_changes(struct pl_store *store)
{
    struct pl_store_room room;

    return !pl_store_is_corrupt(store) && pl_store_room(store, &room) == 0 && !room.low;
}

static int plan(struct training *t, const struct pl_memtable *table, struct pl_bytes list)
{
    int rc = t->options->compresses ? find_parts(t, table) : 0;

    if (rc == 0)
        rc = pl_cursor_open(t->txn, &t->cursor);
    if (rc != 0)
        return rc;
    train_due(t, list);
    find_unused(t, list);
    pl_cursor_close(t->cursor);
    return t->trained.failed || t->kept.failed || t->unused.failed ? PL_ENOMEM : 0;
}

static int compare_ids(const void *a, const void *b)
{
    return memcmp(a, b, ID_BYTES);
}

static int write_changes(struct training *t, struct pl_txn *txn)
{
    struct pl_fields trained = { .rest = pl_buf_view(&t->trained) };
    uint32_t number = (uint32_t)(pl_txn_id(txn) % UINT32_MAX) + 1;
    int rc = 0;

    for (size_t i = 0; i < t->unused.len / ID_BYTES && rc == 0; i++)
        rc = pl_dictionary_delete(txn, id_at(pl_buf_view(&t->unused), i));
    while (rc == 0 && pl_fields_remain(&trained)) {
        struct pl_dictionary_id id = pl_dictionary_id_of(pl_fields_take_sized(&trained), number);

        pl_buf_append(&t->kept, &id, sizeof id);
        rc = t->kept.failed ? PL_ENOMEM : pl_dictionary_write(txn, id, pl_fields_take_sized(&trained));
    }
    if (t->kept.len > 0)
        qsort(t->kept.data, t->kept.len / ID_BYTES, ID_BYTES, compare_ids);
    return rc != 0 ? rc : pl_dictionaries_write_list(txn, pl_buf_view(&t->kept));
}

static int commit_changes(struct training *t, struct pl_store *store, struct pl_buf *list)
{
    struct pl_txn *txn = NULL;
    int rc = pl_txn_begin(store, &txn);

    if (rc == 0)
        rc = write_changes(t, txn);
    if (rc != 0) {
        pl_txn_abort(txn);
        return pl_store_note_read(store, rc);
    }
    rc = pl_txn_commit(txn);
    if (rc == 0) {
        pl_buf_clear(list);
        pl_buf_append_bytes(list, pl_buf_view(&t->kept));
    }
    return rc;
}

static void deinit(struct training *t)
{
    pl_decoder_deinit(&t->decoder);
    pl_buf_deinit(&t->parts);
    pl_buf_deinit(&t->samples);
    pl_buf_deinit(&t->sample_sizes);
    pl_buf_deinit(&t->trained);
    pl_buf_deinit(&t->kept);
    pl_buf_deinit(&t->unused);
}

int pl_training_run(struct pl_store *store, const struct pl_compression_options *options,
                    const struct pl_memtable *table, struct pl_buf *list)
{
    struct training t = { .options = options, .decoder.cache = pl_compression_cache(store) };
    bool may_change = table != NULL && allows_changes(store), has_changes;
    struct pl_reader *reader = NULL;
    struct pl_bytes stored = { 0 };
    int rc = pl_reader_open(store, &reader);

    if (rc == 0)
        rc = pl_reader_renew(reader, &t.txn);
    if (rc == 0)
        rc = pl_dictionaries_read_list(t.txn, &stored);
    pl_buf_append_bytes(list, stored);
    has_changes = rc == 0 && may_change && plan(&t, table, stored) == 0 && t.trained.len + t.unused.len > 0;
    pl_reader_close(reader); /* a write may have to grow the map */
    rc = has_changes ? commit_changes(&t, store, list) : 0;
    deinit(&t);
    return rc == PL_EIO ? rc : 0;
}
