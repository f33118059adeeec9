/* SPDX-License-Identifier: MIT */
#include "node/worker/procedures.h"

#include "base/deadline.h"
#include "engine/execute/call_queue.h"
#include "model/json/tree.h"
#include "node/procedure/call.h"
#include "node/procedure/live_read.h"
#include "node/procedure/migrated.h"
#include "node/worker/direct.h"
#include "node/worker/worker_relay.h"

#include <stdio.h>
#include <stdlib.h>

enum { QUEUED_MAX = 65536, QUEUE_WAIT_MS = 30000 };
enum { SCOUT_WORK_MAX = 256 << 20, SCOUT_TIME_MS = 2000 }; /* twice the requests that a call may make */

struct worker {
    struct pl_procedures *procedures;
    struct pl_worker *base;
    struct pl_runner runner;
    struct pl_prefetch prefetch;
    struct pl_buf scratch;
};

struct pl_procedures {
    struct pl_workers pool;
    struct pl_procedure_counts *counts;
    struct pl_eval_options eval;
    atomic_bool awaits_modules;
    _Atomic uint64_t catalog_version;
    uint32_t worker_count;
    struct pl_prefetch_scores scores;
    struct pl_direct
        *direct; /* NULL without threads. Otherwise the pool has one more member, for its Lua state */

    pthread_mutex_t lock; /* protects the fields below */
    pthread_cond_t wake;
    struct pl_call_queue calls;
    struct pl_operation_queue reserved; /* calls with a reservation, which go first */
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
    pl_workers_init(&procedures->pool, options, count + 1);
    procedures->worker_count = options->threads ? count : 1;
    procedures->counts = counts;
    procedures->eval = (struct pl_eval_options){ .time_ms = (uint32_t)options->settings->trigger_time_ms,
                                                 .memory_bytes = options->settings->script_memory_bytes,
                                                 .clock = pl_workers_script_clock(&procedures->pool) };
    pthread_mutex_init(&procedures->lock, NULL);
    pthread_cond_init(&procedures->wake, NULL);
    if (options->threads &&
        (procedures->direct = pl_direct_new(&procedures->pool.all[count], &procedures->awaits_modules, counts,
                                            &procedures->scores)) == NULL) {
        pl_procedures_free(procedures);
        return PL_ENOMEM;
    }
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
        pl_prefetch_deinit(&procedures->workers[i].prefetch);
    }
    pl_direct_free(procedures->direct);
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
    atomic_fetch_add(&procedures->counts->waits.reloads, 1);
    pl_prefetch_scores_forget_work(&procedures->scores);
    if (procedures->direct != NULL)
        pl_direct_forget(procedures->direct);
}

void pl_procedures_await_modules(struct pl_procedures *procedures, bool awaits)
{
    atomic_store(&procedures->awaits_modules, awaits);
}

