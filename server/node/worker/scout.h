/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_SCOUT_H
#define PL_NODE_WORKER_SCOUT_H

#include "engine/execute/peek.h"
#include "engine/execute/remote_reads.h"
#include "engine/script/eval.h"
#include "node/procedure/guesses.h"
#include "node/worker/worker.h"

/**
 * A *scouting run* calls a procedure only to learn what it will read from other groups. It sees this group's data, and what was
 * fetched for the call so far. For any other item it gets a guess, and any other query is empty.
 *
 * Its only effect is on the call's remote reads. It has its own Lua state, which has no log, and may keep guesses in its variables.
 * It has no runner or executor, so its writes go nowhere and run no hooks. Its result and its errors are dropped.
 *
 * A loop may end only with real data, or only after its own writes. So a scouting run ends when it keeps repeating its reads.
 *
 * Zeroed memory with `options` is ready. It belongs to one thread.
 */
struct pl_scout {
    const struct pl_workers_options *options;
    struct pl_guesses guesses;
    struct pl_peek peek;
};

/** What one scouting run borrows. */
struct pl_scout_source {
    struct pl_script *script;           /* from pl_script_scout(). May be NULL */
    const struct pl_eval_options *eval; /* for an EVAL */
    const struct pl_tables *tables;
    struct pl_snapshot *snapshot; /* renewed */
    struct pl_run_budget *budget;
    uint64_t work_per_read;  /* each new read of another group adds so much to the budget, */
    uint64_t extra_work_max; /* up to this sum */
};

void pl_scout_deinit(struct pl_scout *scout);

/** Whether another group has the partition, as far as this node knows. */
bool pl_scout_is_remote(const struct pl_scout *scout, uint16_t partition);

/** Add to the remote reads of the call, which must have some. Returns the work that it has spent. */
uint64_t pl_scout_run(struct pl_scout *scout, const struct pl_operation *call,
                      const struct pl_scout_source *source);

#endif
