/* SPDX-License-Identifier: MIT */
#include "node/worker/worker.h"

#include "base/timed_wait.h"
#include "engine/execute/commit.h"
#include "node/procedure/migrated.h"
#include "node/procedure/runner.h"
#include "node/worker/limited_run.h"
#include "node/worker/worker_relay.h"

enum { DEFAULT_COUNT_MIN = 2, DEFAULT_COUNT_MAX = 16 };

uint32_t pl_workers_default_count(uint32_t core_count)
{
    if (core_count < DEFAULT_COUNT_MIN)
        return DEFAULT_COUNT_MIN;
    return core_count < DEFAULT_COUNT_MAX ? core_count : DEFAULT_COUNT_MAX;
}

void pl_workers_init(struct pl_workers *pool, const struct pl_workers_options *options, uint32_t count,
                     struct pl_run_slots *slots)
{
    pool->options = *options;
    pool->count = options->threads ? count : 1;
    pool->slots = options->threads ? slots : NULL;
    pool->capacity = pool->count + (pool->slots != NULL ? PL_LENT_SLOTS_MAX : 0);
    PL_ASSERT(pool->capacity <= PL_WORKERS_MAX);
    pl_run_lock_init(&pool->slice_lock);
    pthread_mutex_init(&pool->source_lock, NULL);
    for (uint32_t i = 0; i < pool->capacity; i++) {
        pool->all[i].pool = pool;
        pthread_mutex_init(&pool->all[i].lock, NULL);
        pthread_cond_init(&pool->all[i].wake, NULL);
    }
}

void pl_workers_deinit(struct pl_workers *pool)
{
    for (uint32_t i = 0; i < pool->capacity; i++) {
        pl_script_free(pool->all[i].script);
        pl_script_free(pool->all[i].next_script);
        pthread_mutex_destroy(&pool->all[i].lock);
        pthread_cond_destroy(&pool->all[i].wake);
    }
    pl_script_free(pool->source);
    pthread_mutex_destroy(&pool->source_lock);
    pl_run_lock_deinit(&pool->slice_lock);
}

/* ---- modules ---------------------------------------------------------------------------------------- */

static uint64_t script_monotonic_ns(void *state)
{
    struct pl_workers *pool = state;

    return atomic_load(&pool->stopping) ? UINT64_MAX : pl_clock_monotonic_ns(&pool->options.clock);
}

static int64_t script_wall_ms(void *state)
{
    struct pl_workers *pool = state;

    return pl_clock_wall_ms(&pool->options.clock);
}

static int64_t script_latest_wall_ms(void *state)
{
    struct pl_workers *pool = state;

    return pl_clock_latest_wall_ms(&pool->options.clock);
}

struct pl_clock pl_workers_script_clock(struct pl_workers *pool)
{
    return (struct pl_clock){ script_monotonic_ns, script_wall_ms, pool, script_latest_wall_ms };
}

void pl_worker_scripts_deinit(struct pl_worker_scripts *scripts)
{
    for (int i = 0; i < PL_WORKERS_MAX; i++)
        pl_script_free(scripts->all[i]);
    pl_script_free(scripts->source);
    *scripts = (struct pl_worker_scripts){ 0 };
}

static struct pl_script_limits limits_of(const struct pl_workers *pool)
{
    return (struct pl_script_limits){ .time_ms = (uint32_t)pool->options.settings->trigger_time_ms,
                                      .memory_bytes = pool->options.settings->script_memory_bytes };
}

int pl_workers_load(struct pl_workers *pool, const struct pl_script *script, struct pl_worker_scripts *out,
                    struct pl_reason *why)
{
    struct pl_clock clock = pl_workers_script_clock(pool);
    struct pl_script_limits limits = limits_of(pool);
    int rc = pool->slots == NULL ? 0 : pl_script_clone_lazily(script, &limits, clock, &out->source);

    for (uint32_t i = 0; rc == 0 && i < pool->count; i++)
        rc = i < out->lazy_count ? pl_script_clone_lazily(script, &limits, clock, &out->all[i])
                                 : pl_script_clone(script, &limits, clock, &out->all[i], why);
    if (rc != 0)
        pl_worker_scripts_deinit(out);
    return rc;
}

