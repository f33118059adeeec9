/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_DIRECT_H
#define PL_ENGINE_EXECUTE_DIRECT_H

#include "engine/execute/commit.h"
#include "engine/execute/lock_table.h"
#include "model/tables.h"

/**
 * A *direct run* calls a procedure on the shard's thread, and commits it in the same step. It sees the writes that are in flight,
 * and no other write can come between its reads and its commit. The shard decides when it runs (engine/shard/calls/direct.h). The
 * node runs the function (node/worker/direct.h). This is what the two know of each other.
 */
struct pl_shard;

/** What an eager run (node/worker/eager.h) learns of a write. The items are views until its end. NULL bytes: absent. */
struct pl_staged {
    struct pl_item stored; /* before the write, even if that is refused */
    struct pl_item image;  /* after it */
    bool is_last;          /* no further write may be staged, and the commit must not use these effects */
};

/** What the shard lends to one run. */
struct pl_direct_view {
    const struct pl_write_view *data;
    struct pl_fronts *fronts;          /* of `data` */
    const struct pl_tables *tables;    /* the newest ones, which may not be durable yet */
    const uint32_t *epochs;            /* 0 for each partition of another group. NULL: it has all */
    const struct pl_lock_table *locks; /* NULL unless there are `epochs` */
    /** Evaluate a DRY_RUN or a prepared TRANSACT_GET, and return the `rc` for its reply. */
    int (*evaluate)(struct pl_shard *shard, struct pl_operation *op);
    /** See pl_transact_stage(). */
    int (*stage)(struct pl_shard *shard, struct pl_operation *write, uint32_t position,
                 struct pl_staged *out);
    struct pl_shard *shard;
};

struct pl_direct_runner {
    /** Run the CALL, and give it its commit as a worker would. After an error the shard returns the call with that error. */
    int (*run)(struct pl_direct_runner *runner, struct pl_operation *op, const struct pl_direct_view *view);
    bool was_eager; /* out: all that this run has staged are the first children of the call */
};

static inline bool pl_is_direct_call(const struct pl_operation *op)
{
    return op->name == PL_OP_CALL && op->plan.commit != NULL && op->plan.commit->direct != NULL;
}

static inline bool pl_direct_view_owns(const struct pl_direct_view *view, uint16_t partition)
{
    return view->epochs == NULL || view->epochs[partition] != 0;
}

#endif