void pl_procedures_set_catalog_version(struct pl_procedures *procedures, uint64_t version)
{
    atomic_store_explicit(&procedures->catalog_version, version, memory_order_release);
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

/* True: the shard must fetch for the call, and then returns it. */
static bool scout(struct worker *worker, struct pl_operation *op, struct pl_script *script)
{
    struct pl_router *router = pl_attachment_router(worker->base->attachment);
    struct pl_run_budget budget = { .work_left = SCOUT_WORK_MAX, .time_ms = SCOUT_TIME_MS };
    struct pl_scout_source source = {
        .eval = &worker->procedures->eval,
        .snapshot = pl_router_keep_snapshot(router, false),
        .budget = &budget,
    };
    bool is_due = false;

    if (script != NULL && !pl_operation_is_eval(op)) {
        pl_prefetch_prepare_scout(&worker->prefetch, script);
        source.script = pl_script_scout(script, true);
    }
    source.tables = pl_router_tables(router);
    if (pl_snapshot_renew(source.snapshot) == 0)
        is_due = pl_prefetch_scout(&worker->prefetch, &source);
    else
        pl_prefetch_begin(&worker->prefetch, NULL);
    pl_router_release_snapshot(router);
    pl_procedure_call_of(op)->needs_worker = is_due;
    return is_due;
}

/* A run is not interrupted again after a scouting run that has found nothing. */
static int scout_or_run(struct worker *worker, struct pl_operation *op)
{
    struct pl_script *script = pl_worker_script(worker->base);
    bool scouts = pl_prefetch_begin(&worker->prefetch, pl_worker_is_spread(worker->base) ? op : NULL);

    if (script == NULL && worker->base->script != NULL)
        return pl_operation_refuse(op, PL_EOVERLOAD, "a worker could not load the Lua modules: see the log");
    for (; !scouts || !scout(worker, op, script); scouts = true) {
        int rc = pl_procedure_run(op, script, &worker->procedures->eval, &worker->runner, &worker->scratch);

        worker->base->executor.guesses = NULL;
        if (!worker->prefetch.is_interrupted) {
            pl_prefetch_end(&worker->prefetch, &worker->runner.reads);
            return rc;
        }
        pl_runner_end(&worker->runner);
        pl_commit_discard(op);
    }
    return 0;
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
        rc = scout_or_run(worker, op);
    if (rc == 0 && worker->procedures->direct != NULL)
        pl_direct_note_run(worker->procedures->direct, &worker->runner, op);
    if (rc == 0)
        rc = check_serving(worker->procedures); /* a stop looks like a time-out to the function */
    if (rc == 0 && !pl_remote_reads_are_due(op) &&
        pl_migrate_has_outdated(&worker->base->executor, worker->base->script,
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
    struct pl_operation *op = NULL;

    pthread_mutex_lock(&procedures->lock);
    while (procedures->queued == 0 && !atomic_load(&procedures->pool.stopping))
        pthread_cond_wait(&procedures->wake, &procedures->lock);
    if (procedures->reserved.first != NULL)
        op = pl_operation_queue_pop(&procedures->reserved);
    else if (procedures->queued > 0)
        op = pl_call_queue_pop(&procedures->calls, pl_call_queue_take_turn(&procedures->calls));
    procedures->queued -= op != NULL;
    pthread_mutex_unlock(&procedures->lock);
    return op;
}

static void *work(void *arg)
{
    struct worker *worker = arg;
    struct pl_operation *op;

    while ((op = dequeue(worker->procedures)) != NULL) {
        pl_direct_repair(worker->procedures->direct);
        run(worker, op);
    }
    return NULL;
}

/* The caller holds the lock. After a failure the next call continues with the missing workers. */
static int start_workers(struct pl_procedures *procedures)
{
    for (; procedures->started < procedures->worker_count; procedures->started++) {
        struct worker *worker = &procedures->workers[procedures->started];
        struct pl_worker *base = &procedures->pool.all[procedures->started];
        int rc = base->attachment != NULL ? 0 : pl_worker_attach(base, NULL, NULL);

        worker->procedures = procedures;
        worker->base = base;
        base->serves_clients = true;
        base->prefetch = &worker->prefetch;
        worker->prefetch.scout.options = &procedures->pool.options;
        worker->prefetch.scores = &procedures->scores;
        worker->prefetch.counts = procedures->counts;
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
    if (op->plan.commit->history.reservation.term != 0)
        pl_operation_queue_push(&procedures->reserved, op);
    else
        pl_call_queue_push(&procedures->calls, op);
    procedures->queued++;
}

static int enqueue(struct pl_procedures *procedures, struct pl_operation *op)
{
    const struct pl_workers_options *options = &procedures->pool.options;
    int rc;

    op->plan.commit->direct = NULL;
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

    if (!pl_procedure_has_failed(op) || pl_procedure_call_of(op)->has_wrong_args)
        return;
    atomic_fetch_add(&procedures->counts->failures, 1);
    if (pl_operation_is_eval(op))
        return; /* its client is its author */
    snprintf(function, sizeof function, "procedures.%.*s", (int)op->asked.procedure.len,
             op->asked.procedure.data);
    pl_script_log_failure(procedures->pool.options.script_log, PL_LOG_ERROR, "a procedure failed", pl_str(""),
                          pl_str(function), pl_reply_sentence(&op->reply));
}

static bool runs_directly(struct pl_procedures *procedures, struct pl_operation *op)
{
    return procedures->direct != NULL && check_serving(procedures) == 0 &&
           pl_direct_choose(procedures->direct, op);
}

/* Without threads nothing could wake a parked call, so the embedding program waits by itself. */
static int allow_wait(struct pl_procedures *procedures, struct pl_operation *op)
{
    int rc = pl_procedure_allow_wait(op, procedures->pool.options.clock, &procedures->counts->waits);

    if (!procedures->pool.options.threads)
        pl_procedure_withdraw(op);
    return rc;
}

static bool is_behind_subscriber(const struct pl_procedures *procedures, const struct pl_operation *op)
{
    return pl_call_is_live(op) && procedures->pool.options.attachments->replica->group != PL_META_GROUP &&
           atomic_load(&procedures->catalog_version) < pl_live_read_seen_catalog(op);
}

/* Old code can fail on the tables of new modules, as when they drop an index. Such a call runs again, with the new code. */
static bool has_failed_during_reload(const struct pl_procedures *procedures, const struct pl_operation *op)
{
    return pl_procedure_has_failed(op) && !pl_operation_is_eval(op) &&
           (atomic_load(&procedures->awaits_modules) ||
            atomic_load(&procedures->counts->waits.reloads) != pl_procedure_call_of(op)->reloads);
}

/* A refused call would be sent again as it is, and so would begin its whole wait again. */
static int interrupt_if_refused(struct pl_operation *op, int rc)
{
    const struct pl_wait *wait = op->plan.commit == NULL ? NULL : op->plan.commit->wait;

    if ((rc != PL_EMOVED && rc != PL_ENOTLEADER) || wait == NULL || !wait->was_woken)
        return rc;
    op->reply = (struct pl_reply){ 0 };
    return pl_operation_refuse(op, PL_EINPROGRESS, PL_WAIT_INTERRUPTED);
}

/* The caller submits new calls together with its other writes. It may not do so again soon after a reply. */
bool pl_procedures_call(struct pl_procedures *procedures, struct pl_operation *op)
{
    bool is_new = op->reply.rc == 0;
    int rc = op->reply.rc;

    if (is_new) {
        atomic_fetch_add(&procedures->counts->calls, 1);
        rc = pl_procedure_prepare(op, procedures->pool.options.attachments->partition_count);
        if (rc == 0 && is_behind_subscriber(procedures, op))
            rc = PL_EMOVED;
        if (rc == 0 && pl_call_wait_ms(op) > 0)
            rc = allow_wait(procedures, op);
    } else if (rc == PL_ECONFLICT || has_failed_during_reload(procedures, op)) {
        uint32_t before = pl_procedure_call_of(op)->conflicts;

        rc = pl_procedure_retry(op) ? 0 : op->reply.rc;
        atomic_fetch_add(&procedures->counts->conflicts, pl_procedure_call_of(op)->conflicts > before);
    } else {
        rc = pl_live_read_excuse_commit(op);
        log_failure(procedures, op);
    }
    if (rc == 0)
        pl_procedure_call_of(op)->reloads = atomic_load(&procedures->counts->waits.reloads);
    if (rc == 0 && runs_directly(procedures, op)) {
        op->next = NULL;
        if (!is_new)
            pl_driver_submit(procedures->pool.options.attachments->replica->driver, op, op);
        return is_new;
    }
    if (rc == 0)
        rc = enqueue(procedures, op);
    if (rc != 0)
        op->reply.rc = interrupt_if_refused(op, rc);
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
    pl_json_add_number(at, "direct_runs", atomic_load(&counts->direct_runs));
    pl_json_add_number(at, "eager_runs", atomic_load(&counts->eager_runs));
    pl_json_add_number(at, "abandoned_runs", atomic_load(&counts->abandoned_runs));
    pl_json_add_number(at, "waiting", atomic_load(&counts->waits.parked));
    pl_json_add_number(at, "wakeups", atomic_load(&counts->waits.wakeups));
    pl_json_add_number(at, "scouting_runs", atomic_load(&counts->scouting_runs));
    pl_json_add_number(at, "fetched_reads", atomic_load(&counts->fetched_reads));
    pl_json_add_number(at, "fetched_bytes", atomic_load(&counts->fetched_bytes));
    return pl_json_status(at);
}
