/* SPDX-License-Identifier: MIT */
#include "node/worker/task_pool.h"

#include "node/procedure/migrated.h"
#include "node/task/task.h"
#include "node/worker/triggers.h"

#include <stdlib.h>

enum { INSTRUCTIONS_PER_MS = 1000000 }; /* more than Lua can run, so that the time limit comes first */

struct worker {
    struct pl_task_pool *pool;
    struct pl_worker *base;
    struct pl_task task;
    struct pl_trigger_context context; /* owns its script */
    uint64_t generation;               /* of that script */
    int64_t begun_ms;                  /* of the current work */
};

struct pl_task_pool {
    struct pl_workers base;
    uint64_t database_id;
    void (*finished)(void *state);
    void *state;
    struct pl_wait_limit wait_limit;

    /* Loading takes time, and the shard's thread switches scripts. So `source` has a lock of its own. */
    pthread_mutex_t source_lock;
    struct pl_script *source; /* what the workers copy */
    uint64_t source_generation;

    pthread_mutex_t lock; /* protects the fields below; taken after `source_lock` */
    pthread_cond_t has_work;
    struct pl_script *next_source;
    atomic_uint_fast64_t generation; /* counts switches */
    struct pl_task_work *first, **last;
    uint32_t unfinished; /* work that is queued or running */
    uint32_t worker_count;
    struct worker *workers[PL_WORKERS_MAX];
};

int pl_task_pool_new(const struct pl_workers_options *options, void (*finished)(void *state), void *state,
                     struct pl_task_pool **out)
{
    struct pl_task_pool *pool = calloc(1, sizeof *pool);

    if (pool == NULL)
        return PL_ENOMEM;
    pl_workers_init(&pool->base, options, PL_WORKERS_MAX, NULL);
    pool->finished = finished;
    pool->state = state;
    pool->wait_limit.clock = options->clock;
    pool->last = &pool->first;
    pthread_mutex_init(&pool->source_lock, NULL);
    pthread_mutex_init(&pool->lock, NULL);
    pthread_cond_init(&pool->has_work, NULL);
    *out = pool;
    return 0;
}

void pl_task_pool_start(struct pl_task_pool *pool, uint64_t database_id)
{
    pool->database_id = database_id;
}

void pl_task_pool_stop(struct pl_task_pool *pool)
{
    pthread_mutex_lock(&pool->lock);
    atomic_store(&pool->base.stopping, true);
    pthread_cond_broadcast(&pool->has_work);
    pthread_mutex_unlock(&pool->lock);
    pl_workers_join(&pool->base);
    while (pool->worker_count > 0) {
        struct worker *worker = pool->workers[--pool->worker_count];

        pl_script_free(worker->context.script);
        pl_trigger_context_deinit(&worker->context);
        pl_task_deinit(&worker->task);
        free(worker);
    }
    pl_workers_detach(&pool->base);
}

void pl_task_pool_free(struct pl_task_pool *pool)
{
    pl_workers_deinit(&pool->base);
    pl_wait_limit_deinit(&pool->wait_limit);
    pl_script_free(pool->source);
    pl_script_free(pool->next_source);
    pthread_mutex_destroy(&pool->source_lock);
    pthread_mutex_destroy(&pool->lock);
    pthread_cond_destroy(&pool->has_work);
    free(pool);
}

/* ---- a program that waits for a call ---------------------------------------------------------------- */

struct pl_wait_limit *pl_task_pool_wait_limit(struct pl_task_pool *pool)
{
    return &pool->wait_limit;
}

static bool must_interrupt(const struct pl_task_pool *pool)
{
    return atomic_load(&pool->base.stopping) || pl_wait_limit_is_overdue(&pool->wait_limit);
}

/* A function that only computes is ended by way of its time limit. */
static uint64_t script_monotonic_ns(void *workers)
{
    const struct pl_task_pool *pool = pl_container_of(workers, struct pl_task_pool, base);

    return must_interrupt(pool) ? UINT64_MAX : pl_clock_monotonic_ns(&pool->base.options.clock);
}

static struct pl_clock script_clock(struct pl_task_pool *pool)
{
    struct pl_clock clock = pl_workers_script_clock(&pool->base);

    clock.monotonic_ns = script_monotonic_ns;
    return clock;
}

/* ---- modules ---------------------------------------------------------------------------------------- */

void pl_task_pool_switch(struct pl_task_pool *pool, struct pl_script *script)
{
    pthread_mutex_lock(&pool->lock);
    pl_script_free(pool->next_source);
    pool->next_source = script;
    atomic_fetch_add(&pool->generation, 1);
    pthread_mutex_unlock(&pool->lock);
}

/* The caller holds `source_lock`. */
static void update_source(struct pl_task_pool *pool)
{
    if (pool->source_generation == atomic_load(&pool->generation))
        return;
    pl_script_free(pool->source);
    pthread_mutex_lock(&pool->lock);
    pool->source = pool->next_source;
    pool->next_source = NULL;
    pool->source_generation = atomic_load(&pool->generation);
    pthread_mutex_unlock(&pool->lock);
}

/* After a failure the worker has no script. Its work reports that and is retried, and so is the loading. */
static void update_script(struct worker *worker)
{
    struct pl_task_pool *pool = worker->pool;
    const struct pl_engine_settings *settings = pool->base.options.settings;
    struct pl_script_limits limits = { .time_ms = (uint32_t)settings->task_time_ms,
                                       .instructions = settings->task_time_ms * INSTRUCTIONS_PER_MS,
                                       .memory_bytes = settings->script_memory_bytes,
                                       .stop = &worker->task.stop };
    struct pl_reason why = { 0 };

    if (worker->generation == atomic_load(&pool->generation))
        return;
    pl_script_free(worker->context.script);
    worker->context.script = NULL;
    pthread_mutex_lock(&pool->source_lock);
    update_source(pool);
    if (pool->source == NULL ||
        pl_script_clone(pool->source, &limits, script_clock(pool), &worker->context.script, &why) == 0)
        worker->generation = pool->source_generation;
    pthread_mutex_unlock(&pool->source_lock);
    pl_worker_await_tables(worker->base);
}

