/* SPDX-License-Identifier: MIT */
#include "node/worker/tasks.h"

#include "base/timed_wait.h"
#include "node/stream/dead_letters.h"
#include "node/task/http_client.h"
#include "node/worker/due_calls.h"
#include "node/worker/jobs.h"
#include "node/worker/letter_request.h"

#include <stdlib.h>
#include <unistd.h>

enum { POLL_MS = 200 }; /* nothing announces a new leader or a change of the wall clock */

/* One step of a lane of a `deliver` trigger. */
struct delivery {
    struct pl_task_work work;
    struct pl_triggers *triggers;
    struct pl_schedule_task step;
};

/* A REPLAY or PURGE of a `deliver` trigger. */
struct letter_request {
    struct pl_task_work work;
    struct pl_tasks *tasks;
    struct pl_operation *op;
    uint32_t trigger_id;
    struct letter_request *next;
};

struct pl_tasks {
    struct pl_workers_options options;
    struct pl_triggers *triggers;
    struct pl_task_pool *pool;
    struct pl_wait_limit *wait_limit; /* the pool's */
    bool has_skipped_deliveries;      /* because a job used up the last wait */
    bool runs_jobs;
    struct pl_jobs jobs;
    struct pl_due_calls *due_calls;
    struct pl_attachment *attachment; /* for those; NULL until a table has a schedule */
    struct pl_trusted_clock *trust;
    atomic_bool has_schedule; /* it stays set, since calls may be under way. It implies `has_tasks` */
    atomic_bool has_tasks, has_deliveries, stopping;
    pthread_t dispatcher;
    bool has_dispatcher;

    pthread_mutex_t lock; /* protects the fields below; no other lock is taken while it is held */
    pthread_cond_t wake;
    bool woken;
    struct letter_request *letter_requests; /* in progress, at most one for each trigger */
};

static void wake_dispatcher(void *state)
{
    struct pl_tasks *tasks = state;

    pthread_mutex_lock(&tasks->lock);
    tasks->woken = true;
    pthread_cond_signal(&tasks->wake);
    pthread_mutex_unlock(&tasks->lock);
}

/* 0 on a follower. A single node always leads. */
static uint64_t lead_term(const struct pl_tasks *tasks)
{
    const struct pl_lead *lead = tasks->options.attachments->replica->lead;

    return lead == NULL ? 1 : pl_lead_term(lead);
}

static uint64_t now_ns(const struct pl_tasks *tasks)
{
    return pl_clock_monotonic_ns(&tasks->options.clock);
}

static uint64_t sooner(uint64_t a_ms, uint64_t b_ms)
{
    return a_ms < b_ms ? a_ms : b_ms;
}

/* ---- dispatching: each function returns 0 if it submitted work, else the milliseconds to wait -------- */

static void run_delivery(struct pl_task_work *work, struct pl_trigger_context *context)
{
    struct delivery *delivery = pl_container_of(work, struct delivery, work);

    pl_triggers_run_step(delivery->triggers, context, &delivery->step);
    free(delivery);
}

static uint64_t dispatch_delivery(struct pl_tasks *tasks, uint64_t term)
{
    struct delivery taken = { .work = { .run = run_delivery, .term = term }, .triggers = tasks->triggers };
    struct delivery *delivery;
    uint64_t start_ns = now_ns(tasks), due_ns;

    if (!pl_triggers_take_delivery(tasks->triggers, tasks->wait_limit, start_ns, &taken.step, &due_ns))
        return due_ns == UINT64_MAX ? UINT64_MAX : (due_ns - start_ns) / PL_MS_NS + 1;
    delivery = malloc(sizeof *delivery);
    if (delivery != NULL) {
        *delivery = taken;
        delivery->work.task_id = taken.step.source->trigger.id;
        if (pl_task_pool_submit(tasks->pool, &delivery->work) == 0)
            return 0;
    }
    free(delivery);
    pl_triggers_cancel_step(tasks->triggers, &taken.step);
    return POLL_MS;
}

