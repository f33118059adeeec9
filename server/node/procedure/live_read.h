/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_LIVE_READ_H
#define PL_NODE_PROCEDURE_LIVE_READ_H

#include "model/live_read.h"
#include "node/procedure/runner.h"

/**
 * The groups of a ring switch to new modules at different times. So there a version ends with the catalog version of its run,
 * in decimal, and a group whose modules may be older refuses the subscriber's next request. The meta group never does,
 * because it has the newest modules: a higher number is from another database, or from before a restore.
 *
 * Returns that number of the version that the client has, or 0 if there is none.
 */
uint64_t pl_live_read_seen_catalog(const struct pl_operation *call);

/** The callback for db:wait() in a live read (model/live_read.h). It only schedules a run. `state` is the runner. */
bool pl_live_read_schedule(void *state, int64_t until_ms);

/**
 * The procedure of the live read `op` has ended with `rc` and `why`, and with the encoded `result`, which is empty if it has
 * returned nothing. Give `op` its update and return 0, or make the run wait as db:wait() does. Errors other than a refusal
 * are returned as they are. Call this before pl_runner_outcome().
 */
int pl_live_read_conclude(struct pl_operation *op, struct pl_runner *runner, struct pl_bytes result, int rc,
                          struct pl_reason *why);

#endif
