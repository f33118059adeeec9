/* SPDX-License-Identifier: MIT */
#include "node/worker/procedures.h"

#include "base/timed_wait.h"
#include "base/trusted_clock.h"
#include "engine/execute/claim_fill.h"
#include "model/json/tree.h"
#include "node/procedure/call.h"
#include "node/procedure/callers.h"
#include "node/procedure/live_read.h"
#include "node/procedure/migrated.h"
#include "node/task/errands.h"
#include "node/worker/call_errand.h"
#include "node/worker/call_scheduler.h"
#include "node/worker/direct.h"
#include "node/worker/extra_workers.h"
#include "node/worker/limited_run.h"
#include "node/worker/worker_relay.h"

#include <stdio.h>
#include <stdlib.h>

enum { QUEUED_MAX = 65536, QUEUE_WAIT_MS = 30000 };
enum { SCOUT_WORK_MAX = 256 << 20, SCOUT_TIME_MS = 2000 }; /* twice the requests that a call may make */
enum { ABANDONED = 1 };                                    /* in place of an error */

static const char THREAD_NAME[] = "pl-procedure";

struct worker {
    struct pl_procedures *procedures;
    struct pl_worker *base;
    struct pl_runner runner;
    struct pl_prefetch prefetch;
    struct pl_procedure_memory memory;
    struct pl_call_turn turn;
    struct pl_limited_run limited;
    /* When the run began. */
    uint64_t term;
    bool was_spread;
};

struct pl_procedures {
    struct pl_workers pool;
    struct pl_procedure_counts *counts;
    struct pl_eval_options eval;
    atomic_bool awaits_modules;
    _Atomic uint64_t catalog_version;
    uint32_t worker_count; /* of the permanent ones */
    struct pl_prefetch_scores scores;
    struct pl_direct
        *direct; /* NULL without threads. Otherwise the pool has one more member, for its Lua state */

    pthread_mutex_t lock; /* protects the fields below */
    struct pl_call_scheduler scheduler;
    struct pl_run_slots slots;
    uint64_t sleepers;    /* a bit for each worker, by its place in the pool */
    uint32_t woken_count; /* workers that have been woken, and have not yet looked for a call */
    pthread_cond_t wake[PL_WORKERS_MAX];
    uint32_t started; /* permanent workers */
    struct worker workers[];
};

static void slot_lent(struct pl_run_slots *slots);
static void *work_as_extra(void *arg);

static void deinit_worker(struct worker *worker)
{
    pl_runner_deinit(&worker->runner);
    pl_procedure_memory_deinit(&worker->memory);
    pl_prefetch_deinit(&worker->prefetch);
    pl_limited_run_deinit(&worker->limited);
}

int pl_procedures_new(const struct pl_workers_options *options, struct pl_procedure_counts *counts,
                      struct pl_procedures **out)
{
    uint32_t count = pl_procedures_thread_count(options->settings);
    struct pl_procedures *procedures = calloc(1, sizeof *procedures + count * sizeof procedures->workers[0]);

    if (procedures == NULL)
        return PL_ENOMEM;
    pl_workers_init(&procedures->pool, options, count + 1, &procedures->slots);
    procedures->worker_count = options->threads ? count : 1;
    pl_run_slots_init(&procedures->slots, options->threads ? count - 1 : 1, &procedures->lock, slot_lent);
    procedures->counts = counts;
    procedures->eval = (struct pl_eval_options){ .time_ms = (uint32_t)options->settings->trigger_time_ms,
                                                 .memory_bytes = options->settings->script_memory_bytes,
                                                 .clock = pl_workers_script_clock(&procedures->pool),
                                                 .features = { pl_workers_features, &procedures->pool } };
    pthread_mutex_init(&procedures->lock, NULL);
    for (uint32_t i = 0; i < procedures->pool.capacity; i++)
        pl_timed_wait_cond_init(&procedures->wake[i]);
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
    for (uint32_t i = 0; i < procedures->started; i++)
        deinit_worker(&procedures->workers[i]);
    pl_direct_free(procedures->direct);
    pl_workers_deinit(&procedures->pool);
    pthread_mutex_destroy(&procedures->lock);
    pl_run_slots_deinit(&procedures->slots);
    for (uint32_t i = 0; i < procedures->pool.capacity; i++)
        pthread_cond_destroy(&procedures->wake[i]);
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
    const struct pl_lead *lead = procedures->pool.options.attachments->replica->lead;

