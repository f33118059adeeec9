/* SPDX-License-Identifier: MIT */
#include "node/worker/procedures.h"

#include "base/deadline.h"
#include "model/json/tree.h"
#include "node/procedure/call.h"
#include "node/procedure/migrated.h"

#include <stdio.h>
#include <stdlib.h>

enum { QUEUED_MAX = 65536, QUEUE_WAIT_MS = 30000 };

struct worker {
    struct pl_procedures *procedures;
    struct pl_worker *base;
    struct pl_runner runner;
    struct pl_buf scratch;
};

struct pl_procedures {
    struct pl_workers pool;
    struct pl_procedure_counts *counts;
    struct pl_eval_options eval;
    atomic_bool awaits_modules;

    pthread_mutex_t lock; /* protects the fields below */
    pthread_cond_t wake;
    struct pl_operation *first, *last;
    struct pl_operation *last_reserved; /* calls with a reservation are at the front. NULL: there is none */
    uint32_t queued;
    uint32_t started; /* workers */
    struct worker workers[];
};

int pl_procedures_new(const struct pl_workers_options *options, struct pl_procedure_counts *counts,
                      struct pl_procedures **out)
{
    uint32_t count = (uint32_t)options->settings->trigger_threads;
    struct pl_procedures *procedures = calloc(1, sizeof *procedures + count * sizeof procedures->workers[0]);

    if (procedures == NULL)
        return PL_ENOMEM;
    pl_workers_init(&procedures->pool, options, count);
    procedures->counts = counts;
    procedures->eval = (struct pl_eval_options){ .time_ms = (uint32_t)options->settings->trigger_time_ms,
                                                 .memory_bytes = options->settings->script_memory_bytes,
                                                 .clock = pl_workers_script_clock(&procedures->pool) };
    pthread_mutex_init(&procedures->lock, NULL);
    pthread_cond_init(&procedures->wake, NULL);
    *out = procedures;
    return 0;
}

void pl_procedures_free(struct pl_procedures *procedures)
{
    if (procedures == NULL)
        return;
    for (uint32_t i = 0; i < procedures->started; i++) {
        pl_runner_deinit(&procedures->workers[i].runner);
        pl_buf_deinit(&procedures->workers[i].scratch);
    }
    pl_workers_deinit(&procedures->pool);
    pthread_mutex_destroy(&procedures->lock);
    pthread_cond_destroy(&procedures->wake);
    free(procedures);
}

int pl_procedures_load(struct pl_procedures *procedures, const struct pl_script *script,
                       struct pl_worker_scripts *out, struct pl_reason *why)
{
    return pl_script_routine(script, PL_ROUTINE_PROCEDURE, 0) == NULL
               ? 0
               : pl_workers_load(&procedures->pool, script, out, why);
}

void pl_procedures_switch(struct pl_procedures *procedures, struct pl_worker_scripts *scripts)
{
    pl_workers_switch(&procedures->pool, scripts);
}

void pl_procedures_await_modules(struct pl_procedures *procedures, bool awaits)
{
    atomic_store(&procedures->awaits_modules, awaits);
}

/* ---- the workers ------------------------------------------------------------------------------------ */

/* In a cluster another node can take the calls of one that is stopping. */
static int check_serving(const struct pl_procedures *procedures)
{
    const struct pl_lease *lease = procedures->pool.options.attachments->replica->lease;

    if (atomic_load(&procedures->pool.stopping))
        return lease != NULL ? PL_ENOTLEADER : PL_ECLOSED;
    return lease != NULL && pl_lease_term(lease) == 0 ? PL_ENOTLEADER : 0;
}

static void run(struct worker *worker, struct pl_operation *op)
{
    const struct pl_workers_options *options = &worker->procedures->pool.options;
    int rc =
        atomic_load(&worker->procedures->awaits_modules) ? PL_ENOTLEADER : check_serving(worker->procedures);

    if (rc == 0 && pl_clock_monotonic_ns(&options->clock) > pl_procedure_call_of(op)->deadline_ns)
        rc = pl_operation_refuse(op, PL_EOVERLOAD, "no worker was free to run the procedure for %d seconds",
                                 QUEUE_WAIT_MS / 1000);
    if (rc == 0)
        rc = pl_procedure_run(op, pl_worker_script(worker->base), &worker->procedures->eval, &worker->runner,
                              &worker->scratch);
    if (rc == 0)
        rc = check_serving(worker->procedures); /* a stop looks like a time-out to the function */
    if (rc == 0 && pl_migrate_has_outdated(&worker->base->executor, worker->base->script,
                                           atomic_load(&worker->base->has_next_script), op))
        rc = PL_ECONFLICT;
    op->next = NULL;
    op->reply.rc = rc;
    if (rc == 0)
        pl_driver_submit(options->attachments->replica->driver, op, op);
    else
        pl_attachment_return(op, op);
    pl_runner_end(&worker->runner);
}

/* NULL: the pool is stopping, and the queue is empty. */
static struct pl_operation *dequeue(struct pl_procedures *procedures)
{
    struct pl_operation *op;

    pthread_mutex_lock(&procedures->lock);
    while (procedures->first == NULL && !atomic_load(&procedures->pool.stopping))
        pthread_cond_wait(&procedures->wake, &procedures->lock);
    op = procedures->first;
    if (op != NULL) {
        procedures->first = op->next;
        if (procedures->last_reserved == op)
            procedures->last_reserved = NULL;
        procedures->queued--;
    }
    pthread_mutex_unlock(&procedures->lock);
    return op;
}