static uint64_t dispatch_tasks(struct pl_tasks *tasks, uint64_t term)
{
    uint64_t wait_ms = UINT64_MAX;

    if (pl_wait_limit_is_reached(tasks->wait_limit))
        return wait_ms;
    if (tasks->has_skipped_deliveries)
        wait_ms = 0; /* jobs pass this turn, so that slow ones cannot starve the webhooks */
    else if (term != 0 && !pl_trusted_clock_is_in_doubt(tasks->trust))
        wait_ms = pl_jobs_dispatch(&tasks->jobs, term, pl_clock_wall_ms(&tasks->options.clock));
    tasks->has_skipped_deliveries = pl_wait_limit_is_reached(tasks->wait_limit);
    if (atomic_load(&tasks->has_deliveries) && !tasks->has_skipped_deliveries)
        wait_ms = sooner(wait_ms, dispatch_delivery(tasks, term));
    return wait_ms;
}

/* Every call has a reply within its own time limits. Without threads it is there at once. */
static void await_due_calls(struct pl_tasks *tasks)
{
    constexpr useconds_t POLL_US = 1000;

    while (pl_due_calls_are_under_way(tasks->due_calls)) {
        if (tasks->options.threads)
            usleep(POLL_US);
        pl_attachment_deliver(tasks->attachment);
        pl_attachment_flush(tasks->attachment);
    }
}

static uint64_t dispatch_due_calls(struct pl_tasks *tasks, uint64_t term)
{
    const struct pl_attachment_source *source = tasks->options.attachments;
    uint64_t wait_ms;

    if (tasks->attachment == NULL &&
        pl_attachment_open(source, source->replica->group, tasks->options.threads ? wake_dispatcher : NULL,
                           tasks, &tasks->attachment) != 0)
        return POLL_MS;
    pl_attachment_deliver(tasks->attachment);
    wait_ms = pl_due_calls_dispatch(
        tasks->due_calls,
        (struct pl_due_source){ pl_attachment_router(tasks->attachment), source->replica->due_notes,
                                source->partition_count, tasks->options.script_log },
        term);
    pl_attachment_flush(tasks->attachment);
    if (tasks->options.threads || !pl_due_calls_are_under_way(tasks->due_calls))
        return wait_ms;
    await_due_calls(tasks);
    return 0;
}

static uint64_t dispatch(struct pl_tasks *tasks)
{
    uint64_t term = lead_term(tasks), wait_ms = dispatch_tasks(tasks, term);

    if (!atomic_load(&tasks->has_schedule))
        return wait_ms;
    return sooner(wait_ms, dispatch_due_calls(tasks, pl_trusted_clock_is_in_doubt(tasks->trust) ? 0 : term));
}

void pl_tasks_set_wait(struct pl_tasks *tasks, uint32_t wait_ms)
{
    if (tasks != NULL)
        pl_wait_limit_set(tasks->wait_limit, wait_ms);
}

static uint64_t run_triggers(struct pl_tasks *tasks, uint32_t time_ms)
{
    return pl_wait_limit_is_overdue(tasks->wait_limit) ? 0 : pl_triggers_turn(tasks->triggers, time_ms);
}

uint64_t pl_tasks_turn(struct pl_tasks *tasks, uint32_t time_ms)
{
    uint64_t triggers_ms = run_triggers(tasks, time_ms), end_ns;

    if (!atomic_load(&tasks->has_tasks) || tasks->options.threads)
        return triggers_ms;
    end_ns = now_ns(tasks) + (uint64_t)time_ms * PL_MS_NS;
    do {
        uint64_t wait_ms = dispatch(tasks);

        if (wait_ms > 0)
            return sooner(wait_ms, triggers_ms);
        triggers_ms = run_triggers(tasks, time_ms); /* the task may have written */
    } while (now_ns(tasks) < end_ns);
    return 0;
}

/* ---- the dispatcher thread -------------------------------------------------------------------------- */