void pl_workers_switch(struct pl_workers *pool, struct pl_worker_scripts *scripts)
{
    for (uint32_t i = 0; i < pool->count; i++) {
        struct pl_worker *worker = &pool->all[i];

        pthread_mutex_lock(&worker->lock);
        pl_script_free(worker->next_script);
        worker->next_script = scripts->all[i];
        atomic_store(&worker->has_next_script, true);
        pthread_mutex_unlock(&worker->lock);
        scripts->all[i] = NULL;
    }
    pthread_mutex_lock(&pool->source_lock);
    pl_script_free(pool->source);
    pool->source = scripts->source;
    for (uint32_t i = pool->count; i < pool->capacity; i++)
        atomic_store(&pool->all[i].has_next_script, true);
    pthread_mutex_unlock(&pool->source_lock);
    scripts->source = NULL;
}

static int copy_source(struct pl_worker *worker)
{
    struct pl_workers *pool = worker->pool;
    struct pl_script_limits limits = limits_of(pool);
    int rc = 0;

    pthread_mutex_lock(&pool->source_lock);
    if (pool->source != NULL)
        rc = pl_script_clone_lazily(pool->source, &limits, pl_workers_script_clock(pool), &worker->script);
    atomic_store(&worker->has_next_script, rc != 0);
    pthread_mutex_unlock(&pool->source_lock);
    return rc;
}

static int take_next_script(struct pl_worker *worker)
{
    int rc = 0;

    pl_script_free(worker->script);
    worker->script = NULL;
    if (pl_worker_is_extra(worker)) {
        rc = copy_source(worker);
    } else {
        pthread_mutex_lock(&worker->lock);
        worker->script = worker->next_script;
        worker->next_script = NULL;
        atomic_store(&worker->has_next_script, false);
        pthread_mutex_unlock(&worker->lock);
    }
    pl_worker_await_tables(worker);
    return rc;
}

/* Another reload may come while the worker loads. */
struct pl_script *pl_worker_script(struct pl_worker *worker)
{
    do {
        worker->has_failed_to_load =
            (atomic_load(&worker->has_next_script) && take_next_script(worker) != 0) ||
            (worker->script != NULL && !pl_script_finish_clone(&worker->script));
        if (worker->script == NULL || worker->has_failed_to_load)
            return NULL;
    } while (atomic_load(&worker->has_next_script));
    return worker->script;
}

void pl_worker_await_tables(struct pl_worker *worker)
{
    const struct pl_workers *pool = worker->pool;

    /* Only a worker with its own thread can run beside the shard. */
    if (!pool->options.threads || worker->attachment == NULL)
        return;
    pl_reload_gate_wait(pool->options.reload_gate, &pool->stopping);
    pl_router_renew_tables(pl_attachment_router(worker->attachment));
}

/* ---- waiting for the disk --------------------------------------------------------------------------- */

bool pl_worker_begin_wait(struct pl_worker *worker)
{
    struct pl_run_slots *slots = worker->pool->slots;
    struct pl_worker_wait *wait = &worker->wait;

    if (wait->depth++ > 0)
        return wait->has_lent;
    wait->began_ns = pl_clock_monotonic_ns(&worker->executor.clock);
    wait->has_lent = false;
    if (slots == NULL || worker->runner == NULL)
        return false;
    pl_runner_suspend(worker->runner);
    pthread_mutex_lock(slots->lock);
    wait->has_lent = pl_run_slots_lend(slots, worker->slot);
    pthread_mutex_unlock(slots->lock);
    return wait->has_lent;
}

/* The function's own time limit counts the disk's time, but not the time that other runs have then taken. */
void pl_worker_end_wait(struct pl_worker *worker)
{
    struct pl_executor *executor = &worker->executor;
    struct pl_run_slots *slots = worker->pool->slots;
    struct pl_worker_wait *wait = &worker->wait;
    uint64_t ready_ns, now_ns;

    if (--wait->depth > 0)
        return;
    ready_ns = pl_clock_monotonic_ns(&executor->clock);
    if (wait->has_lent) {
        pthread_mutex_lock(slots->lock);
        pl_run_slots_take_back(slots, worker->slot);
        pthread_mutex_unlock(slots->lock);
    }
    if (worker->runner != NULL)
        pl_runner_resume(worker->runner);
    now_ns = pl_clock_monotonic_ns(&executor->clock);
    executor->suspended_ns += now_ns - wait->began_ns;
    executor->excused_ns += now_ns - (worker->limited != NULL ? wait->began_ns : ready_ns);
}

/* A limited run must not keep its slot, because that may be the last one for calls of cached items. */
static bool on_disk_wait(void *state, bool begins)
{
    struct pl_worker *worker = state;

    if (!begins) {
        pl_cold_loader_count_other(worker->pool->options.attachments->replica->loader);
        pl_worker_end_wait(worker);
    } else if (!pl_worker_begin_wait(worker) && worker->limited != NULL) {
        pl_worker_end_wait(worker);
        worker->limited->budget.is_abandoned = true;
        return false;
    }
    return true;
}

