/* SPDX-License-Identifier: MIT */
#include "node/worker/jobs.h"

#include "model/json/tree.h"
#include "node/task/job.h"

#include <stdio.h>
#include <stdlib.h>
#include <xxhash.h>

enum { MS_PER_S = 1000, RETRY_STEP_MS = 1000 };

_Static_assert((int)PL_JOB_NODE_BYTES == (int)PL_DATADIR_NAME_MAX,
               "a job's record has room for a node's name");

struct pl_job_entry {
    struct pl_job_entry *next;
    struct pl_jobs *jobs;
    char name[PL_ROUTINE_NAME_MAX + 1];
    bool is_paused, belongs_elsewhere;
    struct pl_task_work work;
    bool busy;                              /* `work` is in the pool */
    bool removed;                           /* by a reload; the entry is freed once it is not busy */
    struct pl_operation *request, *waiting; /* RUN_JOB: the one that `work` serves, and the next one */
    enum pl_task_stop stop;                 /* of `work` */
    struct pl_operation *stopper;           /* the JOB STOP that waits for the end of `work` */
    struct pl_task *task;                   /* that runs `work`; NULL: none does */

    /* `next_ms` was computed by a step. It is valid for the same modules and leader, unless the clock goes back. */
    int64_t next_ms, planned_ms;
    uint64_t planned_term;
    bool planned;

    uint64_t runs, failures;
    uint64_t last_term; /* in which the latest run on this node began */
    struct pl_job_memory memory;
    bool
        is_storing; /* `work` may be changing the record, and `memory` stands for it until the counters have changed too */
};

static void run_work(struct pl_task_work *work, struct pl_trigger_context *context);

/* ---- the list --------------------------------------------------------------------------------------- */

void pl_jobs_init(struct pl_jobs *jobs, struct pl_task_pool *pool, const struct pl_workers_options *options)
{
    *jobs = (struct pl_jobs){ .pool = pool, .options = options };
    pthread_mutex_init(&jobs->lock, NULL);
}

void pl_jobs_deinit(struct pl_jobs *jobs)
{
    pl_job_list_free(jobs->first);
    pthread_mutex_destroy(&jobs->lock);
}

int pl_job_list_add(const struct pl_script *script, const struct pl_engine_settings *settings,
                    struct pl_job_entry **list)
{
    const struct pl_routine *job;

    for (uint32_t i = 0; (job = pl_script_routine(script, PL_ROUTINE_JOB, i)) != NULL; i++) {
        struct pl_job_entry *entry = malloc(sizeof *entry);

        if (entry == NULL)
            return PL_ENOMEM;
        *entry = (struct pl_job_entry){ .next = *list,
                                        .is_paused = job->paused,
                                        .belongs_elsewhere = pl_job_belongs_elsewhere(job, settings),
                                        .work.run = run_work };
        memcpy(entry->name, job->name, sizeof entry->name);
        entry->work.task_id = XXH3_64bits(entry->name, strlen(entry->name));
        *list = entry;
    }
    return 0;
}

void pl_job_list_free(struct pl_job_entry *list)
{
    for (struct pl_job_entry *next; list != NULL; list = next) {
        next = list->next;
        free(list);
    }
}

static struct pl_job_entry *find(struct pl_job_entry *list, struct pl_bytes name)
{
    while (list != NULL && !pl_bytes_equal(pl_str(list->name), name))
        list = list->next;
    return list;
}

static void free_removed(struct pl_jobs *jobs)
{
    for (struct pl_job_entry **link = &jobs->first; *link != NULL;) {
        struct pl_job_entry *entry = *link;

        if (entry->removed && !entry->busy) {
            *link = entry->next;
            free(entry);
        } else {
            link = &entry->next;
        }
    }
}

/* The entry is busy, and the caller holds the lock. A request to stop outweighs a removal, because its run is not repeated. */
static void stop_work(struct pl_job_entry *entry, enum pl_task_stop stop)
{
    if (entry->stop != PL_TASK_STOP_REQUESTED)
        entry->stop = stop;
    if (entry->task != NULL)
        entry->task->stop = (int)entry->stop;
}

