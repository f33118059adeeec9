/* SPDX-License-Identifier: MIT */
#include "engine/vector/block.h"

#include "model/record.h"
#include "model/vector/code.h"

#include <stdlib.h>

enum {
    USUAL_COUNT = 128,
    BYTES_MAX = 1 << 20, /* for entries with large filter attributes */
};

void pl_vector_reader_deinit(struct pl_vector_reader *reader)
{
    pl_buf_deinit(&reader->codes);
    pl_buf_deinit(&reader->attributes);
    pl_buf_deinit(&reader->ends);
}

void pl_vector_block_unref(struct pl_vector_block *block)
{
    if (atomic_fetch_sub_explicit(&block->references, 1, memory_order_acq_rel) == 1)
        free(block);
}

static int add_entry(struct pl_vector_reader *reader, struct pl_item entry)
{
    struct pl_bytes rest = entry.bytes, name;
    struct pl_value value;

    for (const char *start = rest.data; pl_attribute_take(&rest, &name, &value); start = rest.data) {
        uint32_t end;

        if (value.type != PL_TYPE_B || !pl_bytes_equal(name, reader->index->attribute))
            continue;
        if (value.payload.len != pl_code_bytes(reader->index->dimensions))
            break;
        pl_buf_append_bytes(&reader->codes, value.payload);
        pl_buf_append(&reader->attributes, entry.bytes.data, (size_t)(start - entry.bytes.data));
        pl_buf_append_bytes(&reader->attributes, rest);
        end = (uint32_t)reader->attributes.len;
        pl_buf_append(&reader->ends, &end, sizeof end);
        return 0;
    }
    return PL_ECORRUPT;
}

static int add_record(struct pl_vector_reader *reader, struct pl_bytes record)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    int rc = pl_record_open(record, &cursor);

    while (rc == 0 && pl_record_next(&cursor, &entry))
        rc = add_entry(reader, entry.item);
    return rc;
}

static bool ends_before(const struct pl_vector_reader *reader, struct pl_bytes key)
{
    return reader->ends.len > 0 &&
           (pl_key_hash(key) % USUAL_COUNT == 0 || reader->codes.len + reader->attributes.len >= BYTES_MAX);
}

/* `*to` receives a view into the snapshot, unless the range ends. */
static int walk(struct pl_vector_reader *reader, struct pl_bytes from, struct pl_bytes *to)
{
    struct pl_bytes key, record;
    int rc = pl_snapshot_is_current(reader->snapshot) ? 0 : pl_snapshot_renew(reader->snapshot);

    if (rc == 0)
        rc = pl_snapshot_seek_in(reader->snapshot, from, PL_KEY_PREFIX_BYTES, &key, &record);
    while (rc == 0 && key.len > PL_KEY_PREFIX_BYTES &&
           memcmp(key.data, from.data, PL_KEY_PREFIX_BYTES) == 0) {
        if (ends_before(reader, key)) {
            *to = key;
            break;
        }
        rc = add_record(reader, record);
        if (rc == 0)
            rc = pl_snapshot_next(reader->snapshot, &key, &record);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static struct pl_bytes place(char **at, struct pl_bytes bytes)
{
    struct pl_bytes copy = pl_bytes(*at, bytes.len);

    if (bytes.len > 0)
        *at = mempcpy(*at, bytes.data, bytes.len);
    return copy;
}

static int assemble(const struct pl_vector_reader *reader, struct pl_bytes from, struct pl_bytes to,
                    struct pl_vector_block **out)
{
    size_t size_bytes =
        sizeof **out + reader->ends.len + reader->codes.len + reader->attributes.len + from.len + to.len;
    bool has_failed = reader->ends.failed || reader->codes.failed || reader->attributes.failed;
    struct pl_vector_block *block = has_failed ? NULL : malloc(size_bytes);
    char *at;

    if (block == NULL)
        return PL_ENOMEM;
    atomic_init(&block->references, 1);
    block->count = (uint32_t)(reader->ends.len / sizeof block->ends[0]);
    block->size_bytes = size_bytes;
    at = (char *)block->ends;
    place(&at, pl_buf_view(&reader->ends));
    block->from = place(&at, from);
    block->to = place(&at, to);
    block->codes = (const uint8_t *)place(&at, pl_buf_view(&reader->codes)).data;
    block->attributes = place(&at, pl_buf_view(&reader->attributes)).data;
    *out = block;
    return 0;
}

int pl_vector_block_read(struct pl_vector_reader *reader, struct pl_bytes from, struct pl_vector_block **out)
{
    struct pl_bytes to = { 0 };
    int rc;

    pl_buf_clear(&reader->codes);
    pl_buf_clear(&reader->attributes);
    pl_buf_clear(&reader->ends);
    rc = walk(reader, from, &to);
    return rc != 0 ? rc : assemble(reader, from, to, out);
}
