/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_READ_SET_H
#define PL_ENGINE_EXECUTE_READ_SET_H

#include "engine/records/write_view.h"
#include "model/operation.h"

/**
 * What a function transaction has read, so that its commit can check that nothing of it has changed. Items
 * have no versions, so the set holds 128-bit digests. It is plain bytes, which are never stored:
 *
 *     kind u8 ▸ digest 16 bytes ▸ two lengths u16 ▸ two keys            any number of times
 *
 * An item's keys are those of its place, and its digest is 0 if it was absent. A range's keys are its bounds,
 * and its digest is the sum of the digests of all its records, whether a filter passed them or not.
 *
 * The count of a ranked index is a range too, but it holds as long as the number stays the same. In place of a digest it has that
 * number, and the range's `shared_len`.
 *
 * A lack of memory shows in pl_buf_status(&entries).
 */
struct pl_read_set {
    struct pl_buf entries;
    uint64_t seed;       /* of the digests; clients must not know it */
    uint32_t item_count; /* an empty range counts as one */
    bool repeats_first;  /* the item of the first entry was read again */
    uint64_t size_bytes;

    /* Private: a hash table with 1 + the offset of each item's entry. A small set has none. */
    uint32_t *slots;
    uint32_t slot_count, entry_count;
};

/** What a function may read. The set itself has no limit. */
enum { PL_READ_SET_ITEMS_MAX = 10000 };

void pl_read_set_deinit(struct pl_read_set *set);

/** Empty the set, and keep its memory and seed. */
void pl_read_set_clear(struct pl_read_set *set);

/** `item` is NULL if it is absent. Reading the same value again adds nothing. */
void pl_read_set_add_item(struct pl_read_set *set, const struct pl_place *place, const struct pl_item *item);

/** The store keys that one page of a query depends on: from `low`, and before `high`. */
struct pl_read_range {
    struct pl_read_bound {
        uint8_t bytes[PL_KEY_BYTES_MAX + 1];
        uint16_t len;
    } low, high;
    struct pl_read_set *set;
    struct pl_digest digest;
    uint32_t record_count;
    bool descending;
};

/** Begin the range of a prepared QUERY that has `plan.read_set`. */
void pl_read_range_begin(struct pl_read_range *range, const struct pl_operation *query,
                         const struct pl_keyspace *space);
/** The query has visited this record. `is_last`: the page ends here, so later keys do not matter. */
void pl_read_range_visit(struct pl_read_range *range, struct pl_bytes key, struct pl_bytes record,
                         bool is_last);
/** Add the range to its set. */
void pl_read_range_end(const struct pl_read_range *range);

struct pl_rank_range;

/** Add the count of a ranked index (engine/records/rank.h). */
void pl_read_set_add_count(struct pl_read_set *set, const struct pl_rank_range *range, uint64_t count);

/** One entry of a set. Of a range, `place` has the two bounds. */
struct pl_read {
    bool is_range;
    struct pl_place place;
    struct pl_bytes whole;
};

/** Take the entry at the front of `*entries`, as views. False at the end, or if it is malformed: then it stays there. */
bool pl_read_set_take(struct pl_bytes *entries, struct pl_read *out);

/** Add what another node has read with the same seed. False if its entries are malformed. */
bool pl_read_set_merge(struct pl_read_set *set, const struct pl_reply_reads *reads);

/** Compare a set's entries with the shard's own view. PL_ECONFLICT if they differ, PL_ENOMEM, or an error of the store. */
int pl_read_set_validate(struct pl_bytes entries, uint64_t seed, const struct pl_write_view *view);

/** The same for one entry, except that a range ignores the writes in flight. */
int pl_read_check(const struct pl_read *read, uint64_t seed, const struct pl_write_view *view);

/** Append the entry to `out`, with the digest for which pl_read_check() now succeeds. PL_ENOMEM, or an error of the store. */
int pl_read_renew(const struct pl_read *read, uint64_t seed, const struct pl_write_view *view,
                  struct pl_buf *out);

#endif