void pl_jobs_switch(struct pl_jobs *jobs, struct pl_job_entry *list)
{
    pthread_mutex_lock(&jobs->lock);
    for (struct pl_job_entry *entry = jobs->first; entry != NULL; entry = entry->next) {
        const struct pl_job_entry *successor = find(list, pl_str(entry->name));

        entry->removed = successor == NULL;
        if (successor != NULL) {
            entry->is_paused = successor->is_paused;
            entry->belongs_elsewhere = successor->belongs_elsewhere;
        }
        entry->planned = false;
        if (entry->removed && entry->busy)
            stop_work(entry, PL_TASK_STOP_REMOVED);
    }
    while (list != NULL) {
        struct pl_job_entry *entry = list;

        list = entry->next;
        entry->removed = find(jobs->first, pl_str(entry->name)) != NULL; /* the old entry stays instead */
        entry->jobs = jobs;
        entry->next = jobs->first;
        jobs->first = entry;
    }
    free_removed(jobs);
    pthread_mutex_unlock(&jobs->lock);
}

/* ---- starting work ---------------------------------------------------------------------------------- */

static void answer_stopper(struct pl_operation *op, bool has_stopped)
{
    op->reply.text = pl_str(has_stopped ? "{\"stopped\":true}" : "{\"stopped\":false}");
    pl_attachment_return(op, op);
}

/* The entry's work is over. True: it stays busy with the request that was waiting. False: it may be freed. */
static bool take_waiting(struct pl_job_entry *entry, bool was_stopped)
{
    struct pl_jobs *jobs = entry->jobs;
    struct pl_operation *stopper;
    bool busy;

    pthread_mutex_lock(&jobs->lock);
    stopper = entry->stopper;
    entry->stopper = NULL;
    entry->stop = PL_TASK_GOES_ON;
    entry->request = entry->waiting;
    entry->waiting = NULL;
    busy = entry->busy = entry->request != NULL;
    free_removed(jobs);
    pthread_mutex_unlock(&jobs->lock);
    if (stopper != NULL)
        answer_stopper(stopper, was_stopped);
    return busy;
}

/* The caller has made the entry busy, and does not hold the lock. */
static void submit(struct pl_job_entry *entry, uint64_t term)
{
    int rc;

    entry->work.term = term;
    rc = pl_task_pool_submit(entry->jobs->pool, &entry->work);
    if (rc == 0)
        return;
    do {
        if (entry->request != NULL) {
            pl_operation_fail(entry->request, rc, NULL);
            pl_attachment_return(entry->request, entry->request);
        }
    } while (take_waiting(entry, false));
}

static struct pl_job_entry *find_earliest(const struct pl_jobs *jobs, uint64_t term, int64_t now_ms)
{
    struct pl_job_entry *earliest = NULL;

    for (struct pl_job_entry *entry = jobs->first; entry != NULL; entry = entry->next) {
        if (entry->busy || pl_wait_limit_defers(pl_task_pool_wait_limit(jobs->pool), entry->work.task_id))
            continue;
        if (!entry->planned || entry->planned_term != term || now_ms < entry->planned_ms)
            entry->next_ms = now_ms;
        if (entry->next_ms < (earliest == NULL ? INT64_MAX : earliest->next_ms))
            earliest = entry;
    }
    return earliest;
}

uint64_t pl_jobs_dispatch(struct pl_jobs *jobs, uint64_t term, int64_t now_ms)
{
    struct pl_job_entry *entry;

    pthread_mutex_lock(&jobs->lock);
    entry = jobs->holds > 0 ? NULL : find_earliest(jobs, term, now_ms);
    if (entry == NULL || entry->next_ms > now_ms) {
        uint64_t wait_ms = entry == NULL ? UINT64_MAX : (uint64_t)(entry->next_ms - now_ms);

        pthread_mutex_unlock(&jobs->lock);
        return wait_ms;
    }
    entry->busy = entry->planned = true;
    entry->planned_term = term;
    entry->planned_ms = now_ms;
    entry->next_ms = now_ms + RETRY_STEP_MS; /* stays if the step fails */
    pthread_mutex_unlock(&jobs->lock);
    submit(entry, term);
    return 0;
}

void pl_jobs_replan(struct pl_jobs *jobs)
{
    pthread_mutex_lock(&jobs->lock);
    for (struct pl_job_entry *entry = jobs->first; entry != NULL; entry = entry->next)
        entry->planned = false;
    pthread_mutex_unlock(&jobs->lock);
}

bool pl_jobs_hold(struct pl_jobs *jobs)
{
    bool is_idle = true;

    pthread_mutex_lock(&jobs->lock);
    for (const struct pl_job_entry *entry = jobs->first; entry != NULL; entry = entry->next)
        is_idle = is_idle && !entry->busy;
    jobs->holds += is_idle;
    pthread_mutex_unlock(&jobs->lock);
    return is_idle;
}