static void *work(void *arg)
{
    struct worker *worker = arg;
    struct pl_operation *op;

    while ((op = dequeue(worker->procedures)) != NULL)
        run(worker, op);
    return NULL;
}

/* The caller holds the lock. After a failure the next call continues with the missing workers. */
static int start_workers(struct pl_procedures *procedures)
{
    for (; procedures->started < procedures->pool.count; procedures->started++) {
        struct worker *worker = &procedures->workers[procedures->started];
        struct pl_worker *base = &procedures->pool.all[procedures->started];
        int rc = base->attachment != NULL ? 0 : pl_worker_attach(base, NULL, NULL);

        worker->procedures = procedures;
        worker->base = base;
        base->serves_clients = true;
        worker->runner.executor = &base->executor;
        if (rc == 0 && procedures->pool.options.threads)
            rc = pl_worker_start(base, "pl-procedure", work, worker);
        if (rc != 0)
            return rc;
    }
    return 0;
}

void pl_procedures_stop(struct pl_procedures *procedures)
{
    pthread_mutex_lock(&procedures->lock);
    atomic_store(&procedures->pool.stopping, true);
    pthread_cond_broadcast(&procedures->wake);
    pthread_mutex_unlock(&procedures->lock);
    pl_workers_join(&procedures->pool);
    pl_workers_detach(&procedures->pool);
}

int pl_procedures_executor(struct pl_procedures *procedures, struct pl_executor **out)
{
    int rc = start_workers(procedures);

    if (rc == 0)
        *out = &procedures->pool.all[0].executor;
    return rc;
}

/* ---- calls ------------------------------------------------------------------------------------------ */

/* Other writers wait for a reservation, and it expires soon. The caller holds the lock. */
static void insert(struct pl_procedures *procedures, struct pl_operation *op)
{
    bool is_reserved = op->plan.commit->history.reservation.term != 0;
    struct pl_operation *previous = is_reserved ? procedures->last_reserved : procedures->last;
    struct pl_operation **at =
        procedures->first == NULL || previous == NULL ? &procedures->first : &previous->next;

    op->next = *at;
    *at = op;
    if (op->next == NULL)
        procedures->last = op;
    if (is_reserved)
        procedures->last_reserved = op;
    procedures->queued++;
}

static int enqueue(struct pl_procedures *procedures, struct pl_operation *op)
{
    const struct pl_workers_options *options = &procedures->pool.options;
    int rc;

    pl_procedure_call_of(op)->deadline_ns = pl_clock_monotonic_ns(&options->clock) + QUEUE_WAIT_MS * PL_MS_NS;
    pthread_mutex_lock(&procedures->lock);
    rc = procedures->queued == QUEUED_MAX ? PL_EOVERLOAD : check_serving(procedures);
    if (rc == 0)
        rc = start_workers(procedures);
    if (rc == 0)
        insert(procedures, op);
    pthread_mutex_unlock(&procedures->lock);
    if (rc == 0 && options->threads)
        pthread_cond_signal(&procedures->wake);
    else if (rc == 0)
        run(&procedures->workers[0], dequeue(procedures));
    return rc;
}

/* A mistake in the procedure is logged for its author, who may never see the client's error. */
static void log_failure(struct pl_procedures *procedures, const struct pl_operation *op)
{
    char function[PL_ROUTINE_NAME_MAX + 16];
    int rc = op->reply.rc;

    if (rc != PL_ESCRIPT && rc != PL_ELIMIT && rc != PL_EINVALID && rc != PL_ENOTABLE)
        return;
    if (pl_procedure_call_of(op)->has_wrong_args)
        return;
    atomic_fetch_add(&procedures->counts->failures, 1);
    if (pl_operation_is_eval(op))
        return; /* its client is its author */
    snprintf(function, sizeof function, "procedures.%.*s", (int)op->asked.procedure.len,
             op->asked.procedure.data);
    pl_script_log_failure(procedures->pool.options.script_log, PL_LOG_ERROR, "a procedure failed", pl_str(""),
                          pl_str(function), pl_reply_sentence(&op->reply));
}

bool pl_procedures_call(struct pl_procedures *procedures, struct pl_operation *op)
{
    int rc = op->reply.rc;

    if (rc == 0) {
        atomic_fetch_add(&procedures->counts->calls, 1);
        rc = pl_procedure_prepare(op, procedures->pool.options.attachments->partition_count);
    } else if (rc == PL_ECONFLICT) {
        atomic_fetch_add(&procedures->counts->conflicts, 1);
        rc = pl_procedure_retry(op) ? 0 : PL_ECONFLICT;
    } else {
        log_failure(procedures, op);
    }
    if (rc == 0)
        rc = enqueue(procedures, op);
    if (rc != 0)
        op->reply.rc = rc;
    return rc != 0;
}

int pl_procedures_stats(const struct pl_procedure_counts *counts, cJSON *json)
{
    uint64_t calls = atomic_load(&counts->calls);
    cJSON *at;

    if (calls == 0)
        return 0;
    at = pl_json_add_object(json, "procedures");
    pl_json_add_number(at, "calls", calls);
    pl_json_add_number(at, "conflicts", atomic_load(&counts->conflicts));
    pl_json_add_number(at, "failures", atomic_load(&counts->failures));
    return pl_json_status(at);
}