    if (atomic_load(&procedures->pool.stopping))
        return lead != NULL ? PL_ENOTLEADER : PL_ECLOSED;
    return lead != NULL && pl_lead_term(lead) == 0 ? PL_ENOTLEADER : 0;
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

    if (worker->turn.budget_ms != 0)
        budget = pl_limited_run_budget(worker->turn.budget_ms, SCOUT_WORK_MAX);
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

/* The embedding program's own transactions use the same executor, and have no time limit. */
static int run_function(struct worker *worker, struct pl_operation *op, struct pl_script *script)
{
    struct pl_procedures *procedures = worker->procedures;
    struct pl_executor *executor = &worker->base->executor;
    uint32_t budget_ms = worker->turn.budget_ms;
    int rc;

    if (budget_ms != 0)
        pl_limited_run_begin(&worker->limited, worker->base, budget_ms);
    executor->migration_patience_ms = budget_ms != 0 ? budget_ms : procedures->eval.time_ms;
    rc = pl_procedure_run(op, script, &procedures->eval, &worker->runner, &worker->memory);
    if (rc == 0 && budget_ms == 0 && op->child_count > 0) /* the commit reads the old items of its writes */
        (void)pl_executor_load_items(executor, op);
    executor->migration_patience_ms = 0;
    executor->guesses = NULL;
    if (budget_ms == 0)
        return rc;
    atomic_fetch_add(&procedures->counts->limited_runs, 1);
    return pl_limited_run_end(worker->base) ? ABANDONED : rc;
}

/* A run is not interrupted again after a scouting run that has found nothing. */
static int scout_or_run(struct worker *worker, struct pl_operation *op)
{
    struct pl_script *script = pl_worker_script(worker->base);
    bool may_scout = pl_worker_is_spread(worker->base) && !pl_procedure_call_of(op)->skips_run;
    bool scouts = pl_prefetch_begin(&worker->prefetch, may_scout ? op : NULL);

    if (worker->base->has_failed_to_load)
        return pl_operation_refuse(op, PL_EOVERLOAD, "a worker could not load the Lua modules: see the log");
    for (; !scouts || !scout(worker, op, script); scouts = true) {
        int rc = run_function(worker, op, script);

        if (rc == ABANDONED)
            return rc;
        if (!worker->prefetch.is_interrupted) {
            pl_prefetch_end(&worker->prefetch, &worker->runner.reads);
            return rc;
        }
        pl_runner_end(&worker->runner);
        pl_commit_discard(op);
    }
    return 0;
}

/* A call with a reservation is never limited, so it gets a short slot only if its last run was short. The caller holds the lock. */
static void insert(struct pl_procedures *procedures, struct pl_operation *op)
{
    const struct pl_procedure_call *call = pl_procedure_call_of(op);
    bool is_long = call->is_long || (call->was_slow && call->commit.history.reservation.term != 0);

    pl_call_scheduler_push(&procedures->scheduler, op, is_long ? PL_CALL_IS_LONG : PL_CALL_MAY_BE_SHORT);
}

/* The call keeps its deadline and counts no conflict. What was fetched for it would be outdated after the wait. */
static void move_to_long_queue(struct worker *worker, struct pl_operation *op)
{
    struct pl_procedures *procedures = worker->procedures;

    pl_runner_abandon(&worker->runner);
    pl_commit_discard(op);
    pl_remote_reads_clear(op->plan.commit->remote);
    pl_procedure_call_of(op)->is_long = true;
    atomic_fetch_add(&procedures->counts->long_calls, 1);
    pthread_mutex_lock(&procedures->lock);
    insert(procedures, op);
    pthread_mutex_unlock(&procedures->lock);
}

/* 0 on a follower and on a single server. */
static uint64_t lead_term(const struct pl_procedures *procedures)
{
    const struct pl_lead *lead = procedures->pool.options.attachments->replica->lead;

    return lead == NULL ? 0 : pl_lead_term(lead);
}

/* Once the shard has confirmed its term, such a call is as true as a consistent read, whatever was written afterwards. */
static bool has_read_one_moment(const struct worker *worker, const struct pl_operation *op)
{
    return pl_procedure_has_only_read_once(op, &worker->runner) && !worker->was_spread &&
           !pl_worker_is_spread(worker->base);
}

static void hand_over(struct worker *worker, struct pl_operation *op, int rc)
{
    struct pl_procedures *procedures = worker->procedures;

    op->plan.commit->term = worker->term;
    if (rc == 0 && has_read_one_moment(worker, op))
        op->plan.commit->reads.len = 0;
    if (rc == 0 && procedures->direct != NULL && !pl_procedure_call_of(op)->skips_run)
        pl_direct_note_run(procedures->direct, &worker->runner, op);
    if (rc == 0)
        rc = check_serving(procedures); /* a stop looks like a time-out to the function */
    if (rc == 0 && !pl_remote_reads_are_due(op) &&
        pl_migrate_has_outdated(&worker->base->executor, worker->base->script,
                                atomic_load(&worker->base->has_next_script), op))
        rc = PL_ECONFLICT;
    op->next = NULL;
    op->reply.rc = rc;
    if (rc == 0)
        pl_driver_submit(procedures->pool.options.attachments->replica->driver, op, op);
    else
        pl_attachment_return(op, op);
    pl_runner_end(&worker->runner);
}

/* Before the reply, so that the next call of a lone client finds the same worker eligible. */
static void end_turn(struct worker *worker)
{
    struct pl_procedures *procedures = worker->procedures;

    worker->base->runner = NULL;
    pthread_mutex_lock(&procedures->lock);
    pl_call_scheduler_charge(&procedures->scheduler, &worker->turn);
    pl_run_slots_release(&procedures->slots, worker->base->slot);
    pthread_mutex_unlock(&procedures->lock);
}

static void run(struct worker *worker)
{
    struct pl_procedures *procedures = worker->procedures;
    struct pl_call_turn *turn = &worker->turn;
    struct pl_procedure_call *call = pl_procedure_call_of(turn->call);
    uint64_t began_ns = pl_clock_monotonic_ns(&procedures->pool.options.clock);
    int rc = atomic_load(&procedures->awaits_modules) ? PL_ENOTLEADER : check_serving(procedures);

    worker->base->executor.suspended_ns = 0;
    worker->term = lead_term(procedures);
    worker->was_spread = pl_worker_is_spread(worker->base);
    call->skips_run = turn->is_overdue && !call->skips_run;
    if (rc == 0 && began_ns > call->deadline_ns)
        rc = pl_operation_refuse(turn->call, PL_EOVERLOAD,
                                 "no worker was free to run the procedure for %d seconds",
                                 QUEUE_WAIT_MS / 1000);
    if (rc == 0)
        rc = scout_or_run(worker, turn->call);
    turn->time_ns = pl_clock_monotonic_ns(&procedures->pool.options.clock) - began_ns -
                    worker->base->executor.suspended_ns;
    turn->is_abandoned = rc == ABANDONED;
    call->was_slow = turn->budget_ms == 0 && turn->time_ns > PL_LIMITED_RUN_MS * PL_MS_NS;
    end_turn(worker);
    if (turn->is_abandoned)
        move_to_long_queue(worker, turn->call);
    else
        hand_over(worker, turn->call, rc);
}

/* ---- which thread takes a call ---------------------------------------------------------------------- */

static uint32_t place_of(const struct worker *worker)
{
    return (uint32_t)(worker->base - worker->procedures->pool.all);
}

/*
 * Any worker can use any slot. But the first --trigger-threads of them are preferred, because their caches are warm, and so that extra
 * workers become idle. One of them is free, or will be in a moment, while there are fewer runs than that. Under the lock.
 */
static uint64_t find_eligible(const struct pl_procedures *procedures)
{
    const struct pl_run_slots *slots = &procedures->slots;

    return pl_run_slots_under_way(slots) < slots->ordinary_count ? (UINT64_C(1) << slots->ordinary_count) - 1
                                                                 : UINT64_MAX;
}

/* Returns the variable to signal, best after unlocking. NULL: no other thread is needed, or none is asleep. Under the lock. */
static pthread_cond_t *wake_another(struct pl_procedures *procedures)
{
    uint64_t sleepers;
    enum pl_slot_kind kind;

    if (procedures->scheduler.count <= procedures->woken_count)
        return NULL;
    kind = pl_call_scheduler_has_short(&procedures->scheduler) ? PL_SLOT_SHORT : PL_SLOT_ORDINARY;
    if (pl_run_slots_free(&procedures->slots, kind) <= procedures->woken_count)
        return NULL;
    sleepers = procedures->sleepers & find_eligible(procedures);
    if (sleepers == 0) {
        pl_extra_worker_start(&procedures->pool, procedures->worker_count, THREAD_NAME, work_as_extra);
        return NULL;
    }
    procedures->sleepers &= ~(sleepers & -sleepers);
    procedures->woken_count++;
    return &procedures->wake[__builtin_ctzll(sleepers)];
}

static void signal_if_any(pthread_cond_t *wake)
{
    if (wake != NULL)
        pthread_cond_signal(wake);
}

static void slot_lent(struct pl_run_slots *slots)
{
    signal_if_any(wake_another(pl_container_of(slots, struct pl_procedures, slots)));
}

static uint64_t deadline_time_ms(const struct pl_workers_options *options)
{
    return (uint64_t)(options->trust != NULL ? pl_trusted_clock_deadline_time_ms(options->trust)
                                             : pl_clock_wall_ms(&options->clock));
}

/* With `is_alone` it takes any call, because there is no other worker, or the others may have ended. Under the lock. */
static bool take_turn(struct worker *worker, bool is_alone)
{
    struct pl_procedures *procedures = worker->procedures;
    struct pl_run_slots *slots = &procedures->slots;
    enum pl_free_slot slot = PL_FREE_ORDINARY;

    if (!is_alone) {
        if ((find_eligible(procedures) >> place_of(worker) & 1) == 0 ||
            pl_run_slots_free(slots, PL_SLOT_SHORT) == 0)
            return false;
        slot = pl_run_slots_free(slots, PL_SLOT_ORDINARY) == 0 ? PL_FREE_SHORT
               : pl_run_slots_are_borrowed(slots)              ? PL_FREE_BORROWED
                                                               : PL_FREE_ORDINARY;
    }
    if (procedures->scheduler.count == 0 ||
        !pl_call_scheduler_take(&procedures->scheduler, slot, deadline_time_ms(&procedures->pool.options),
                                &worker->turn))
        return false;
    worker->base->slot = worker->turn.is_short ? PL_SLOT_SHORT : PL_SLOT_ORDINARY;
    worker->base->runner = &worker->runner;
    pl_run_slots_take(slots, worker->base->slot);
    return true;
}

/* False: it is an extra worker, and nobody has needed it. Under the lock. */
static bool sleep_until_woken(struct worker *worker)
{
    struct pl_procedures *procedures = worker->procedures;
    pthread_cond_t *wake = &procedures->wake[place_of(worker)];
    uint64_t bit = UINT64_C(1) << place_of(worker);
    bool is_extra = pl_worker_is_extra(worker->base), is_over = false;
    struct timespec until =
        is_extra ? pl_timed_wait_end(PL_EXTRA_IDLE_MS * PL_MS_NS) : (struct timespec){ 0 };

    procedures->sleepers |= bit;
    while ((procedures->sleepers & bit) != 0 && !is_over && !atomic_load(&procedures->pool.stopping))
        is_over = (is_extra ? pthread_cond_timedwait(wake, &procedures->lock, &until)
                            : pthread_cond_wait(wake, &procedures->lock)) != 0;
    if ((procedures->sleepers & bit) == 0) {
        procedures->woken_count--;
        return true;
    }
    procedures->sleepers &= ~bit;
    return !is_over;
}

/* False: the worker should end. */
static bool await_turn(struct worker *worker)
{
    struct pl_procedures *procedures = worker->procedures;
    pthread_cond_t *wake;
    bool has_turn;

    pthread_mutex_lock(&procedures->lock);
    for (;;) {
        bool is_stopping = atomic_load(&procedures->pool.stopping);

        has_turn = take_turn(worker, is_stopping);
        wake = is_stopping ? NULL : wake_another(procedures);
        if (has_turn || is_stopping)
            break;
        signal_if_any(wake);
        wake = NULL;
        if (!sleep_until_woken(worker))
            break;
    }
    pthread_mutex_unlock(&procedures->lock);
    signal_if_any(wake);
    return has_turn;
}

/* ---- starting and stopping -------------------------------------------------------------------------- */

static void *work(void *arg)
{
    struct worker *worker = arg;

    while (await_turn(worker)) {
        pl_direct_repair(worker->procedures->direct);
        run(worker);
    }
    return NULL;
}

static void init_worker(struct worker *worker, struct pl_procedures *procedures, struct pl_worker *base)
{
    worker->procedures = procedures;
    worker->base = base;
    base->serves_clients = true;
    base->prefetch = &worker->prefetch;
    worker->prefetch.scout.options = &procedures->pool.options;
    worker->prefetch.scores = &procedures->scores;
    worker->prefetch.counts = procedures->counts;
    worker->runner.executor = &base->executor;
}

static void *work_as_extra(void *arg)
{
    struct pl_worker *base = arg;
    struct worker worker = { 0 };

    init_worker(&worker, pl_container_of(base->pool, struct pl_procedures, pool), base);
    if (pl_extra_worker_prepare(base, NULL, NULL))
        work(&worker);
    deinit_worker(&worker);
    base->prefetch = NULL;
    pl_extra_worker_finish(base);
    return NULL;
}

/* The caller holds the lock. After a failure the next call continues with the missing workers. */
static int start_workers(struct pl_procedures *procedures)
{
    for (; procedures->started < procedures->worker_count; procedures->started++) {
        struct worker *worker = &procedures->workers[procedures->started];
        struct pl_worker *base = &procedures->pool.all[procedures->started];
        int rc = base->attachment != NULL ? 0 : pl_worker_attach(base, NULL, NULL);

        init_worker(worker, procedures, base);
        if (rc == 0 && procedures->pool.options.threads)
            rc = pl_worker_start(base, THREAD_NAME, work, worker);
        if (rc != 0)
            return rc;
    }
    return 0;
}

void pl_procedures_stop(struct pl_procedures *procedures)
{
    pthread_mutex_lock(&procedures->lock);
    atomic_store(&procedures->pool.stopping, true);
    for (uint32_t i = 0; i < procedures->pool.capacity; i++)
        pthread_cond_signal(&procedures->wake[i]);
    pthread_mutex_unlock(&procedures->lock);
    if (procedures->pool.options.errands != NULL)
        pl_errands_drain(procedures->pool.options.errands, &procedures->pool.stopping);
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

static int enqueue(struct pl_procedures *procedures, struct pl_operation *op)
{
    const struct pl_workers_options *options = &procedures->pool.options;
    pthread_cond_t *wake = NULL;
    bool has_turn = false;
    int rc;

    op->plan.commit->direct = NULL;
    pl_procedure_call_of(op)->deadline_ns = pl_clock_monotonic_ns(&options->clock) + QUEUE_WAIT_MS * PL_MS_NS;
    pthread_mutex_lock(&procedures->lock);
    rc = procedures->scheduler.count >= QUEUED_MAX ? PL_EOVERLOAD : check_serving(procedures);
    if (rc == 0)
        rc = start_workers(procedures);
    if (rc == 0)
        insert(procedures, op);
    if (rc == 0 && options->threads)
        wake = wake_another(procedures);
    else if (rc == 0)
        has_turn = take_turn(&procedures->workers[0], true);
    pthread_mutex_unlock(&procedures->lock);
    signal_if_any(wake);
    if (has_turn)
        run(&procedures->workers[0]);
    return rc;
}

/* A mistake in the procedure is logged for its author, who may never see the client's error. */
static void log_failure(struct pl_procedures *procedures, const struct pl_operation *op)
{
    char function[PL_ROUTINE_NAME_MAX + 16];
    struct pl_bytes name;

    if (!pl_procedure_has_failed(op) || pl_procedure_call_of(op)->has_wrong_args)
        return;
    atomic_fetch_add(&procedures->counts->failures, 1);
    if (pl_operation_is_eval(op))
        return; /* its client is its author */
    name =
        pl_procedure_call_of(op)->route.data != NULL ? pl_procedure_call_of(op)->route : op->asked.procedure;
    snprintf(function, sizeof function, "procedures.%.*s", (int)name.len, name.data);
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
    return pl_operation_refuse(op, PL_EINPROGRESS, PL_WORDS_CALL_WAITS);
}

/* Without threads, a fill ends before the next call unless it is stuck. */
static bool must_await_fill(const struct pl_procedures *procedures, const struct pl_operation *op)
{
    return pl_claim_fill_has_refused(&op->reply) && procedures->pool.options.threads;
}

/* The caller submits new calls together with its other writes. It may not do so again soon after a reply. */
bool pl_procedures_call(struct pl_procedures *procedures, struct pl_operation *op)
{
    bool is_new = op->reply.rc == 0, has_awaited_fill = op->plan.awaits_fill;
    int rc = op->reply.rc;

    op->plan.awaits_fill = !has_awaited_fill && must_await_fill(procedures, op);
    if (op->plan.awaits_fill) {
        op->next = NULL;
        pl_driver_submit(procedures->pool.options.attachments->replica->driver, op, op);
        return false;
    }
    if (rc == PL_ECONFLICT && pl_procedure_call_of(op)->errands.wanted != NULL &&
        pl_call_errand_send(&procedures->pool, op))
        return false;
    if (is_new) {
        atomic_fetch_add(&procedures->counts->calls, 1);
        rc = pl_procedure_prepare(op, procedures->pool.options.attachments->partition_count);
        if (rc == 0 && is_behind_subscriber(procedures, op))
            rc = PL_EMOVED;
        if (rc == 0 && pl_call_wait_ms(op) > 0)
            rc = allow_wait(procedures, op);
    } else if (rc == PL_ECONFLICT && (has_awaited_fill || pl_procedure_call_of(op)->awaits_errand)) {
        pl_procedure_call_of(op)->awaits_errand = false;
        pl_remote_reads_clear(op->plan.commit->remote);
        pl_commit_discard(op);
        rc = 0;
    } else if (rc == PL_ECONFLICT || has_failed_during_reload(procedures, op)) {
        uint32_t before = pl_procedure_call_of(op)->conflicts;

        rc = pl_procedure_retry(op) ? 0 : op->reply.rc;
        atomic_fetch_add(&procedures->counts->conflicts, pl_procedure_call_of(op)->conflicts > before);
    } else {
        pl_live_read_excuse_commit(op);
        if (pl_call_is_public(op))
            pl_callers_clean_failure(op);
        log_failure(procedures, op);
        rc = op->reply.rc;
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
    pl_json_add_number(at, "limited_runs", atomic_load(&counts->limited_runs));
    pl_json_add_number(at, "long_calls", atomic_load(&counts->long_calls));
    pl_json_add_number(at, "waiting", atomic_load(&counts->waits.parked));
    pl_json_add_number(at, "wakeups", atomic_load(&counts->waits.wakeups));
    pl_json_add_number(at, "scouting_runs", atomic_load(&counts->scouting_runs));
    pl_json_add_number(at, "fetched_reads", atomic_load(&counts->fetched_reads));
    pl_json_add_number(at, "fetched_bytes", atomic_load(&counts->fetched_bytes));
    return pl_json_status(at);
}
