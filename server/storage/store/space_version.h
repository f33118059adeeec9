/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_SPACE_VERSION_H
#define PL_STORAGE_STORE_SPACE_VERSION_H

#include "storage/store/state.h"

/**
 * A number that changes whenever a held change (pl_state_hold()) sets a key of the same keyspace and partition as `key`, and now and then
 * for others. It never returns to an earlier value, and another state has other numbers. 0: such a change is not published yet. Any thread.
 */
uint64_t pl_snapshot_space_version(const struct pl_snapshot *snapshot, struct pl_bytes key);

/**
 * A number that rises with each held change that the snapshot can see, and after each pl_state_set(). If it is the same before and after
 * some reads of a renewed snapshot, at most one pl_state_set() came between them.
 */
uint64_t pl_snapshot_change_count(const struct pl_snapshot *snapshot);

#endif