static void sleep_for(struct pl_tasks *tasks, uint64_t wait_ms)
{
    struct timespec until = pl_timed_wait_end(sooner(wait_ms, POLL_MS) * PL_MS_NS);

    pthread_mutex_lock(&tasks->lock);
    while (!tasks->woken && wait_ms > 0) {
        if (!atomic_load(&tasks->has_tasks))
            pthread_cond_wait(&tasks->wake, &tasks->lock);
        else if (pthread_cond_timedwait(&tasks->wake, &tasks->lock, &until) != 0)
            break;
    }
    tasks->woken = false;
    pthread_mutex_unlock(&tasks->lock);
}

/* Being woken is enough: the schedule finds new records by the partitions' sequence numbers. */
static void ignore_notification(struct pl_watch *watch)
{
    (void)watch;
}

static void set_watching(struct pl_watcher *watcher, struct pl_watch *watch, bool wanted)
{
    if (wanted && watcher->watches == NULL)
        pl_watcher_add(watcher, watch);
    else if (!wanted && watcher->watches != NULL)
        pl_watcher_remove(watcher, watch);
}

static void *run_dispatcher(void *arg)
{
    struct pl_tasks *tasks = arg;
    struct pl_watch watch = { .notified = ignore_notification };
    struct pl_watcher watcher;

    pl_watcher_init(&watcher, tasks->options.attachments->watchers, wake_dispatcher, tasks);
    while (!atomic_load(&tasks->stopping)) {
        set_watching(&watcher, &watch,
                     (atomic_load(&tasks->has_deliveries) || atomic_load(&tasks->has_schedule)) &&
                         lead_term(tasks) != 0);
        pl_watcher_deliver(&watcher);
        sleep_for(tasks, dispatch(tasks));
    }
    set_watching(&watcher, &watch, false);
    return NULL;
}

/* ---- clients' requests ------------------------------------------------------------------------------ */

/* The link to the trigger's request, or the end of the list. The caller holds the lock. */
static struct letter_request **find_letter_request(struct pl_tasks *tasks, uint32_t trigger_id)
{
    struct letter_request **link = &tasks->letter_requests;

    while (*link != NULL && (*link)->trigger_id != trigger_id)
        link = &(*link)->next;
    return link;
}

static bool register_letter_request(struct letter_request *request)
{
    struct letter_request **link;
    bool is_first;

    pthread_mutex_lock(&request->tasks->lock);
    link = find_letter_request(request->tasks, request->trigger_id);
    is_first = *link == NULL;
    if (is_first)
        *link = request;
    pthread_mutex_unlock(&request->tasks->lock);
    return is_first;
}

static void free_letter_request(struct letter_request *request)
{
    pthread_mutex_lock(&request->tasks->lock);
    *find_letter_request(request->tasks, request->trigger_id) = request->next;
    pthread_mutex_unlock(&request->tasks->lock);
    free(request);
}

static void run_letter_request(struct pl_task_work *work, struct pl_trigger_context *context)
{
    struct letter_request *request = pl_container_of(work, struct letter_request, work);
    struct pl_operation *op = request->op;

    pl_letter_request_serve(request->tasks->triggers, context, pl_task_pool_renew_script, op);
    free_letter_request(request);
    pl_attachment_return(op, op);
}

/* The id of the `deliver` trigger that `op` names, or 0. */
static uint32_t find_deliver_trigger(const struct pl_tasks *tasks, struct pl_operation *op)
{
    struct pl_tables *tables = pl_replica_tables(tasks->options.attachments->replica);
    const struct pl_trigger *trigger;
    const struct pl_table *table;
    uint32_t id =
        pl_dead_letters_find_trigger(op, tables, &table, &trigger) == 0 && trigger->deliver ? trigger->id : 0;

    pl_tables_unref(tables);
    return id;
}