void pl_jobs_release(struct pl_jobs *jobs)
{
    pthread_mutex_lock(&jobs->lock);
    jobs->holds--;
    pthread_mutex_unlock(&jobs->lock);
}

bool pl_jobs_have_run(struct pl_jobs *jobs, int64_t wall_ms)
{
    bool have_run = true;

    pthread_mutex_lock(&jobs->lock);
    for (const struct pl_job_entry *entry = jobs->first; entry != NULL; entry = entry->next)
        have_run = have_run && !entry->busy && entry->planned && entry->next_ms > wall_ms;
    pthread_mutex_unlock(&jobs->lock);
    return have_run;
}

int pl_jobs_request(struct pl_jobs *jobs, struct pl_operation *op, uint64_t term)
{
    struct pl_bytes name = op->asked.job;
    struct pl_job_entry *entry;
    struct pl_operation *dropped = NULL;
    bool starts = false, is_idle = false;
    int rc = 0;

    pthread_mutex_lock(&jobs->lock);
    entry = find(jobs->first, name);
    if (entry == NULL || entry->removed) {
        rc = pl_operation_refuse(op, PL_ENOTFOUND, "there is no job named %.*s", (int)name.len, name.data);
    } else if (op->asked.stops_job && entry->stopper != NULL) {
        rc = pl_operation_refuse(op, PL_EINUSE, "another request is stopping the job %s", entry->name);
    } else if (op->asked.stops_job && entry->busy) {
        entry->stopper = op;
        dropped = entry->waiting;
        entry->waiting = NULL;
        stop_work(entry, PL_TASK_STOP_REQUESTED);
    } else if (op->asked.stops_job) {
        is_idle = true;
    } else if (entry->waiting != NULL) {
        rc = pl_operation_refuse(op, PL_EINUSE,
                                 "the job %s is running, and another request is waiting for it", entry->name);
    } else if (entry->busy) {
        entry->waiting = op;
    } else {
        entry->request = op;
        starts = entry->busy = true;
    }
    pthread_mutex_unlock(&jobs->lock);
    if (dropped != NULL) {
        dropped->reply.rc =
            pl_operation_refuse(dropped, PL_ESCRIPT, "the job was stopped on request before it ran");
        pl_attachment_return(dropped, dropped);
    }
    if (is_idle)
        answer_stopper(op, false);
    if (starts)
        submit(entry, term);
    return rc;
}

/* ---- the latest result ------------------------------------------------------------------------------ */

static struct pl_replica *replica_of(const struct pl_jobs *jobs)
{
    return jobs->options->attachments->replica;
}

/* NULL: no record can be read. */
static struct pl_snapshot *open_snapshot(const struct pl_jobs *jobs)
{
    struct pl_snapshot *snapshot;

    return pl_snapshot_open(replica_of(jobs)->state, &snapshot) == 0 ? snapshot : NULL;
}

/* False: it cannot be read, and `out` is like that of a job without a record. */
static bool read_record(const struct pl_job_entry *entry, struct pl_snapshot *snapshot,
                        struct pl_job_record *out)
{
    struct pl_bytes name = pl_str(entry->name);
    uint32_t partition_count = pl_datadir_facts(replica_of(entry->jobs)->dir)->partition_count;
    int rc;

    *out = (struct pl_job_record){ 0 };
    if (snapshot == NULL)
        return false;
    rc = pl_snapshot_renew(snapshot);
    if (rc == 0)
        rc = pl_job_record_get(snapshot, pl_job_record_partition(name, partition_count), name, out);
    pl_snapshot_reset(snapshot);
    return rc == 0;
}

/* The caller holds the lock. */
static const struct pl_job_latest *find_latest(const struct pl_job_entry *entry,
                                               const struct pl_job_record *record)
{
    return entry->is_storing ? &entry->memory.latest : pl_job_find_latest(&entry->memory, record);
}

/* ---- on a worker ------------------------------------------------------------------------------------ */

static void log_failure(const struct pl_job_entry *entry, const struct pl_trigger_context *context,
                        enum pl_log_level level, const char *event, const char *message)
{
    char function[sizeof "jobs." + PL_ROUTINE_NAME_MAX];

    snprintf(function, sizeof function, "jobs.%s", entry->name);
    pl_script_log_failure(context->script_log, level, event, pl_str(""), pl_str(function), message);
}

