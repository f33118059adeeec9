/* SPDX-License-Identifier: MIT */
#ifndef PL_SHARD_BARRIER_H
#define PL_SHARD_BARRIER_H

#include "shard/shard.h"

/**
 * A leader's side of the barrier that makes the snapshots of several groups consistent (front/ring_snapshot.h).
 *
 *     block ┄▸ all earlier changes are applied ─▸ `ready` takes a snapshot ┄▸ unblock, which confirms
 *
 * While it is blocked, the shard evaluates no write, runs no maintenance, and neither hands off nor gains a partition. Reads
 * go on. The block ends by itself after 500 ms, with the leadership, or if the catalog changes after `ready`.
 *
 * All functions belong to the shard's thread.
 */
struct pl_shard_barrier {
    /** Called exactly once, in a later turn. Fails as pl_shard_unblock(). */
    void (*ready)(struct pl_shard *shard, struct pl_shard_barrier *barrier, int rc);

    /* Private. */
    struct pl_shard_barrier *next;
    uint64_t term, since_ns, batch, catalog_version;
    bool is_ready;
    int failure; /* why the block has ended by itself */
};

/** Set `ready` first. After 0, the shard keeps `barrier` until pl_shard_unblock(). PL_ENOTLEADER. */
int pl_shard_block(struct pl_shard *shard, struct pl_shard_barrier *barrier);

/**
 * Call this after `ready`. Returns 0 if the group's data has not changed since then, which needs the lease. Otherwise
 * PL_ENOTLEADER, PL_EINUSE if the catalog has changed, or PL_ECLOSED if the time was up.
 */
int pl_shard_unblock(struct pl_shard *shard, struct pl_shard_barrier *barrier);

/** At the beginning of a turn: call `ready`, and end blocks. True if any is left. */
bool pl_shard_keep_barriers(struct pl_shard *shard);

/**
 * Append what the replica holds, as of what is applied: catalog version u64 ▸ for each partition, 1 u8 if the group owns it.
 * PL_ENOTLEADER: its state is still copied. PL_ENOMEM, PL_EIO, PL_ECORRUPT.
 */
int pl_shard_write_claim(struct pl_shard *shard, struct pl_buf *out);

#endif
