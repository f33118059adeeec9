/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_DIRECT_H
#define PL_ENGINE_SHARD_DIRECT_H

#include "engine/execute/direct.h"
#include "engine/shard/shard.h"

/**
 * The shard's side of a direct run (engine/execute/direct.h). Its commit takes the same path as one from a worker, through
 * tokens, locks and other groups, and its reply waits until all that it saw is durable. Only the validation is left out:
 *
 *     run ─▸ admit ─┬─ free ──────────────────────────────▸ commit
 *                   ├─ locked ─▸ discard ┄▸ run again ────▸ commit
 *                   └─ it writes to other groups ┄▸ validation and two-phase commit
 *
 * A call that waits for a lock keeps only its place among the waiters. So it is never too old when its turn comes.
 */

/** Run the call, and commit it or make it wait. */
void pl_shard_run_direct(struct pl_shard *shard, struct pl_operation *op);

/** The call's wait for locks is over. True: it has run again, and must be evaluated now. False: it is finished or queued. */
bool pl_shard_rerun_direct(struct pl_shard *shard, struct pl_operation *op);

/** Heed the claim of a function on a worker (direct_queue.h). */
void pl_shard_claim(struct pl_shard *shard, struct pl_claim claim);

#endif
