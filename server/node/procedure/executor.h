/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_EXECUTOR_H
#define PL_NODE_PROCEDURE_EXECUTOR_H

#include "base/clock.h"
#include "engine/script/sandbox/run_budget.h"
#include "model/operation.h"
#include "model/tables.h"

enum { PL_MIGRATED_KEYS_MAX = 64 };

/** How the thread of a Lua function reaches the database. worker.c and direct_executor.c in node/worker/ implement it. */
struct pl_executor {
    /** Start the operation. It must stay where it is until `wait` has returned. */
    void (*submit)(struct pl_executor *executor, struct pl_operation *op);
    /** Wait for the replies of all submitted operations. A reply is good until its operation is reset. */
    void (*wait)(struct pl_executor *executor);
    /** The newest tables, good until the next `submit` or `wait`. */
    const struct pl_tables *(*tables)(struct pl_executor *executor);
    /** True if the shard that runs a DRY_RUN may lack its items. This can change between any two requests. */
    bool (*is_spread)(struct pl_executor *executor);
    /** Sleep. False if the function should give up instead, because the node is stopping or no longer leads. */
    bool (*pause)(struct pl_executor *executor, uint32_t time_ms);
    /** Begin or end reading from one unchanging state, which has all acknowledged writes. This sets `pinned`. Only on a worker. */
    void (*pin)(struct pl_executor *executor, bool pins);
    /** Whether the database has this feature (base/feature.h). Only on a worker. */
    bool (*has_feature)(struct pl_executor *executor, pl_feature_set feature);
    /** Keep the shard from waiting for the disk for the items of a prepared request. False: the run is abandoned instead. May be NULL. */
    bool (*load_items)(struct pl_executor *executor, struct pl_operation *request);
    /** Like `wait`, but other runs go on meanwhile, and the budget does not count it. Only a limited run has this. */
    void (*wait_suspended)(struct pl_executor *executor);
    struct pl_snapshot *pinned;       /* from which all reads come. NULL: they see the newest state */
    struct pl_script_log *script_log; /* may be NULL */
    struct pl_run_lock *run_lock;     /* the node's; NULL in an engine without threads, and in a direct run */
    struct pl_run_lock *slice_lock;   /* the pool's (migrated.c). NULL like `run_lock` */
    struct pl_run_budget *budget; /* of a direct or limited run (node/worker/limited_run.h). Otherwise NULL */
    bool is_direct;               /* it runs on the shard's thread (engine/execute/direct.h) */
    struct pl_guesses *guesses;   /* not NULL: it learns from the items of gets */
    uint32_t partition_count;
    struct pl_random random;
    struct pl_clock clock;
    uint32_t migration_patience_ms; /* for how long a run may wait for migrations in all. 0: without limit */
    uint64_t migration_wait_ns;     /* of the current run */
    uint64_t excused_ns;            /* waits that the runner has yet to add to the run's time limit */
    uint64_t suspended_ns;          /* of the current run: for how long it has waited for the disk */
    uint64_t migrated_keys
        [PL_MIGRATED_KEYS_MAX]; /* hashes of some partition keys without pending items (migrated.c) */
};

/** PL_ECONFLICT: the run is abandoned. The runner ends the function after that error, whatever it catches. */
static inline int pl_executor_load_items(struct pl_executor *executor, struct pl_operation *request)
{
    return executor->load_items == NULL || executor->load_items(executor, request) ? 0 : PL_ECONFLICT;
}

/** Run one operation and return the `rc` of its reply. */
static inline int pl_executor_run(struct pl_executor *executor, struct pl_operation *op)
{
    executor->submit(executor, op);
    executor->wait(executor);
    return op->reply.rc;
}

#endif