static int request_letters(struct pl_tasks *tasks, struct pl_operation *op, uint64_t term)
{
    uint32_t trigger_id = find_deliver_trigger(tasks, op);
    struct letter_request *request;
    int rc;

    if (trigger_id == 0) {
        pl_triggers_run_dead_letters(tasks->triggers, op);
        return 0;
    }
    request = malloc(sizeof *request);
    if (request == NULL)
        return PL_ENOMEM;
    *request = (struct letter_request){ .work = { .run = run_letter_request, .term = term },
                                        .tasks = tasks,
                                        .op = op,
                                        .trigger_id = trigger_id };
    if (!register_letter_request(request)) {
        free(request);
        return pl_operation_refuse(op, PL_EINUSE, "another REPLAY or PURGE of this trigger is in progress");
    }
    rc = pl_task_pool_submit(tasks->pool, &request->work);
    if (rc != 0)
        free_letter_request(request);
    return rc;
}

void pl_tasks_request(struct pl_tasks *tasks, struct pl_operation *op)
{
    uint64_t term = lead_term(tasks);
    int rc = PL_ENOTLEADER;

    if (term != 0)
        rc = op->name == PL_OP_RUN_JOB ? pl_jobs_request(&tasks->jobs, op, term)
                                       : request_letters(tasks, op, term);
    if (rc == 0)
        return;
    op->reply.rc = rc;
    pl_attachment_return(op, op);
}

void pl_tasks_replan_jobs(struct pl_tasks *tasks)
{
    pl_jobs_replan(&tasks->jobs);
    pl_due_notes_lose(tasks->options.attachments->replica->due_notes);
}

bool pl_tasks_hold_jobs(struct pl_tasks *tasks)
{
    return pl_jobs_hold(&tasks->jobs);
}

void pl_tasks_release_jobs(struct pl_tasks *tasks)
{
    pl_jobs_release(&tasks->jobs);
    wake_dispatcher(tasks);
}

bool pl_tasks_have_run_jobs(struct pl_tasks *tasks, int64_t wall_ms)
{
    wake_dispatcher(tasks);
    return pl_jobs_have_run(&tasks->jobs, wall_ms) &&
           (!atomic_load(&tasks->has_schedule) ||
            (pl_due_notes_are_empty(tasks->options.attachments->replica->due_notes) &&
             pl_due_calls_have_run(tasks->due_calls, wall_ms)));
}

void pl_tasks_add_table_stats(struct pl_tasks *tasks, const struct pl_table *table, struct pl_span span,
                              struct cJSON *json)
{
    if (tasks != NULL && table->is_schedule)
        pl_due_calls_stats(tasks->due_calls, tasks->options.attachments->replica->counters, table, span,
                           json);
}

int pl_tasks_stats(struct pl_tasks *tasks, struct cJSON *json)
{
    return tasks == NULL ? 0 : pl_jobs_stats(&tasks->jobs, lead_term(tasks), json);
}

void pl_tasks_report_jobs(struct pl_tasks *tasks, struct cJSON *report)
{
    if (tasks != NULL)
        pl_jobs_report(&tasks->jobs, lead_term(tasks), report);
}

/* ---- modules ---------------------------------------------------------------------------------------- */

static bool has_deliveries(const struct pl_script *script)
{
    for (uint32_t t = 0; t < pl_script_table_count(script); t++) {
        const struct pl_table *table = pl_script_definition(script, t);

        for (uint32_t i = 0; i < table->trigger_count; i++)
            if (table->triggers[i].deliver)
                return true;
    }
    return false;
}

int pl_tasks_load(struct pl_tasks *tasks, const struct pl_script *script, struct pl_task_modules *out,
                  struct pl_reason *why)
{
    struct pl_script_limits limits = { 0 };
    int rc;

    if (tasks == NULL)
        return 0;
    out->has_deliveries = has_deliveries(script);
    for (uint32_t i = 0; i < pl_script_table_count(script); i++)
        out->has_schedule |= pl_script_definition(script, i)->is_schedule;
    rc = tasks->runs_jobs ? pl_job_list_add(script, tasks->options.settings, &out->jobs) : 0;
    if (rc != 0 || (out->jobs == NULL && !out->has_deliveries))
        return rc;
    limits.memory_bytes = tasks->options.settings->script_memory_bytes;
    return pl_script_clone(script, &limits, tasks->options.clock, &out->script, why);
}