void pl_task_pool_renew_script(struct pl_trigger_context *context)
{
    struct worker *worker = pl_container_of(context, struct worker, context);

    worker->begun_ms = pl_clock_wall_ms(&worker->pool->base.options.clock);
    update_script(worker);
}

/* ---- a worker --------------------------------------------------------------------------------------- */

static bool is_stopping(const struct worker *worker)
{
    return atomic_load(&worker->pool->base.stopping);
}

/* In a cluster, PL_ENOTLEADER lets a client's request be forwarded to the next leader. */
static int refusal(const struct pl_task_pool *pool)
{
    return pool->base.options.attachments->replica->lead != NULL ? PL_ENOTLEADER : PL_ECLOSED;
}

static int check_may_run(void *state)
{
    const struct worker *worker = state;
    const struct pl_workers_options *options = &worker->pool->base.options;
    const struct pl_lead *lead = options->attachments->replica->lead;
    bool is_leader = lead == NULL || pl_lead_lasts(lead, worker->base->term);

    return is_leader && !must_interrupt(worker->pool) ? 0 : refusal(worker->pool);
}

static int confirm_lead(void *state)
{
    return pl_worker_confirm_lead(((const struct worker *)state)->base);
}

static bool is_outdated(void *state, struct pl_operation *request)
{
    const struct worker *worker = state;
    bool is_replaced = worker->generation != atomic_load(&worker->pool->generation);

    return pl_migrate_has_outdated_task(&worker->base->executor, worker->context.script,
                                        is_replaced ? worker->begun_ms : INT64_MAX, request);
}

/* Run the first work in the queue. The caller holds the lock, which is released meanwhile. */
static void run_next(struct worker *worker)
{
    struct pl_task_pool *pool = worker->pool;
    struct pl_task_work *work = pool->first;

    pool->first = work->next;
    if (pool->first == NULL)
        pool->last = &pool->first;
    pthread_mutex_unlock(&pool->lock);
    pl_task_pool_renew_script(&worker->context);
    worker->base->term = work->term;
    work->run(work, &worker->context);
    pthread_mutex_lock(&pool->lock);
    pool->unfinished--;
    pool->finished(pool->state);
}

static void run_without_threads(struct pl_task_pool *pool)
{
    uint64_t task_id = pool->first->task_id;

    pl_wait_limit_begin_run(&pool->wait_limit, task_id);
    run_next(pool->workers[0]);
    if (pl_wait_limit_end_run(&pool->wait_limit, task_id))
        pl_log(pool->base.options.logger, PL_LOG_WARN, "a task outlasted a waiting call",
               "it continues with the next write, db:run_due() or longer wait. Without those, it is "
               "tried again every %d s",
               PL_TASK_DEFERRAL_S);
}

static void *serve(void *arg)
{
    struct worker *worker = arg;
    struct pl_task_pool *pool = worker->pool;

    pthread_mutex_lock(&pool->lock);
    while (pool->first != NULL || !is_stopping(worker)) {
        if (pool->first != NULL)
            run_next(worker);
        else
            pthread_cond_wait(&pool->has_work, &pool->lock);
    }
    pthread_mutex_unlock(&pool->lock);
    return NULL;
}

static int start_worker(struct worker *worker, struct pl_worker *base)
{
    const struct pl_workers_options *options = &base->pool->options;
    struct pl_task_options task = { .settings = options->settings,
                                    .executor = &base->executor,
                                    .http = options->http,
                                    .errands = options->errands,
                                    .clock = options->clock,
                                    .database_id = worker->pool->database_id,
                                    .check = check_may_run,
                                    .confirm = confirm_lead,
                                    .is_outdated = is_outdated,
                                    .state = worker };
    int rc =
        base->attachment != NULL ? 0 : pl_worker_attach(base, NULL, NULL); /* an earlier attempt may have */

    if (rc == 0)
        rc = pl_triggers_init_context(base, &worker->context);
    if (rc != 0)
        return rc;
    worker->base = base;
    pl_task_init(&worker->task, &task);
    worker->context.task = &worker->task;
    return options->threads ? pl_worker_start(base, "pl-task", serve, worker) : 0;
}

/* Add a worker if all are busy. If that fails, new work can still wait for the existing ones. */
static int grow(struct pl_task_pool *pool)
{
    struct worker *worker;
    int rc = PL_ENOMEM;

    if (pool->unfinished < pool->worker_count || pool->worker_count == pool->base.count)
        return 0;
    worker = calloc(1, sizeof *worker);
    if (worker != NULL) {
        worker->pool = pool;
        rc = start_worker(worker, &pool->base.all[pool->worker_count]);
    }
    if (rc == 0)
        pool->workers[pool->worker_count++] = worker;
    else
        free(worker);
    return pool->worker_count > 0 ? 0 : rc;
}

int pl_task_pool_submit(struct pl_task_pool *pool, struct pl_task_work *work)
{
    int rc;

    pthread_mutex_lock(&pool->lock);
    rc = atomic_load(&pool->base.stopping) ? refusal(pool) : grow(pool);
    if (rc == 0) {
        work->next = NULL;
        *pool->last = work;
        pool->last = &work->next;
        pool->unfinished++;
        if (pool->base.options.threads)
            pthread_cond_signal(&pool->has_work);
        else
            run_without_threads(pool);
    }
    pthread_mutex_unlock(&pool->lock);
    return rc;
}