/* ---- the executor ----------------------------------------------------------------------------------- */

/* A reply may point into the snapshot, which is released before the function continues. */
static void copy_from_snapshot(struct pl_operation *op, struct pl_item *item)
{
    item->bytes = pl_arena_copy(&op->arena, item->bytes);
    if (item->bytes.data != NULL)
        return;
    op->reply.has_item = false;
    pl_operation_fail(op, PL_ENOMEM, NULL);
}

static void finished(struct pl_operation *op)
{
    struct pl_worker *worker = op->owner;

    worker->pending--;
}

bool pl_worker_run_here(struct pl_worker *worker, struct pl_operation *op)
{
    /* A trigger gets its new script only between two steps. After a conflict it would run again in the old one. */
    if (op->name == PL_OP_UPDATE_PROGRESS && op->child_count > 0 &&
        pl_migrate_has_outdated(&worker->executor, worker->script, atomic_load(&worker->has_next_script),
                                op)) {
        op->reply.rc = pl_operation_refuse(op, PL_EOVERLOAD, "a migration was loaded during its run");
        return true;
    }
    return pl_router_run(pl_attachment_router(worker->attachment), op);
}

int pl_worker_confirm_lead(const struct pl_worker *worker)
{
    const struct pl_replica *replica = worker->pool->options.attachments->replica;
    int rc = pl_replica_confirm_lead(replica);

    if (rc != 0 || replica->lead == NULL || worker->term == 0)
        return rc;
    return pl_lead_lasts(replica->lead, worker->term) ? 0 : PL_ENOTLEADER;
}

/* The commit of a procedure confirms all of its reads, and any other commit confirms those that it validates. */
static bool needs_confirmation(const struct pl_worker *worker, const struct pl_operation *op)
{
    return op->asked.consistent && !worker->serves_clients && op->plan.read_set == NULL;
}

static void submit(struct pl_executor *executor, struct pl_operation *op)
{
    struct pl_worker *worker = pl_container_of(executor, struct pl_worker, executor);

    if (needs_confirmation(worker, op) && (op->reply.rc = pl_worker_confirm_lead(worker)) != 0)
        return;
    if ((worker->limited != NULL && !pl_limited_run_allows(worker, op)) || pl_worker_relay_submit(worker, op))
        return;
    op->owner = worker;
    op->done = finished;
    if (!pl_worker_run_here(worker, op)) {
        worker->pending++;
        pl_attachment_flush(worker->attachment);
        return;
    }
    if (op->reply.rc == 0 && op->reply.has_item)
        copy_from_snapshot(op, &op->reply.item);
    if (op->reply.rc == 0 && op->reply.has_last_key)
        copy_from_snapshot(op, &op->reply.last_key);
}

static bool load_items(struct pl_executor *executor, struct pl_operation *request)
{
    struct pl_worker *worker = pl_container_of(executor, struct pl_worker, executor);

    return pl_router_load_children(pl_attachment_router(worker->attachment), request) == 0;
}

static void wake(void *state)
{
    struct pl_worker *worker = state;

    pthread_mutex_lock(&worker->lock);
    worker->woken = true;
    pthread_mutex_unlock(&worker->lock);
    pthread_cond_signal(&worker->wake);
    if (worker->notify != NULL)
        worker->notify(worker->notify_state);
}

/* The shard answers every operation, also when it fails or loses the lead. */
static void wait_for_replies(struct pl_executor *executor)
{
    struct pl_worker *worker = pl_container_of(executor, struct pl_worker, executor);

    pl_worker_relay_wait(worker);
    while (worker->pending > 0) {
        pthread_mutex_lock(&worker->lock);
        while (!worker->woken)
            pthread_cond_wait(&worker->wake, &worker->lock);
        worker->woken = false;
        pthread_mutex_unlock(&worker->lock);
        pl_attachment_deliver(worker->attachment);
    }
    pl_router_release_snapshot(pl_attachment_router(worker->attachment));
}

static const struct pl_tables *tables(struct pl_executor *executor)
{
    struct pl_worker *worker = pl_container_of(executor, struct pl_worker, executor);

    return pl_router_tables(pl_attachment_router(worker->attachment));
}

static bool is_spread(struct pl_executor *executor)
{
    return pl_worker_is_spread(pl_container_of(executor, struct pl_worker, executor));
}

