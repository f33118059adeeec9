/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_LIMITED_RUN_H
#define PL_NODE_WORKER_LIMITED_RUN_H

#include "engine/execute/admission.h"
#include "node/worker/worker.h"

/**
 * A run of a procedure in a short slot (run_slots.h). It is abandoned if it needs more than its budget, which does not count the
 * waits for the disk or for other groups. So it is if it meets a long migration (node/procedure/migrated.h), or would have to keep
 * its slot while it waits for the disk.
 *
 * An abandoned run must not be charged for throughput, because the call's next run is. So its charges are deferred until its end.
 * Those that the shard or another node would make cannot be deferred, so the run is abandoned before such a read.
 *
 * Zeroes are ready for the first run.
 */
struct pl_limited_run {
    struct pl_run_budget budget;
    uint64_t deadline_ns; /* of the procedure's own time limit, which counts all waits */
    struct pl_deferred_charges charges;
};

void pl_limited_run_deinit(struct pl_limited_run *run);

/** A budget of so much time, for a limited run or its scouting run. */
struct pl_run_budget pl_limited_run_budget(uint32_t budget_ms, int64_t work);

/** The worker's executor serves this run until pl_limited_run_end(), which returns true if it was abandoned. */
void pl_limited_run_begin(struct pl_limited_run *run, struct pl_worker *worker, uint32_t budget_ms);
bool pl_limited_run_end(struct pl_worker *worker);

/** Ask before each operation of the worker's limited run. False: the run is abandoned, and `op` has its reply. */
bool pl_limited_run_allows(struct pl_worker *worker, struct pl_operation *op);

/** The same, before a read is sent to where this thread cannot defer its charge. */
bool pl_limited_run_allows_sending(struct pl_worker *worker, struct pl_operation *read);

#endif