static void record_result(struct pl_job_entry *entry, const struct pl_trigger_context *context,
                          const struct pl_job *job, const struct pl_job_result *result)
{
    bool finished = pl_job_has_finished(result);
    bool failed = finished && result->rc != 0;

    if (failed)
        log_failure(entry, context, PL_LOG_ERROR, "a job failed", pl_reason_text(&result->why, result->rc));
    if (result->is_stopped)
        log_failure(entry, context, PL_LOG_WARN, "a job was stopped", result->why.text);
    pthread_mutex_lock(&entry->jobs->lock);
    if (result->next_ms != 0)
        entry->next_ms = result->next_ms;
    if (finished) {
        entry->runs++;
        entry->failures += failed;
        entry->last_term = entry->work.term;
    }
    entry->memory = job->memory;
    entry->is_storing = false;
    pthread_mutex_unlock(&entry->jobs->lock);
}

/* record_result() must follow, also after a failure. */
static int begin_job(struct pl_job_entry *entry, const struct pl_trigger_context *context, struct pl_job *job,
                     struct pl_reason *why)
{
    struct pl_job_record record;
    bool has_record = read_record(entry, context->snapshot, &record);

    *job = (struct pl_job){ .task = context->task,
                            .snapshot = context->snapshot,
                            .script = context->script,
                            .node = pl_datadir_facts(replica_of(entry->jobs)->dir)->name };
    pthread_mutex_lock(&entry->jobs->lock);
    if (has_record)
        entry->memory = (struct pl_job_memory){ record.version, *find_latest(entry, &record) };
    entry->is_storing = has_record;
    job->memory = entry->memory;
    pthread_mutex_unlock(&entry->jobs->lock);
    if (job->script != NULL)
        job->routine = pl_script_find_routine(job->script, PL_ROUTINE_JOB, pl_str(entry->name));
    return job->routine != NULL ? 0 : pl_reason_set(why, PL_ENOTFOUND, "the job's module is not loaded");
}

/* This and the next return true if the run was stopped. */
static bool run_step(struct pl_job_entry *entry, const struct pl_trigger_context *context)
{
    struct pl_job_result result = { 0 };
    struct pl_reason why = { 0 };
    struct pl_job job;
    int rc = begin_job(entry, context, &job, &why);

    if (rc == 0)
        rc = pl_job_step(&job, &result, &why);
    if (rc != 0 && rc != PL_EINUSE && !result.is_stopped && !pl_task_is_interrupted(rc))
        log_failure(entry, context, PL_LOG_WARN, "a job waits", pl_reason_text(&why, rc));
    record_result(entry, context, &job, &result);
    return result.is_stopped;
}

static bool run_request(struct pl_job_entry *entry, const struct pl_trigger_context *context)
{
    struct pl_operation *op = entry->request;
    struct pl_job_result result = { 0 };
    struct pl_reason why = { 0 };
    struct pl_job job;
    int rc = 0;

    result.rc = begin_job(entry, context, &job, &result.why);
    if (result.rc == 0)
        rc = pl_job_run(&job, pl_clock_wall_ms(&context->clock) / MS_PER_S, &result, &why);
    /* The reply stays that of the run, because an error would invite a repeat. */
    if (rc != 0)
        log_failure(entry, context, PL_LOG_WARN, "a job's result was not stored", pl_reason_text(&why, rc));
    record_result(entry, context, &job, &result);
    /* PL_ENOTLEADER would promise that nothing was done. */
    if (result.ran && pl_task_is_interrupted(result.rc))
        result.rc = pl_reason_set(
            &result.why, PL_ECLOSED,
            "a failover, a shutdown or a new migration interrupted the job; part of it may have run");
    if (result.rc != 0)
        pl_operation_fail(op, result.rc, &result.why);
    return result.is_stopped;
}

/* Lets other threads stop `task`, or with NULL ends that. */
static void set_task(struct pl_job_entry *entry, struct pl_task *task)
{
    pthread_mutex_lock(&entry->jobs->lock);
    if (entry->task != NULL)
        entry->task->stop = PL_TASK_GOES_ON;
    entry->task = task;
    if (task != NULL)
        task->stop = (int)entry->stop;
    pthread_mutex_unlock(&entry->jobs->lock);
}

