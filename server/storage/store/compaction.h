/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_COMPACTION_H
#define PL_STORAGE_STORE_COMPACTION_H

#include "storage/store/store.h"

/**
 * Gives a store's unused disk space back, and keeps its runs few. It merges runs (merge_plan.h), deletes the pieces that nobody needs
 * any more, deletes the tree's discarded records, and punches holes where it has free pages. None of this changes a value.
 *
 * It is passive, and works in steps. They run on the worker that also flushes, so the store has one writer.
 */
struct pl_compaction_conditions {
    bool is_paused;            /* clients have not written for a while */
    struct pl_store_room room; /* as measured lately */
};

/** Cheap. Call it only while the worker rests. */
bool pl_compaction_is_due(struct pl_store *store, const struct pl_compaction_conditions *conditions);

/**
 * Worker: take one step. If it sets `has_committed`, make a checkpoint, which lets the next step free what this one has replaced.
 * PL_EFULL and PL_ENOMEM: try again later. PL_EIO is final. Damage is logged and shows in pl_store_is_corrupt().
 */
int pl_compaction_step(struct pl_store *store, const struct pl_compaction_conditions *conditions,
                       bool *has_committed, struct pl_reason *why);

/** Worker: only delete pieces. Call it after the last checkpoint, before that is closed. */
void pl_compaction_collect(struct pl_store *store);

#endif
