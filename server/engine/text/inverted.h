/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_TEXT_INVERTED_H
#define PL_ENGINE_TEXT_INVERTED_H

#include "engine/text/memory.h"
#include "model/table.h"

/**
 * An inverted index in memory. It numbers its items, and keeps for each word the numbers of the items that have it. A changed
 * item gets a new number, and the old one is dead until the index is compacted.
 *
 * It knows no store and has no lock. Calls that take it as const, and the calls of engine/text/ranking.h, may run at the same
 * time. Any other call must run alone.
 */
struct pl_inverted;

/** An item as the index sees it. The index copies what it keeps. */
struct pl_inverted_item {
    struct pl_bytes key; /* identifies it, and orders equal scores */
    struct pl_item item;
    struct pl_bytes tenant;  /* any bytes, or none. A ranking covers one tenant */
    struct pl_bytes filters; /* any bytes, or none. A ranking asks once about each distinct value */
    uint16_t partition;
};

/** PL_ELIMIT if the budget refuses, PL_ENOMEM. */
int pl_inverted_new(struct pl_text_budget budget, struct pl_inverted **out);
/** Returns all its memory to the budget. NULL is allowed. */
void pl_inverted_free(struct pl_inverted *index);

/**
 * Add an item, or replace the one with its key. That costs only a hash if nothing that the index reads has changed. An item without
 * words is removed. `fields` must be equal in all calls. After PL_ELIMIT or PL_ENOMEM the index lacks the item, and is otherwise sound.
 */
int pl_inverted_put(struct pl_inverted *index, const struct pl_text_fields *fields,
                    const struct pl_inverted_item *item);

/** The key need not be there. */
void pl_inverted_remove(struct pl_inverted *index, struct pl_bytes key);

/** True if putting an item of that size takes no more than a few milliseconds. */
bool pl_inverted_puts_quickly(const struct pl_inverted *index, size_t item_bytes);

/** True if rankings that test only this set of filters (model/text/entry.h) get faster through pl_inverted_group(). */
bool pl_inverted_needs_grouping(const struct pl_inverted *index, uint32_t filters);
/** Do about a millisecond of that. The items' `filters` must be those of `definition`, which outlives the index. PL_ELIMIT, PL_ENOMEM. */
[[nodiscard]] int pl_inverted_group(struct pl_inverted *index, const struct pl_index *definition,
                                    uint32_t filters);

/** True if enough is dead that a new index of the same items would be noticeably smaller. */
bool pl_inverted_has_garbage(const struct pl_inverted *index);

/**
 * True if a third of the numbers or of the words are dead, or a compaction is unfinished. Less is enough if a later compaction would
 * no longer fit into the `spare_bytes` of the budget.
 */
bool pl_inverted_needs_compaction(const struct pl_inverted *index, uint64_t spare_bytes);

/**
 * Do about a millisecond of a compaction. Returns 1 if there is more to do, and 0 at its end. Until then the index can only be
 * compacted further, measured or freed. It briefly needs more memory: after PL_ELIMIT or PL_ENOMEM, call it again or free the index.
 */
int pl_inverted_compact(struct pl_inverted *index);

/** What the budget has been charged. */
uint64_t pl_inverted_bytes(const struct pl_inverted *index);
uint32_t pl_inverted_item_count(const struct pl_inverted *index);

#endif
