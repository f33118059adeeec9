/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_BARRIER_H
#define PL_ENGINE_SHARD_BARRIER_H

#include "engine/shard/confirmation.h"

/**
 * A leader's side of the barrier that makes the snapshots of several groups consistent (daemon/backup/ring_snapshot.h). Each round
 * must have ended in all groups before the next begins in any:
 *
 *     block     ┄▸ `ready`: all earlier changes are applied, and the transactions that the group has committed are resolved
 *     catch up  ┄▸ `ready`: its queued index entries have arrived, except in queues that lag
 *     snapshot     the caller takes one between two turns
 *     end       ┄▸ `ready`: the group was blocked all the time, and a majority has confirmed that this node has led it
 *
 * While it is blocked, the shard evaluates no write, prepares and commits no transaction, runs no maintenance, and neither
 * hands off nor gains a partition. Reads, resolves and the delivery of index entries go on. The block ends by itself after
 * 500 ms, with the leadership, or if the catalog changes after the first `ready`. A long block lasts until it has made no progress
 * for 3 s, because slow disks need seconds for each round.
 *
 * All functions belong to the shard's thread.
 */
enum {
    PL_BARRIER_MS = 500,
    PL_BARRIER_LONG_MS = 3000, /* under load the rounds take about nine round trips */
    PL_BARRIER_MS_MAX = 15000,
};

struct pl_shard_barrier {
    /** Called exactly once for each of the first two rounds, in a later turn, and for the end. Fails as pl_shard_unblock(). */
    void (*ready)(struct pl_shard *shard, struct pl_shard_barrier *barrier, int rc);
    bool is_long; /* set by the caller, with `ready` */
    bool
        is_lagging; /* after catching up: the snapshots of other groups may lack entries of this group's items */

    /* Private. */
    struct pl_shard_barrier *next;
    struct pl_confirmation confirmation;
    uint64_t term, since_ns, batch, catalog_version;
    uint64_t progress_ns, work_left; /* see note_progress() */
    bool is_waiting;                 /* `ready` is due */
    bool is_quiet;                   /* what the round waits for is done, by `batch` at the latest */
    bool is_blocked;                 /* the first round is over */
    int failure;                     /* why the block has ended by itself */
};

/** Set `ready` first. After 0, the shard keeps `barrier` until pl_shard_unblock(). PL_ENOTLEADER. */
int pl_shard_block(struct pl_shard *shard, struct pl_shard_barrier *barrier);

/** Call this after the first `ready`. If the block has ended, it fails as pl_shard_unblock(), and `ready` is not called. */
int pl_shard_catch_up(struct pl_shard_barrier *barrier);

/**
 * Call this while no `ready` is due. Returns 0 if the shard was blocked until now. Otherwise
 * PL_ENOTLEADER, PL_EINUSE if the catalog has changed, or PL_ECLOSED if the time was up.
 */
int pl_shard_unblock(struct pl_shard *shard, struct pl_shard_barrier *barrier);

/**
 * Like pl_shard_unblock(), for a snapshot that will be used. The result comes through `ready`, perhaps at once, and the shard keeps
 * `barrier` until then. Writes go on meanwhile. Call this between two turns.
 */
void pl_shard_end_barrier(struct pl_shard *shard, struct pl_shard_barrier *barrier);

/** At the beginning of a turn: call `ready`, and end blocks. True if any is left. */
bool pl_shard_keep_barriers(struct pl_shard *shard);

/**
 * Append what the replica holds, as of what is applied: catalog version u64 ▸ for each partition, 1 u8 if the group owns it.
 * PL_ENOTLEADER: its state is still copied. PL_ENOMEM, PL_EIO, PL_ECORRUPT.
 */
int pl_shard_write_claim(struct pl_shard *shard, struct pl_buf *out);

#endif