static void run_work(struct pl_task_work *work, struct pl_trigger_context *context)
{
    struct pl_job_entry *entry = pl_container_of(work, struct pl_job_entry, work);
    struct pl_operation *op = entry->request;
    bool was_stopped;

    set_task(entry, context->task);
    was_stopped = op != NULL ? run_request(entry, context) : run_step(entry, context);
    set_task(entry, NULL);
    /* Going through the pool again gives the next run the newest modules. */
    if (take_waiting(entry, was_stopped))
        submit(entry, work->term);
    if (op != NULL)
        pl_attachment_return(op, op);
}

/* ---- metrics ---------------------------------------------------------------------------------------- */

static void add_stats(const struct pl_job_entry *entry, struct pl_snapshot *snapshot, uint64_t term,
                      cJSON *json)
{
    bool has_next =
        entry->planned && entry->planned_term == term && !entry->busy && entry->next_ms != INT64_MAX;
    int64_t next_s = entry->next_ms / MS_PER_S;
    const struct pl_job_latest *latest;
    struct pl_job_record record;

    (void)read_record(entry, snapshot, &record); /* the other metrics show what is wrong with the store */
    latest = find_latest(entry, &record);
    pl_json_add_number(json, "runs", entry->runs);
    pl_json_add_number(json, "failures", entry->failures);
    pl_json_add_bool(json, "running", entry->busy);
    pl_json_add_if_true(json, "paused", entry->is_paused);
    if (has_next)
        pl_json_add_number(json, "next_at", (double)next_s);
    if (latest->exists)
        pl_json_add_number(json, "last_due", latest->due_s);
    if (latest->failure_streak > 0) {
        pl_json_add_number(json, "failures_in_a_row", latest->failure_streak);
        pl_json_add_text(json, "last_error", latest->error.text);
    }
    pl_json_add_if_true(json, "failing", latest->failure_streak > 0 && !entry->is_paused && !entry->removed);
}

int pl_jobs_stats(struct pl_jobs *jobs, uint64_t term, cJSON *json)
{
    struct pl_snapshot *snapshot;
    cJSON *all;

    pthread_mutex_lock(&jobs->lock);
    all = jobs->first == NULL ? NULL : pl_json_add_object(json, "jobs");
    snapshot = jobs->first == NULL ? NULL : open_snapshot(jobs);
    for (const struct pl_job_entry *entry = jobs->first; entry != NULL; entry = entry->next)
        add_stats(entry, snapshot, term, pl_json_add_object(all, entry->name));
    pthread_mutex_unlock(&jobs->lock);
    pl_snapshot_close(snapshot);
    return pl_json_status(json);
}

static void add_row(cJSON *rows, const char *name, const struct pl_job_latest *latest, uint64_t term)
{
    cJSON *row = pl_json_add_object(rows, NULL);

    pl_json_add_text(row, "kind", "job");
    pl_json_add_text(row, "name", name);
    pl_json_add_number(row, "term", term);
    pl_json_add_number(row, "count", latest->failure_streak);
    pl_json_add_number(row, "last_at", (double)latest->ended_ms / MS_PER_S);
    pl_json_add_text(row, "error", latest->error.text);
    if (latest->node[0] != '\0')
        pl_json_add_text(row, "ran_on", latest->node);
}

/* A follower's record may be out of date, so it reports only what no record has. */
static void report_job(const struct pl_job_entry *entry, struct pl_snapshot *snapshot, uint64_t term,
                       cJSON *report)
{
    cJSON *rows = pl_json_get(report, "rows");
    struct pl_job_record record;
    bool is_stored = read_record(entry, snapshot, &record);
    const struct pl_job_latest *latest = find_latest(entry, &record);

    if (latest->exists && !record.latest.exists)
        add_row(rows, entry->name, latest, entry->last_term);
    else if (latest->exists && term != 0)
        add_row(rows, entry->name, latest, term);
    else if (term != 0 && !is_stored && !entry->belongs_elsewhere)
        pl_json_add_text(pl_json_get(report, "unknown_jobs"), NULL, entry->name);
}

void pl_jobs_report(struct pl_jobs *jobs, uint64_t term, cJSON *report)
{
    struct pl_snapshot *snapshot = open_snapshot(jobs);

    pl_json_add_array(report, "unknown_jobs");
    pthread_mutex_lock(&jobs->lock);
    for (const struct pl_job_entry *entry = jobs->first; entry != NULL; entry = entry->next)
        if (!entry->removed)
            report_job(entry, snapshot, term, report);
    pthread_mutex_unlock(&jobs->lock);
    pl_snapshot_close(snapshot);
}
