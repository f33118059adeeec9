/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_FILL_WAITS_H
#define PL_ENGINE_SHARD_FILL_WAITS_H

#include "engine/shard/shard.h"

/**
 * The operations that wait until a unique global index is filled (engine/execute/claim_fill.h). They hold no locks and no threads.
 * When a fill ends, or after 3 s, they return to the front of the shard's queue:
 *
 *     a write or a transaction   was refused here, and is evaluated again
 *     a later write              of the same sequence waits behind it, without being evaluated
 *     a lookup or a CALL         was sent here with `plan.awaits_fill`. Its sender runs it again after 0 or PL_ECONFLICT
 *
 * A shared sequence would delay the writes of unrelated clients. So its next write ends the wait, with the refusal.
 *
 * Zeroes are an empty queue. Shard's thread only.
 */
struct pl_fill_waits {
    struct pl_operation_queue operations;
    uint32_t count;
    uint64_t fills;    /* the sum of the ids of the indexes that were being filled at `since_ns` */
    uint64_t since_ns; /* when the queue was last empty */
    bool is_stopped;
};

/** `op` has failed with PL_EOVERLOAD. True: a fill is the cause, and `op` waits for it. */
bool pl_shard_await_fill(struct pl_shard *shard, struct pl_operation *op);

/** Before `op` is evaluated. It is only needed if `op` has `plan.awaits_fill`, or others wait. True: `op` waits, or is finished. */
bool pl_shard_hold_for_fill(struct pl_shard *shard, struct pl_operation *op);

/** Call this in each turn in which operations wait, before the queue is served. */
void pl_shard_step_fill_waits(struct pl_shard *shard);

#endif
