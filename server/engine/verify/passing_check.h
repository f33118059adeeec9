/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_VERIFY_PASSING_CHECK_H
#define PL_ENGINE_VERIFY_PASSING_CHECK_H

#include "engine/verify/verify.h"

/**
 * pl_verify() of a store that is being filled in the order of its keys, as by a restore. It checks a few partitions at a time, while
 * their pages are still cached. Counters come last in a backup, and a global index spans all partitions, so those are compared at
 * the end.
 *
 * It only tells whether the store is sound. If it cannot prove that, pl_verify() of the whole store names the faults.
 */
struct pl_passing_check;

/** NULL: no memory. */
struct pl_passing_check *pl_passing_check_new(struct pl_store *store, uint32_t partition_count);
/** NULL is allowed. */
void pl_passing_check_free(struct pl_passing_check *check);

/** Check all partitions before `end` that were not checked yet. Their records must be committed. Any thread, one at a time. */
void pl_passing_check_run(struct pl_passing_check *check, uint32_t end);

/** Call it after all partitions were checked, with the store's counters. */
bool pl_passing_check_is_sound(const struct pl_passing_check *check, struct pl_counters *counters);

#endif
