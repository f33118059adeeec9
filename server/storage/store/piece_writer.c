/* SPDX-License-Identifier: MIT */
#include "storage/store/piece_writer.h"

#include "base/fields.h"
#include "storage/store/store.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

enum { CHUNK_BYTES = 512 << 10, HASH_BYTES_MAX = 16 << 20, SYSTEM_PAGE_BYTES = 4096 };

struct pl_piece_writer {
    const struct pl_piece_folder *folder;
    struct pl_file *file;
    struct pl_piece_facts facts;
    uint64_t seed;
    uint64_t written_bytes;
    struct pl_buf pending; /* what follows those */
    size_t block_bytes;    /* of the open block, with which `pending` ends; 0: none is open */
    struct pl_buf hashes, index, tails;
    bool is_finished;
    uint16_t last_key_len;
    char last_key[PL_STORE_KEY_MAX];
};

int pl_piece_writer_open(const struct pl_piece_folder *folder, uint64_t number, struct pl_piece_writer **out,
                         struct pl_reason *why)
{
    struct pl_piece_writer *writer = calloc(1, sizeof *writer);
    char path[PATH_MAX];
    int rc;

    if (writer == NULL)
        return PL_ENOMEM;
    errno = 0;
    rc = pl_disk_open(folder->disk, pl_piece_path(folder, number, path),
                      PL_DISK_WRITE | PL_DISK_CREATE | PL_DISK_EXCLUSIVE, &writer->file, why);
    if (rc != 0) {
        /* A name that is taken, or a folder that is gone, is no failure that callers know. */
        rc = errno == EMFILE || errno == ENFILE || rc == PL_ENOMEM ? PL_ENOMEM : rc == PL_EFULL ? rc : PL_EIO;
        free(writer);
        return rc;
    }
    writer->folder = folder;
    writer->facts.number = number;
    writer->seed = pl_piece_seed(folder, number);
    *out = writer;
    return 0;
}

void pl_piece_writer_close(struct pl_piece_writer *writer)
{
    if (writer == NULL)
        return;
    pl_disk_close(writer->folder->disk, writer->file);
    if (!writer->is_finished)
        pl_piece_remove(writer->folder, writer->facts.number);
    pl_buf_deinit(&writer->pending);
    pl_buf_deinit(&writer->hashes);
    pl_buf_deinit(&writer->index);
    pl_buf_deinit(&writer->tails);
    free(writer);
}

/* ---- to the disk ---- */

/* Wait for the chunk before, and start this one. So a sync of the journal finds at most one chunk in its way. */
static int write_back(const struct pl_file *file, struct pl_reason *why)
{
    if (pl_disk_write_back(file->fd, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE))
        return 0;
    return pl_reason_set(why, pl_error_from_errno(errno), "writing %s: %s", file->path, strerror(errno));
}

/* Write the first `len` pending bytes. */
static int write_pending(struct pl_piece_writer *writer, size_t len, struct pl_reason *why)
{
    for (size_t done = 0, part; done < len; done += part) {
        int rc;

        part = len - done < 2 * CHUNK_BYTES ? len - done : CHUNK_BYTES;
        pl_pacer_spend(writer->folder->pacer, part);
        rc = pl_disk_write(writer->folder->disk, writer->file, writer->pending.data + done, part,
                           writer->written_bytes, why);
        if (rc == 0 && part >= CHUNK_BYTES)
            rc = write_back(writer->file, why);
        if (rc != 0)
            return rc;
        writer->written_bytes += part;
    }
    pl_buf_consume(&writer->pending, len);
    return 0;
}

/* ---- blocks ---- */

static struct pl_bytes last_key_of(const struct pl_piece_writer *writer)
{
    return pl_bytes(writer->last_key, writer->last_key_len);
}

static size_t shared_len(struct pl_bytes a, struct pl_bytes b)
{
    size_t len = 0;

    while (len < a.len && len < b.len && a.data[len] == b.data[len])
        len++;
    return len;
}

static void add_entry(struct pl_piece_writer *writer, struct pl_piece_hint hint)
{
    pl_fields_put(&writer->index, hint.high, 8);
    pl_fields_put(&writer->index, hint.low, 8);
    pl_fields_put(&writer->index, writer->facts.data_bytes, 4);
    pl_fields_put(&writer->index, writer->tails.len, 4);
}

static void open_block(struct pl_piece_writer *writer, struct pl_bytes key)
{
    size_t shared = shared_len(last_key_of(writer), key);

    add_entry(writer, pl_piece_hint_of(key));
    if (shared >= PL_PIECE_HINT_BYTES)
        pl_buf_append(&writer->tails, key.data + PL_PIECE_HINT_BYTES, shared + 1 - PL_PIECE_HINT_BYTES);
    pl_fields_put(&writer->pending, 0, PL_PIECE_CHECKSUM_BYTES);
    writer->block_bytes = PL_PIECE_CHECKSUM_BYTES;
}