static bool pause_function(struct pl_executor *executor, uint32_t time_ms)
{
    struct pl_worker *worker = pl_container_of(executor, struct pl_worker, executor);
    const struct pl_lead *lead = worker->pool->options.attachments->replica->lead;
    uint64_t term = lead == NULL ? 0 : pl_lead_term(lead);

    wait_for_replies(executor); /* so that no snapshot is held meanwhile */
    nanosleep(&(struct timespec){ time_ms / 1000, (long)(time_ms % 1000 * PL_MS_NS) }, NULL);
    return !atomic_load(&worker->pool->stopping) && (lead == NULL || pl_lead_lasts(lead, term));
}

/* Only the shard knows whether the data has a part of a transaction, after it has come back to one group. */
static bool pin_at_shard(struct pl_executor *executor, struct pl_snapshot *snapshot)
{
    struct pl_commit commit = { .pinned = snapshot };
    struct pl_operation op;
    bool is_pinned;

    pl_operation_init(&op, PL_OP_COMMIT);
    op.plan.commit = &commit;
    is_pinned =
        pl_executor_run(executor, &op) == 0 && commit.pinned != NULL && pl_snapshot_is_renewed(snapshot);
    pl_operation_deinit(&op);
    return is_pinned;
}

static bool pin_here(struct pl_snapshot *snapshot)
{
    do {
        if (pl_snapshot_renew(snapshot) != 0)
            return false;
        pl_snapshot_pin(snapshot);
    } while (!pl_snapshot_is_current(snapshot));
    return true;
}

static void pin(struct pl_executor *executor, bool pins)
{
    struct pl_router *router =
        pl_attachment_router(pl_container_of(executor, struct pl_worker, executor)->attachment);
    struct pl_snapshot *snapshot = pl_router_keep_snapshot(router, pins);

    executor->pinned = NULL;
    if (!pins)
        return;
    if (snapshot != NULL && (pl_router_tables(router)->catalog_version != 0 ? pin_at_shard(executor, snapshot)
                                                                            : pin_here(snapshot)))
        executor->pinned = snapshot;
    else
        pl_router_keep_snapshot(router, false);
}

pl_feature_set pl_workers_features(const void *pool)
{
    return pl_datadir_features(((const struct pl_workers *)pool)->options.attachments->replica->dir);
}

static bool has_feature(struct pl_executor *executor, pl_feature_set feature)
{
    return (pl_workers_features(pl_container_of(executor, struct pl_worker, executor)->pool) & feature) != 0;
}

/* ---- starting and stopping -------------------------------------------------------------------------- */

int pl_worker_attach(struct pl_worker *worker, void (*notify)(void *state), void *state)
{
    const struct pl_workers_options *options = &worker->pool->options;
    int rc;

    worker->notify = notify;
    worker->notify_state = state;
    worker->executor =
        (struct pl_executor){ .submit = submit,
                              .wait = wait_for_replies,
                              .tables = tables,
                              .is_spread = is_spread,
                              .pause = pause_function,
                              .pin = pin,
                              .has_feature = has_feature,
                              .load_items = options->threads ? load_items : NULL,
                              .script_log = options->script_log,
                              .run_lock = options->threads ? options->run_lock : NULL,
                              .slice_lock = options->threads ? &worker->pool->slice_lock : NULL,
                              .partition_count = options->attachments->partition_count,
                              .random = options->random,
                              .clock = options->clock };
    rc = pl_attachment_open(options->attachments, options->attachments->replica->group,
                            options->threads ? wake : NULL, worker, &worker->attachment);
    if (rc == 0 && options->threads)
        pl_router_set_disk_wait(pl_attachment_router(worker->attachment), on_disk_wait, worker);
    return rc;
}

int pl_worker_start(struct pl_worker *worker, const char *thread_name, void *(*body)(void *arg), void *arg)
{
    int rc = pl_driver_thread(&worker->thread, thread_name, body, arg);

    worker->has_thread = rc == 0;
    return rc;
}

void pl_workers_join(struct pl_workers *pool)
{
    pl_reload_gate_wake(pool->options.reload_gate);
    for (uint32_t i = 0; i < pool->capacity; i++) {
        if (pool->all[i].has_thread)
            pthread_join(pool->all[i].thread, NULL);
        pool->all[i].has_thread = false;
    }
}

void pl_workers_detach(struct pl_workers *pool)
{
    for (uint32_t i = 0; i < pool->count; i++) {
        pl_attachment_close(pool->all[i].attachment);
        pool->all[i].attachment = NULL;
    }
}
