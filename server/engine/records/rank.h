/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_RANK_H
#define PL_ENGINE_RECORDS_RANK_H

#include "engine/records/write_view.h"
#include "model/key.h"

/**
 * A ranked index counts its entries by the *digits* of their numbers: the encoding of model/number.h without the byte that ends it.
 * Each shorter prefix that occurs under a partition key has a record.
 *
 *     key     what the keys of those entries share, with the kind RANK ▸ the prefix
 *     value   for each next byte that has entries, in rising order: the byte ▸ their number as a varint
 *
 * The entries whose digits end at a prefix are those that its parent counts, less those that it counts itself. So a count needs one
 * get for each byte of its bounds, however many entries there are.
 *
 * These functions take store keys of the index, and the length of the part that is the same for one partition key (pl_key_seek()).
 * They fail with PL_ECORRUPT, or an error of the store.
 */
struct pl_rank_range {
    struct pl_bytes low, high; /* from `low`, and before `high` */
    size_t shared_len;
};

/** `view` must show one moment. */
[[nodiscard]] int pl_rank_count(const struct pl_write_view *view, struct pl_rank_range range, uint64_t *out);

/** The number of entries that are counted with the same number as `entry`. */
[[nodiscard]] int pl_rank_count_equal(const struct pl_write_view *view, struct pl_bytes entry,
                                      size_t shared_len, uint64_t *out);

struct pl_rank_delta {
    struct pl_bytes entry; /* any with that number */
    int64_t count;         /* 0: `entry` is ignored */
};

/** Append the effects of two changes under one partition key. A record is written once, and only if it changes. PL_ENOMEM too. */
[[nodiscard]] int pl_rank_change(const struct pl_write_view *view, const struct pl_rank_delta deltas[2],
                                 size_t shared_len, struct pl_buf *scratch, struct pl_buf *change);

/** The length of an entry's key up to the end of its digits. 0: it has no number. */
size_t pl_rank_digits_end(struct pl_bytes entry, size_t shared_len);

/** The key of the record for the first `len` bytes of an entry's key, or of a bound. */
void pl_rank_key(struct pl_bytes entry, size_t len, struct pl_key *out);

/** Append one byte's part of a record. */
void pl_rank_append_count(struct pl_buf *record, uint8_t byte, uint32_t count);

#endif
