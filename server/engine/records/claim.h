/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_CLAIM_H
#define PL_ENGINE_RECORDS_CLAIM_H

#include "base/fields.h"
#include "engine/records/counters.h"
#include "engine/records/place.h"
#include "model/table.h"

/**
 * A unique global index has a *claim* for each of its values, in the partition of that value's entries. A *value* is the index's
 * encoded partition key and sort key. An *owner* is the encoded key of an item that has the value.
 *
 *     key      as an item's (model/key.h), with the kind CLAIM and the index's id. A long sort key is replaced by its digest
 *     record   one item, whose only attribute is binary: count i64 ▸ the XOR of all owners, each after its length u16
 *
 * Numbers are little-endian. With a count of 1 the XOR is the only owner. A claim without owners has no record. Changes of a claim
 * commute, so they may arrive in any order. Its place is its key alone, so locks and read sets treat a claim like any item.
 */
struct pl_claim_record {
    int64_t count;
    struct pl_bytes owners; /* a view into the item */
};

/** `pk` and `sk` are encoded. `sk` is empty if the index has no sort key. */
void pl_claim_key(struct pl_key *out, const struct pl_index *index, uint32_t partition_count,
                  struct pl_bytes pk, struct pl_bytes sk);

/**
 * The id of the counter (counters.h) whose items are the values of an index that have several owners.
 * It is also the id of the garbage (engine/catalog/catalog.h) that consists only of the claims of that index.
 */
static inline uint32_t pl_claim_shared_id(uint32_t index_id)
{
    return index_id | UINT32_C(1) << 31;
}

/** That counter for the partitions from `first` to `last`. 0 for an index that is not unique, or is still being filled. */
static inline int64_t pl_claim_count_shared(struct pl_counters *counters, const struct pl_index *index,
                                            uint16_t first, uint16_t last)
{
    return (index->has_claims || index->is_unique) && index->state == PL_INDEX_ACTIVE
               ? pl_counters_sum(counters, pl_claim_shared_id(index->id), first, last).items
               : 0;
}

/** PL_ECORRUPT. */
int pl_claim_read(struct pl_item item, struct pl_claim_record *out);

/** Zeroes if the value is free. PL_ECORRUPT, PL_EIO. */
int pl_claim_get(const struct pl_write_view *view, struct pl_bytes key, struct pl_claim_record *out);

/** The encoded key of the only owner, as views. PL_ECORRUPT: the count is not 1, or that is no key of the table. */
int pl_claim_owner(const struct pl_claim_record *claim, const struct pl_table *table, struct pl_bytes *pk,
                   struct pl_bytes *tail);

/* ---- changes ---- */

/**
 * Owners that come to a claim, or leave it. Lists of changes are sent between groups, and stored in LOCK records:
 *
 *     table id u32 ▸ writer u32 ▸ added i32 ▸ key ▸ value ▸ owners       the last three after their length u32
 */
struct pl_claim_change {
    uint32_t table_id;
    uint32_t writer; /* the position in its transaction of the last write that has added an owner */
    int32_t added;   /* to the count; negative if more owners leave */
    struct pl_bytes key, value, owners;
};

static inline uint16_t pl_claim_change_partition(const struct pl_claim_change *change)
{
    return pl_get_be16(change->key.data);
}

/** The index of `table` that has this claim. NULL: it was dropped or is no longer unique, or `table` is NULL. */
const struct pl_index *pl_claim_change_index(const struct pl_claim_change *change,
                                             const struct pl_table *table);

/** The change for an entry of `index` that is added, or else removed. `out` has views into `entry` and `arena`. PL_ECORRUPT, PL_ENOMEM. */
int pl_claim_change_of(const struct pl_table *table, const struct pl_index *index,
                       const struct pl_place *entry, bool is_added, struct pl_arena *arena,
                       struct pl_claim_change *out);

/** Failures show in pl_buf_status(). */
void pl_claim_change_put(struct pl_buf *list, const struct pl_claim_change *change);
/** False at the end, or if `in` fails. `out` has views. */
bool pl_claim_change_take(struct pl_fields *in, struct pl_claim_change *out);

/** Replace a list by one change for each claim, sorted by key, without those that change nothing. PL_ECORRUPT, PL_ENOMEM. */
int pl_claim_changes_sum(struct pl_buf *list, struct pl_arena *arena);

/**
 * Append the effects of `change` to `effects`. It refuses no count. `view` must have the earlier changes of this claim. `count`, which
 * may be NULL, receives the new count. PL_ECORRUPT, PL_EIO, PL_ENOMEM.
 */
int pl_claim_apply(const struct pl_write_view *view, const struct pl_claim_change *change,
                   struct pl_arena *arena, struct pl_buf *effects, int64_t *count);

#endif
