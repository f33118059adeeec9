/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_MAINTENANCE_SORTED_FILL_H
#define PL_ENGINE_MAINTENANCE_SORTED_FILL_H

#include "base/sorter.h"
#include "engine/execute/index.h"

/**
 * The entries that a backfill has collected for a global index, so that it can store them in the index's own order:
 *
 *     walk the items ─▸ add ─▸ sorter ─▸ peek ─▸ store ─▸ pass
 *                                         ▴
 *     other writes ─▸ note ─▸ filter ─────╯ the item is read again
 *
 * A write can outdate a collected entry. The filter has a bit for the hash of each written item's key, so it never misses one.
 * Everything here is lost with the leader.
 */
struct pl_sorted_fill;

/** What the index needs to know of one item. */
struct pl_sorted_item {
    struct pl_item item; /* the entry itself, or the whole item if it was read again */
    uint16_t partition;  /* of the item */
    bool is_deleted;
};

/** False if the index's entries need more than their own place, or the fill must also remove entries. */
bool pl_sorted_fill_suits(const struct pl_index *index);

/** `is_spread`: the entries go to several groups. NULL: no memory. */
struct pl_sorted_fill *pl_sorted_fill_new(const struct pl_sorter_options *options, uint32_t table_id,
                                          bool is_spread);
/** NULL is allowed. */
void pl_sorted_fill_free(struct pl_sorted_fill *fill);

const struct pl_sorter *pl_sorted_fill_sorter(const struct pl_sorted_fill *fill);

/** `item_key` is the item's key in the store. After PL_ENOMEM, the fill can only be freed. */
[[nodiscard]] int pl_sorted_fill_add(struct pl_sorted_fill *fill, struct pl_bytes item_key,
                                     const struct pl_index_entry *entry);

/** Call this for the key of every effect that the leader appends. */
void pl_sorted_fill_note(struct pl_sorted_fill *fill, struct pl_bytes key);

/**
 * Returns 1 and the first item that was not passed, as the next write would see it, or 0 if there is none. `out` is valid until
 * the next call, and no longer than `work->arena` and the view. After a failure, the fill can only be freed.
 */
[[nodiscard]] int pl_sorted_fill_peek(struct pl_sorted_fill *fill, const struct pl_index_work *work,
                                      struct pl_sorted_item *out);
void pl_sorted_fill_pass(struct pl_sorted_fill *fill);

/** The share of the entries that were passed, from 0 to 1. */
double pl_sorted_fill_progress(const struct pl_sorted_fill *fill);

#endif
