/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_ITEM_MISTAKES_H
#define PL_ENGINE_EXECUTE_ITEM_MISTAKES_H

#include "base/clock.h"
#include "model/item.h"
#include "model/table.h"

/**
 * Finds items that were likely meant to expire, to be in an index or to be migrated, but are not. They are valid, so they only cause
 * a warning. Each pl_item_mistake_in_ function returns true if it has written the warning's text to `out`.
 */

/** The table must have a `ttl`. */
bool pl_item_mistake_in_ttl(const struct pl_table *table, struct pl_item item, const struct pl_clock *clock,
                            struct pl_reason *out);

bool pl_item_mistake_in_index(const struct pl_table *table, const struct pl_index *index, struct pl_item item,
                              struct pl_reason *out);

/**
 * `entry` is what the index's function has returned for `item`, alone or in a list, and they lack a key. Sparse indexes do that on
 * purpose. So it is a mistake only if a name is nearly right, or if pl_item_mistake_note_entry() stays uncalled.
 */
bool pl_item_mistake_in_entry(const struct pl_table *table, const struct pl_index *index, struct pl_item item,
                              struct pl_item entry, bool is_listed, struct pl_reason *out);

/** The index has `from`. */
bool pl_item_mistake_in_inputs(const struct pl_table *table, const struct pl_index *index,
                               struct pl_item item, struct pl_reason *out);

/** The index's function has returned an entry with all keys. */
void pl_item_mistake_note_entry(const struct pl_index *index);

/** The declared attribute at `position` is missing or has a wrong type. */
bool pl_item_mistake_in_type(const struct pl_table *table, uint32_t position, struct pl_item item,
                             struct pl_reason *out);

/** Append the item's key to a warning, if there is memory for that. */
void pl_item_mistake_add_key(const struct pl_table *table, struct pl_item item, struct pl_reason *text);

/**
 * A Bloom filter of the names that need no more warnings, in a table or index that is otherwise constant. Any thread. Adding
 * returns false if the name was there already.
 */
bool pl_name_filter_has(const _Atomic uint64_t *filter, struct pl_bytes name);
bool pl_name_filter_add(const _Atomic uint64_t *filter, struct pl_bytes name);

/**
 * The shapes that migrations have recently replaced, where a shape is a hash of a table's id and an item's names and types.
 * A put of such a shape likely comes from a client that does not know of the migration. Begin with zeroes.
 */
struct pl_old_shapes {
    uint64_t hashes[64];
    bool has_any;
};

void pl_old_shapes_note(struct pl_old_shapes *shapes, const struct pl_table *table, struct pl_item old,
                        struct pl_item migrated);
bool pl_item_mistake_in_shape(const struct pl_old_shapes *shapes, const struct pl_table *table,
                              struct pl_item item, struct pl_reason *out);

#endif
