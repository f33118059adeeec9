/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_DIRECT_EXECUTOR_H
#define PL_NODE_WORKER_DIRECT_EXECUTOR_H

#include "engine/execute/cold.h"
#include "engine/execute/direct.h"
#include "node/worker/eager.h"
#include "node/worker/prefetch.h"

/**
 * The executor of direct runs (engine/execute/direct.h). It answers each request at once, from what the shard has lent. It
 * abandons the run at a request that would have to wait, or whose effects could not be taken back:
 *
 * - a scan, or any other request than a get, a query or a dry run
 * - data of another group that is not fetched, or pages that are not in the page cache
 * - a table that is being migrated, or whose throughput is enforced
 * - more rows than the budget covers
 *
 * It belongs to the shard's thread. Zeroed memory is ready for pl_direct_executor_begin().
 */
struct pl_direct_executor {
    struct pl_executor executor;
    struct pl_run_budget budget;
    struct pl_prefetch prefetch;
    struct pl_eager eager; /* its owner begins it for each run */
    bool needs_worker;     /* the run was abandoned for one of its requests */

    /* Private. */
    const struct pl_direct_view *view;
    struct pl_read_context context;
    struct pl_read_overlay overlay;
    struct pl_cold_alert alert;
    struct pl_hot_keys *hot_keys;
};

void pl_direct_executor_deinit(struct pl_direct_executor *direct);

/** Prepare for one run, with a new budget. `view` must live until its end. PL_ENOMEM. */
int pl_direct_executor_begin(struct pl_direct_executor *direct, const struct pl_workers_options *options,
                             const struct pl_direct_view *view);

/** True if the run has read a write in flight, so that it would have conflicted on a worker. */
static inline bool pl_direct_executor_met_writes(const struct pl_direct_executor *direct)
{
    return direct->overlay.has_met_write;
}

#endif
