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
 * The procedure of the live read `op` has returned the encoded `result`, which is empty if it has returned nothing, or has refused
 * with `rc` and `why`. Give `op` its update and return 0, or make the run wait as db:wait() does. Call this before
 * pl_runner_outcome(). `version` gets that of the result, unless the run has failed.
 */
int pl_live_read_conclude(struct pl_operation *op, struct pl_runner *runner, struct pl_bytes result, int rc,
                          char version[PL_LIVE_VERSION_BYTES_MAX + 1], struct pl_reason *why);

/*
 * Clients end a subscription at any error that is not transient. So a live read may get such an error only if its own code or
 * arguments are wrong. The functions below turn all others into PL_EOVERLOAD.
 */

/** Shows whether a run has spent its time limit on computing or on waiting. Zeroes: it is not measured. */
struct pl_live_timer {
    uint64_t began_cpu_ns;
    uint32_t limit_ms;
};
struct pl_live_timer pl_live_timer_start(uint32_t limit_ms);

/** Call this instead of pl_live_read_conclude() if the procedure has failed with `rc`. Returns the error to use. */
int pl_live_read_fail(struct pl_runner *runner, struct pl_live_timer timer, int rc, struct pl_reason *why);

/** For any call that has come back from the shard, which migrates what it validates. Returns the reply's new `rc`. */
int pl_live_read_excuse_commit(struct pl_operation *op);

#endif
