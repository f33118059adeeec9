/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_CALL_H
#define PL_NODE_PROCEDURE_CALL_H

#include "engine/execute/wait.h"
#include "engine/script/eval.h"
#include "engine/script/script.h"
#include "node/procedure/call_errands.h"
#include "node/procedure/runner.h"
#include "node/procedure/shared_runs.h"

/**
 * One CALL of a procedure, or an EVAL. The client's own operation carries the commit, so no worker waits for the disk:
 *
 *     client's thread: prepare ─▸ worker: run ─▸ shard: token, validation, writes ─▸ client's thread
 *                                    ▴                                                     │
 *                                    └───────────────── retry, after a conflict ───────────┘
 *
 * In a direct run (engine/execute/direct.h) the shard takes the worker's place. Errors and refusals go to the shard too.
 * There they are validated, and a known token replaces them with the first result.
 */
struct pl_procedure_call {
    struct pl_commit commit;
    struct pl_value result;
    struct pl_wait *wait; /* as in `commit`, which other threads rewrite */
    uint32_t conflicts;
    uint32_t abandoned_runs;
    uint32_t restarts; /* see pl_procedure_retry() */
    bool
        needs_worker; /* its PL_ECONFLICT is no conflict: the shard could not run it directly, or has only fetched for it */
    bool has_only_read;     /* in its last run that conflicted */
    bool has_outdated_scan; /* that was the conflict of its last run (one_state.h) */
    bool has_begun;         /* its last run has found the procedure */
    bool has_refused;       /* the procedure itself has, and not one of its writes */
    bool awaits_errand;     /* its next PL_ECONFLICT brings the answer, and is no conflict */
    bool has_wrong_args;    /* the caller's mistake, and not the procedure's */
    bool
        is_long; /* a limited run was too short for it (node/worker/limited_run.h), and it has not been woken since */
    bool skips_run;        /* its deadline has passed, so it only goes to the shard for its reply */
    bool was_slow;         /* its last run on a worker took longer than a limited one may */
    uint64_t work;         /* of the Lua code in its last run (engine/script/sandbox/run_budget.h) */
    uint64_t reloads;      /* as counted before its last run (engine/execute/wait.h) */
    uint64_t deadline_ns;  /* for the queue: a run does not begin after it */
    struct pl_bytes route; /* the name of the one that has answered its request; empty: none has */
    struct pl_call_errands errands;
};

/** What a thread keeps from one call to the next, beside its runner. Zeroes are ready. */
struct pl_procedure_memory {
    struct pl_buf scratch;
    struct pl_shared_runs shared;
};
void pl_procedure_memory_deinit(struct pl_procedure_memory *memory);

/** Check the request, and give it its state in its own arena. PL_EINVALID, PL_ENOMEM. */
int pl_procedure_prepare(struct pl_operation *op, uint32_t partition_count);

static inline struct pl_procedure_call *pl_procedure_call_of(const struct pl_operation *op)
{
    return pl_container_of(op->plan.commit, struct pl_procedure_call, commit);
}

/** Let a prepared call wait for as long as it asks. PL_ENOMEM. */
int pl_procedure_allow_wait(struct pl_operation *op, struct pl_clock clock, struct pl_wait_counts *counts);

/** Have a call interrupted soon if it waits, or once it does. Only the thread that has given it to a router may call this. */
static inline void pl_procedure_withdraw(struct pl_operation *op)
{
    if (op->plan.commit != NULL && pl_procedure_call_of(op)->wait != NULL)
        atomic_store(&pl_procedure_call_of(op)->wait->is_withdrawn, true);
}

/** Have a waiting call ask `has_hung_up` before each further run, on any thread. For the same caller as pl_procedure_withdraw(). */
static inline void pl_procedure_watch_client(struct pl_operation *op, bool (*has_hung_up)(int socket),
                                             int socket)
{
    struct pl_wait *wait = op->plan.commit != NULL ? pl_procedure_call_of(op)->wait : NULL;

    if (wait == NULL)
        return;
    wait->client_socket = socket;
    wait->has_hung_up = has_hung_up;
}

/**
 * Run the procedure once. `script` may be NULL. With 0 the caller submits `op` to
 * the shard; the only error is PL_ENOMEM. Either way the caller then ends the runner's run.
 */
int pl_procedure_run(struct pl_operation *op, struct pl_script *script, const struct pl_eval_options *eval,
                     struct pl_runner *runner, struct pl_procedure_memory *memory);

/** After a run: true if it has succeeded with a single read of applied data and no write, and its call does not wait. */
bool pl_procedure_has_only_read_once(const struct pl_operation *op, const struct pl_runner *runner);

/** Copy an encoded value into the reply. Empty bytes mean that there is no result. PL_ENOMEM. */
int pl_procedure_set_result(struct pl_operation *op, struct pl_bytes encoded);

/** True if `op` has come back with an error of its procedure or its arguments. It has then written nothing. */
bool pl_procedure_has_failed(const struct pl_operation *op);

enum { PL_PROCEDURE_RESTARTS_MAX = 8 };

/**
 * `op` has come back with PL_ECONFLICT. True: it is ready to run again. False: it has its final reply.
 *
 * A direct run that has waited for a lock may then need other locks or groups, and comes back discarded. Nothing that it read
 * was outdated, so only after PL_PROCEDURE_RESTARTS_MAX such restarts do they count as conflicts, which ends the call in time.
 */
bool pl_procedure_retry(struct pl_operation *op);

#endif