void pl_tasks_switch(struct pl_tasks *tasks, struct pl_task_modules *modules)
{
    if (tasks == NULL)
        return;
    pl_task_pool_switch(tasks->pool, modules->script);
    pl_jobs_switch(&tasks->jobs, modules->jobs);
    if (modules->has_schedule)
        atomic_store(&tasks->has_schedule, true);
    atomic_store(&tasks->has_tasks, modules->script != NULL || atomic_load(&tasks->has_schedule));
    atomic_store(&tasks->has_deliveries, modules->has_deliveries);
    wake_dispatcher(tasks);
    *modules = (struct pl_task_modules){ 0 };
}

void pl_task_modules_deinit(struct pl_task_modules *modules)
{
    pl_script_free(modules->script);
    pl_job_list_free(modules->jobs);
    *modules = (struct pl_task_modules){ 0 };
}

/* ---- starting and stopping -------------------------------------------------------------------------- */

int pl_tasks_new(const struct pl_workers_options *options, struct pl_triggers *triggers, bool runs_jobs,
                 struct pl_tasks **out, struct pl_reason *why)
{
    struct pl_tasks *tasks;
    int rc = pl_http_client_check_settings(options->settings->script_hosts, options->settings->script_proxy,
                                           options->settings->script_ca, why);

    if (rc != 0)
        return rc;
    tasks = calloc(1, sizeof *tasks);
    if (tasks == NULL)
        return PL_ENOMEM;
    tasks->options = *options;
    tasks->due_calls = pl_due_calls_new(options->clock, !options->threads);
    if (tasks->due_calls == NULL || pl_task_pool_new(options, wake_dispatcher, tasks, &tasks->pool) != 0) {
        pl_due_calls_free(tasks->due_calls);
        free(tasks);
        return PL_ENOMEM;
    }
    tasks->triggers = triggers;
    tasks->wait_limit = pl_task_pool_wait_limit(tasks->pool);
    tasks->runs_jobs = runs_jobs;
    pl_jobs_init(&tasks->jobs, tasks->pool, &tasks->options);
    pthread_mutex_init(&tasks->lock, NULL);
    pl_timed_wait_cond_init(&tasks->wake);
    *out = tasks;
    return 0;
}

int pl_tasks_start(struct pl_tasks *tasks, uint64_t database_id, struct pl_trusted_clock *trust)
{
    struct pl_tables *tables = pl_replica_tables(tasks->options.attachments->replica);
    int rc;

    if (pl_tables_have_schedule(tables)) { /* its module may have been removed */
        atomic_store(&tasks->has_schedule, true);
        atomic_store(&tasks->has_tasks, true);
    }
    pl_tables_unref(tables);
    tasks->trust = trust;
    pl_task_pool_start(tasks->pool, database_id);
    if (!tasks->options.threads)
        return 0;
    rc = pl_driver_thread(&tasks->dispatcher, "pl-dispatch", run_dispatcher, tasks);
    tasks->has_dispatcher = rc == 0;
    return rc;
}

void pl_tasks_stop(struct pl_tasks *tasks)
{
    if (tasks == NULL)
        return;
    atomic_store(&tasks->stopping, true);
    wake_dispatcher(tasks);
    if (tasks->has_dispatcher)
        pthread_join(tasks->dispatcher, NULL);
    tasks->has_dispatcher = false;
    if (tasks->attachment != NULL) {
        (void)dispatch_due_calls(tasks, 0); /* so that the stop is not recorded as their failure */
        await_due_calls(tasks);
    }
    pl_attachment_close(tasks->attachment);
    tasks->attachment = NULL;
    pl_task_pool_stop(tasks->pool);
}

void pl_tasks_free(struct pl_tasks *tasks)
{
    if (tasks == NULL)
        return;
    pl_jobs_deinit(&tasks->jobs);
    pl_due_calls_free(tasks->due_calls);
    pl_task_pool_free(tasks->pool);
    pthread_mutex_destroy(&tasks->lock);
    pthread_cond_destroy(&tasks->wake);
    free(tasks);
}
