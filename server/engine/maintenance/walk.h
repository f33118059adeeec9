/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_MAINTENANCE_WALK_H
#define PL_ENGINE_MAINTENANCE_WALK_H

#include "model/key.h"
#include "storage/store/state.h"

/** A position in a walk over all partitions of a keyspace. It outlives snapshots. Starts as zeroes with `space`. */
struct pl_walk {
    struct pl_keyspace space;
    uint32_t partition;
    struct pl_buf last_key; /* the last key visited in `partition`; empty: none yet */
    uint64_t done;          /* items or records visited; the caller counts them */
};

/** Frees the key, and leaves zeroes. */
void pl_walk_deinit(struct pl_walk *walk);

/**
 * Find the first record after the position, as pl_snapshot_seek() does. It may lie beyond the partition: see
 * pl_walk_is_in_partition().
 */
int pl_walk_seek(const struct pl_walk *walk, struct pl_snapshot *snapshot, struct pl_bytes *key,
                 struct pl_bytes *record);

/** The same, faster, if the position has been moved to the record that was found last. */
int pl_walk_next(const struct pl_walk *walk, struct pl_snapshot *snapshot, struct pl_bytes *key,
                 struct pl_bytes *record);

bool pl_walk_is_in_partition(const struct pl_walk *walk, struct pl_bytes key);

/** Move the position to `key`, which is copied. PL_ENOMEM. */
int pl_walk_advance(struct pl_walk *walk, struct pl_bytes key);

void pl_walk_restart_partition(struct pl_walk *walk);
void pl_walk_next_partition(struct pl_walk *walk);

/** True after the last partition. */
bool pl_walk_is_over(const struct pl_walk *walk);

#endif
