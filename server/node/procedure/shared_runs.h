/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_SHARED_RUNS_H
#define PL_NODE_PROCEDURE_SHARED_RUNS_H

#include "engine/execute/wait.h"
#include "engine/script/modules/routine.h"
#include "model/live_read.h"
#include "node/procedure/runner.h"

/**
 * Many viewers of one screen need only one run of its procedure. A thread remembers what its last runs of live reads have read and
 * returned, unless that depended on the caller or on chance. Another subscriber's run checks its own session, and then takes those reads
 * and that result as its own. Its commit validates them like any others, so an outdated run costs a conflict, and never a wrong result.
 *
 * To avoid those conflicts, a call takes only a run that began after its own last one, or whose result its client already has.
 *
 * It belongs to one runner, because the reads have that one's seed. Zeroes: it remembers nothing.
 */
constexpr size_t PL_SHARED_RUNS = 256;

struct pl_shared_runs {
    struct pl_shared_run *all[PL_SHARED_RUNS]; /* by a hash of the procedure and its arguments */
    size_t used_bytes;
};

/** One run of a live read that may wait. */
struct pl_live_run {
    const struct pl_operation *call;
    const struct pl_routine *routine;
    struct pl_runner *runner;
    uint64_t previous_run_ns;           /* when the call's last run began, or else the call itself */
    struct pl_reply_reads reads_before; /* the size of the read set before the procedure's first request */
};

void pl_shared_runs_deinit(struct pl_shared_runs *shared);

/** True if the runner has got the reads of an earlier run. `result` is then good until the next pl_shared_runs_remember(). */
bool pl_shared_runs_take(struct pl_shared_runs *shared, const struct pl_live_run *run,
                         struct pl_bytes *result);

/** The run has returned `result`, whose version begins with `hash`. Without memory this does nothing. */
void pl_shared_runs_remember(struct pl_shared_runs *shared, const struct pl_live_run *run,
                             struct pl_bytes result, const char hash[PL_LIVE_HASH_DIGITS],
                             bool has_read_clock);

#endif
