/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_RUN_WALK_H
#define PL_STORAGE_STORE_RUN_WALK_H

#include "storage/store/store.h"

/**
 * What a reader's cursor does in a store with runs: it walks over them and the tree, and skips deleted keys.
 *
 * Skipping takes time until a merge has removed the tombstones. So a walk jumps over the gaps that earlier ones have found (run_gaps.h).
 * It also reports the long ways that it had to go, which start a merge.
 */
struct pl_run_walk;

/** `tree` outlives the walk. NULL: no memory. */
struct pl_run_walk *pl_run_walk_new(struct pl_cursor *tree);
/** NULL is allowed. */
void pl_run_walk_free(struct pl_run_walk *walk);

/** As pl_cursor_seek_in() with `by` 1, and as pl_cursor_seek_before_in() with -1. `txn` must have runs. */
int pl_run_walk_seek(struct pl_run_walk *walk, struct pl_txn *txn, struct pl_bytes at, size_t prefix_len,
                     int by, struct pl_bytes *key, struct pl_bytes *value);
int pl_run_walk_step(struct pl_run_walk *walk, int by, struct pl_bytes *key, struct pl_bytes *value);

#endif
