/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_DIRECT_H
#define PL_NODE_WORKER_DIRECT_H

#include "node/procedure/call.h"
#include "node/worker/prefetch.h"

/**
 * Chooses which calls run directly (engine/execute/direct.h), and runs those when the shard asks for it. An abandoned call
 * comes back from the shard with PL_ECONFLICT and `needs_worker`.
 *
 * Direct runs have a Lua state of their own. A run that its budget has ended may have stopped in the middle of anything, such as
 * filling a cache in an upvalue. If resetting its variables takes long, a worker does that, and until it has done so, all calls run on workers.
 */
struct pl_direct;

/** `owner` is a member of the procedures' pool that has no thread, and holds the Lua state. All four outlive it. NULL: no memory. */
struct pl_direct *pl_direct_new(struct pl_worker *owner, const atomic_bool *awaits_modules,
                                struct pl_procedure_counts *counts, struct pl_prefetch_scores *scores);
/** The shard must have stopped. NULL is allowed. */
void pl_direct_free(struct pl_direct *direct);

/** Decide where the next run of a prepared call takes place, and note that in its commit. True: on the shard. Any thread. */
bool pl_direct_choose(struct pl_direct *direct, struct pl_operation *op);

/**
 * `runner` has run the call, and has handed its writes over. Note whether a direct run would have cost less. Any
 * thread.
 */
void pl_direct_note_run(struct pl_direct *direct, const struct pl_runner *runner,
                        const struct pl_operation *op);

/** Make the Lua state again if that is due. Call it on a worker. */
void pl_direct_repair(struct pl_direct *direct);

/** Forget what the calls so far have shown, because there are new modules. Any thread. */
void pl_direct_forget(struct pl_direct *direct);

#endif
