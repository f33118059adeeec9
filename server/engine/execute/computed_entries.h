/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_COMPUTED_ENTRIES_H
#define PL_ENGINE_EXECUTE_COMPUTED_ENTRIES_H

#include "engine/execute/index.h"

/**
 * The entries that the `project` function of an index gives an item. The function of a global index may return a list.
 *
 *     the function's result ─▸ add the item's keys ─▸ encode the index's key ─▸ sort, and drop repeated keys
 *
 * A prepare keeps the results for its resolve (lock.h). For each function it has the id of the index, or of its latest
 * rebuild, u32 ▸ enum pl_projected u8 ▸ unless that is 0: length u32 ▸ the result.
 */
enum { PL_COMPUTED_ENTRIES_MAX = 1000, PL_COMPUTED_BYTES_MAX = 4 << 20 };

struct pl_computed_entry {
    struct pl_bytes key; /* the index's partition key ▸ its sort key, encoded */
    size_t pk_len;
    struct pl_item item;
    uint64_t hash; /* of the item's bytes; only in a list */
};

/** All its memory is in `work->arena`, or in stored records. */
struct pl_computed_entries {
    struct pl_computed_entry *all; /* sorted by key */
    uint32_t count;
    bool is_list;
    struct pl_bytes item_key; /* the table's partition key ▸ its sort key, encoded */
    size_t item_pk_len;
};

/** No entries yet, for the item whose key `like` has. PL_ECORRUPT: it lacks that key. PL_ENOMEM. */
int pl_computed_entries_init(struct pl_computed_entries *entries, const struct pl_index_work *work,
                             struct pl_item like);

/**
 * Call the function for `item`. After a failure `out` has no entries. If pl_index_cannot_take() the failure, it is about this
 * item. Others are PL_ELIMIT during a prepare, PL_ECORRUPT and PL_ENOMEM.
 */
int pl_computed_entries_of(const struct pl_index_work *work, const struct pl_index *index,
                           const struct pl_item *item, struct pl_computed_entries *out,
                           struct pl_reason *why);

/** True if the index has `from`, and two versions of an item agree in all that its function sees. */
bool pl_computed_inputs_are_same(const struct pl_table *table, const struct pl_index *index, struct pl_item a,
                                 struct pl_item b);

/** Fill in the key of an entry from its item. PL_ENOTFOUND: that lacks a part. PL_ESCRIPT: a part is invalid. PL_ENOMEM. */
int pl_computed_entry_encode(const struct pl_index_work *work, const struct pl_index *index,
                             struct pl_computed_entry *entry, struct pl_reason *why);

/** True if one of them has `key`. Either way `*at` is the position at which that key belongs. */
bool pl_computed_entries_find(const struct pl_computed_entries *entries, struct pl_bytes key, uint32_t *at);

/** Where `entry` of the same item as `entries` is stored. PL_ENOMEM. */
int pl_computed_entry_place(const struct pl_index_work *work, const struct pl_index *index,
                            const struct pl_computed_entries *entries, const struct pl_computed_entry *entry,
                            struct pl_place *out);

/** Call the function, if the index has one, only to see whether it fails for `item`. A key of a wrong type is no such failure. */
bool pl_computed_function_fails(const struct pl_index_work *work, const struct pl_index *index,
                                struct pl_item item);

#endif