/* Only whole pages are written, so that none goes to the disk twice. */
static int close_block(struct pl_piece_writer *writer, struct pl_reason *why)
{
    struct pl_buf *pending = &writer->pending;
    char *block = pending->data + pending->len - writer->block_bytes;
    uint64_t checksum = pl_piece_checksum(
        writer->seed, writer->facts.block_count++,
        pl_bytes(block + PL_PIECE_CHECKSUM_BYTES, writer->block_bytes - PL_PIECE_CHECKSUM_BYTES));

    pl_put_le64(block, checksum);
    writer->facts.digest = pl_piece_add_to_digest(writer->facts.digest, checksum);
    writer->facts.data_bytes += (uint32_t)writer->block_bytes;
    writer->block_bytes = 0;
    return pending->len < CHUNK_BYTES
               ? 0
               : write_pending(writer, pending->len - pending->len % SYSTEM_PAGE_BYTES, why);
}

static void add_hash(struct pl_piece_writer *writer, struct pl_bytes bytes)
{
    uint64_t hash = pl_filter_hash(bytes);

    pl_buf_append(&writer->hashes, &hash, sizeof hash);
}

static void add_key(struct pl_piece_writer *writer, struct pl_bytes key)
{
    add_hash(writer, key);
    if (key.len >= PL_PIECE_PREFIX_BYTES && (writer->last_key_len < PL_PIECE_PREFIX_BYTES ||
                                             memcmp(writer->last_key, key.data, PL_PIECE_PREFIX_BYTES) != 0))
        add_hash(writer, pl_bytes(key.data, PL_PIECE_PREFIX_BYTES));
    memcpy(writer->last_key, key.data, key.len);
    writer->last_key_len = (uint16_t)key.len;
}

int pl_piece_writer_add(struct pl_piece_writer *writer, const struct pl_run_record *record,
                        uint64_t dead_bytes, struct pl_reason *why)
{
    struct pl_bytes value = record->is_tombstone ? pl_str("") : record->value;
    size_t bytes = PL_PIECE_RECORD_HEAD_BYTES + record->key.len + value.len;
    char head[PL_PIECE_RECORD_HEAD_BYTES];

    if (writer->block_bytes > 0 && writer->block_bytes + bytes > PL_PIECE_BLOCK_BYTES) {
        int rc = close_block(writer, why);

        if (rc != 0)
            return rc;
    }
    if (writer->block_bytes == 0)
        open_block(writer, record->key);
    pl_put_le16(head, (uint16_t)record->key.len);
    pl_put_le32(head + 2, record->is_tombstone ? PL_PIECE_TOMBSTONE : (uint32_t)value.len);
    pl_buf_append(&writer->pending, head, sizeof head);
    pl_buf_append_bytes(&writer->pending, record->key);
    pl_buf_append_bytes(&writer->pending, value);
    add_key(writer, record->key);
    writer->block_bytes += bytes;
    writer->facts.record_count++;
    writer->facts.dead_bytes += dead_bytes;
    return writer->pending.failed || writer->hashes.failed ? PL_ENOMEM : 0;
}

bool pl_piece_writer_is_full(const struct pl_piece_writer *writer, uint64_t bytes)
{
    return writer->facts.data_bytes + writer->block_bytes >= bytes || writer->hashes.len >= HASH_BYTES_MAX;
}

/* ---- the end ---- */

static int append_trailer(struct pl_piece_writer *writer)
{
    static const char zeroes[PL_FILTER_BLOCK_BYTES];
    struct pl_piece_facts *facts = &writer->facts;
    struct pl_buf *pending = &writer->pending;
    size_t begun = pending->len;

    add_entry(writer, (struct pl_piece_hint){ UINT64_MAX, UINT64_MAX });
    pl_buf_append(pending, zeroes, -facts->data_bytes % PL_FILTER_BLOCK_BYTES);
    facts->filter_block_count = pl_filter_build((const uint64_t *)(void *)writer->hashes.data,
                                                writer->hashes.len / sizeof(uint64_t), writer->seed, pending);
    pl_buf_append_bytes(pending, pl_buf_view(&writer->index));
    pl_buf_append_bytes(pending, pl_buf_view(&writer->tails));
    if (pending->failed || writer->index.failed || writer->tails.failed)
        return PL_ENOMEM;
    facts->digest = pl_piece_add_to_digest(
        facts->digest, pl_piece_checksum(writer->seed, facts->block_count,
                                         pl_bytes(pending->data + begun, pending->len - begun)));
    pl_fields_put(pending, facts->digest, 8);
    facts->file_bytes = writer->written_bytes + pending->len;
    return pl_buf_status(pending);
}

int pl_piece_writer_finish(struct pl_piece_writer *writer, struct pl_piece **out, struct pl_reason *why)
{
    struct pl_piece *piece;
    int rc = close_block(writer, why);

    if (rc == 0)
        rc = append_trailer(writer);
    if (rc == 0)
        rc = write_pending(writer, writer->pending.len, why);
    if (rc == 0)
        rc = pl_disk_sync(writer->folder->disk, writer->file, why);
    if (rc != 0)
        return rc;
    piece = pl_piece_new(&writer->facts, last_key_of(writer));
    rc = piece == NULL ? PL_ENOMEM : pl_piece_map(piece, writer->folder, writer->file, why);
    if (rc != 0) {
        pl_piece_free(piece);
        return rc;
    }
    writer->is_finished = true;
    *out = piece;
    return 0;
}
