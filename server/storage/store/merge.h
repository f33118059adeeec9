/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_MERGE_H
#define PL_STORAGE_STORE_MERGE_H

#include "storage/store/merge_plan.h"
#include "storage/store/runs.h"

/** Merges runs, one piece in each step (run_list.h). For the thread that writes the store, between its transactions. */

/** Only `is_paused` and `is_disk_low` are the caller's. False: there is nothing to merge. */
bool pl_merge_choose(const struct pl_runs *runs, struct pl_merge_conditions conditions,
                     struct pl_merge_plan *out);

/**
 * Write the next piece and commit it. With `may_yield` the piece ends early when the pacer is hurried. After a failure the list is as it
 * was. PL_EFULL and PL_ENOMEM may pass. After PL_ECORRUPT these runs are no longer chosen, and PL_EIO is final.
 */
int pl_merge_step(struct pl_runs *runs, const struct pl_merge_plan *plan, bool may_yield,
                  struct pl_reason *why);

/**
 * During a flush: take a step for each run above PL_MERGE_RUNS_MAX. If merges are overdue, also pass several times the `flushed_bytes`
 * since the last call. This slows the flush, and so the writers. PL_EIO.
 */
int pl_merge_catch_up(struct pl_runs *runs, uint64_t flushed_bytes, struct pl_reason *why);

#endif
