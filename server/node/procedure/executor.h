/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_EXECUTOR_H
#define PL_NODE_PROCEDURE_EXECUTOR_H

#include "base/clock.h"
#include "model/operation.h"
#include "model/tables.h"

/** How the thread of a Lua function reaches the database. node/worker/worker.c implements it. */
struct pl_executor {
    /** Start the operation. It must stay where it is until `wait` has returned. */
    void (*submit)(struct pl_executor *executor, struct pl_operation *op);
    /** Wait for the replies of all submitted operations. A reply is good until its operation is reset. */
    void (*wait)(struct pl_executor *executor);
    /** The newest tables, good until the next `submit` or `wait`. */
    const struct pl_tables *(*tables)(struct pl_executor *executor);
    /** True if the shard that runs a DRY_RUN may lack its items. This can change between any two requests. */
    bool (*is_spread)(struct pl_executor *executor);
    struct pl_run_lock *run_lock; /* the node's; NULL in an engine without threads */
    uint32_t partition_count;
    struct pl_random random;
};

/** Run one operation and return the `rc` of its reply. */
static inline int pl_executor_run(struct pl_executor *executor, struct pl_operation *op)
{
    executor->submit(executor, op);
    executor->wait(executor);
    return op->reply.rc;
}

#endif
