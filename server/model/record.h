/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_RECORD_H
#define PL_MODEL_RECORD_H

#include "model/item.h"

/**
 * What is stored under a key of kind ITEM or of an index. It is almost always one item:
 *
 *     single   00 ▸ size_bytes varint ▸ item bytes
 *     bucket   01 ▸ entries sorted by full key:
 *              full key length u32 ▸ full key ▸ size_bytes varint ▸ item length u32 ▸ item bytes
 *
 * A key that is whole has a single record. A shortened key (key.h) always has a bucket, even for one item.
 * The full key is pk ▸ tail.
 */
struct pl_record_entry {
    struct pl_bytes full_key; /* empty for a single record */
    struct pl_item item;
};

/** Step through a record's entries. Returns false at the end. It never finds damage: the checksum was right. */
struct pl_record_cursor {
    struct pl_bytes rest;
    bool bucket;
    bool done;
};

/** PL_ECORRUPT when the first byte is of neither kind. */
int pl_record_open(struct pl_bytes record, struct pl_record_cursor *out);
bool pl_record_next(struct pl_record_cursor *cursor, struct pl_record_entry *out);

enum { PL_RECORD_SINGLE = 0x00, PL_RECORD_BUCKET = 0x01 };

/** The item of a single record. False: it is another kind. Inline, because a query asks for each row. */
static inline bool pl_record_read_single(struct pl_bytes record, struct pl_item *out)
{
    if (record.len == 0 || record.data[0] != PL_RECORD_SINGLE)
        return false;
    out->bytes = pl_bytes(record.data + 1, record.len - 1);
    PL_ASSERT(pl_item_take_length(&out->bytes, &out->size_bytes));
    return true;
}

/** The item of `full_key` in the record (any key, when it is a single one). False: none. */
bool pl_record_find(struct pl_bytes record, struct pl_bytes full_key, struct pl_item *out);

/** A record of one item under a whole key. */
void pl_record_write_single(struct pl_buf *out, struct pl_item item);

/**
 * The bucket `record` (may be empty) with `full_key` set to `item`, or removed when
 * `item` is NULL. Appends the new record to `out`; nothing is appended when the
 * bucket became empty.
 */
void pl_record_write_bucket(struct pl_buf *out, struct pl_bytes record, struct pl_bytes full_key,
                            const struct pl_item *item);

/** Append an entry to the bucket that is all of `out`, or begin one if `out` is empty. Keys must come in their order. */
void pl_record_extend_bucket(struct pl_buf *out, struct pl_bytes full_key, const struct pl_item *item);

#endif
