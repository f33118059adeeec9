/* SPDX-License-Identifier: MIT */
#include "node/task/job.h"

#include "base/crash.h"
#include "base/text.h"

#include <xxhash.h>

enum {
    MS_PER_S = 1000,
    RETRY_DOUBLINGS_MAX = 6, /* the pause before a retry grows from 1 s to 64 s */
    /* If the clock is set back by less, no run is repeated. More is taken as the correction of a wrong clock. */
    CLOCK_STEP_MAX_S = 3 * 3600,
};

static int64_t now_ms(const struct pl_job *job)
{
    return pl_clock_wall_ms(&job->task->options.clock);
}

/* ---- the record ------------------------------------------------------------------------------------- */

static uint16_t partition_of(const struct pl_job *job)
{
    return pl_job_record_partition(pl_str(job->routine->name), job->task->options.executor->partition_count);
}

/* A run that has only started elsewhere has no result yet. */
const struct pl_job_latest *pl_job_find_latest(const struct pl_job_memory *memory,
                                               const struct pl_job_record *record)
{
    bool is_current = record->version <= memory->version + (record->state == PL_JOB_STARTED);

    return memory->latest.exists && is_current ? &memory->latest : &record->latest;
}

static int load(struct pl_job *job, struct pl_job_record *out)
{
    int rc = pl_snapshot_renew(job->snapshot);

    if (rc == 0)
        rc = pl_job_record_get(job->snapshot, partition_of(job), pl_str(job->routine->name), out);
    pl_snapshot_reset(job->snapshot);
    if (rc == 0)
        job->memory = (struct pl_job_memory){ out->version, *pl_job_find_latest(&job->memory, out) };
    return rc;
}

/* The record gets the latest result that this node knows. */
static int store_result(struct pl_job *job, struct pl_job_record *record, struct pl_reason *why)
{
    struct pl_job_update update = { .name = pl_str(job->routine->name) };
    struct pl_operation op;
    int rc;

    record->version++;
    record->latest = job->memory.latest;
    update.record = *record;
    pl_operation_init(&op, PL_OP_UPDATE_JOB);
    op.plan.partition = partition_of(job);
    op.asked.job_update = &update;
    rc = pl_executor_run(job->task->options.executor, &op);
    if (rc == 0)
        job->memory.version = record->version;
    else
        pl_reason_set(why, rc, "%s", pl_reply_sentence(&op.reply));
    pl_operation_deinit(&op);
    return rc;
}

static int store(struct pl_job *job, struct pl_job_record *record, enum pl_job_state state,
                 struct pl_reason *why)
{
    record->state = state;
    return store_result(job, record, why);
}

static bool lacks_result(const struct pl_job *job, const struct pl_job_record *record)
{
    const struct pl_job_latest *known = &job->memory.latest, *stored = &record->latest;

    return known->exists && (!stored->exists || stored->ended_ms != known->ended_ms ||
                             stored->failure_streak != known->failure_streak);
}

/* ---- running ---------------------------------------------------------------------------------------- */

bool pl_job_has_finished(const struct pl_job_result *result)
{
    return result->ran && !result->is_stopped && !pl_task_is_interrupted(result->rc);
}

static void remember_result(struct pl_job *job, const struct pl_job_result *result)
{
    struct pl_job_latest *latest = &job->memory.latest;

    *latest = (struct pl_job_latest){ .exists = true,
                                      .failure_streak = result->rc != 0 ? latest->failure_streak + 1 : 0,
                                      .due_s = result->due_s,
                                      .ended_ms = now_ms(job) };
    pl_text_fill(latest->node, sizeof latest->node, job->node);
    if (result->rc != 0)
        pl_text_fill(latest->error.text, sizeof latest->error.text, pl_reason_text(&result->why, result->rc));
}

static void call_function(struct pl_job *job, int64_t due_s, struct pl_job_result *result)
{
    struct pl_routine_call call = { .http = &job->task->http, .due_s = due_s };
    struct pl_crash_context running = { "job", .name = pl_str(job->routine->name) };
    const struct pl_crash_context *outer = pl_crash_set_context(&running);
    int rc = pl_task_begin(job->task, 0);

    result->ran = rc == 0;
    result->due_s = due_s;
    if (rc == 0)
        rc = pl_script_call_routine(job->script, job->routine, &call, &job->task->db, &result->why);
    result->rc = pl_task_end(job->task, rc, &result->why);
    pl_crash_set_context(outer);
    result->is_stopped =
        result->rc != 0 && !pl_task_is_interrupted(result->rc) && job->task->stop != PL_TASK_GOES_ON;
    if (result->rc != 0)
        pl_script_redact(job->script, &result->why);
    if (pl_job_has_finished(result))
        remember_result(job, result);
}

int pl_job_run(struct pl_job *job, int64_t due_s, struct pl_job_result *result, struct pl_reason *why)
{
    struct pl_job_record record;
    int rc = load(job, &record);

    call_function(job, due_s, result);
    if (!pl_job_has_finished(result))
        return 0;
    return rc != 0 ? rc : store_result(job, &record, why);
}

static int run_recorded(struct pl_job *job, struct pl_job_record *record, struct pl_job_result *result,
                        struct pl_reason *why)
{
    uint32_t doublings = record->failures < RETRY_DOUBLINGS_MAX ? record->failures : RETRY_DOUBLINGS_MAX;
    int rc = store(job, record, PL_JOB_STARTED, why);

    if (rc != 0)
        return rc;
    call_function(job, record->due_s, result);
    if (pl_task_is_interrupted(result->rc) || (result->is_stopped && job->task->stop == PL_TASK_STOP_REMOVED))
        return result->rc;
    if (result->rc == 0 || result->is_stopped || ++record->failures > job->routine->retries)
        return store(job, record, PL_JOB_DONE, why);
    record->retry_ms = now_ms(job) + ((int64_t)MS_PER_S << doublings);
    return store(job, record, PL_JOB_RETRYING, why);
}

/* ---- deciding --------------------------------------------------------------------------------------- */

/* The hash is stored. If it changed for the same schedule, an upgrade would drop a missed run. */
static uint64_t hash_schedule(const struct pl_routine *job)
{
    const struct pl_cron *cron = &job->cron;
    uint64_t fields[] = { cron->seconds, cron->minutes,  cron->hours,     cron->days,
                          cron->months,  cron->weekdays, cron->either_day };
    uint64_t hash = XXH3_64bits(fields, sizeof fields);

    return job->zone[0] == '\0' ? hash : XXH3_64bits_withSeed(job->zone, strlen(job->zone), hash);
}

static int advance(struct pl_job *job, const struct pl_cron *cron, struct pl_job_record *record,
                   struct pl_job_result *result, struct pl_reason *why)
{
    int64_t now_s = now_ms(job) / MS_PER_S, latest_s = pl_cron_latest(cron, now_s);
    uint64_t schedule = hash_schedule(job->routine);

    if (record->state == PL_JOB_STARTED)
        return run_recorded(job, record, result, why);
    /* A new schedule has missed nothing, so it counts from now. */
    if (record->version == 0 || record->schedule != schedule || record->due_s > now_s + CLOCK_STEP_MAX_S) {
        *record = (struct pl_job_record){ .version = record->version, .schedule = schedule, .due_s = now_s };
        return store(job, record, PL_JOB_DONE, why);
    }
    if (latest_s > record->due_s)
        *record =
            (struct pl_job_record){ .version = record->version, .schedule = schedule, .due_s = latest_s };
    else if (record->state == PL_JOB_DONE || now_ms(job) < record->retry_ms)
        return 0;
    return run_recorded(job, record, result, why);
}

/* A server that knows no other region runs every job, so a module can be tried on a laptop. */
bool pl_job_belongs_elsewhere(const struct pl_routine *job, const struct pl_engine_settings *settings)
{
    return job->region[0] != '\0' && settings->regions != NULL &&
           !pl_bytes_equal(pl_str(job->region), settings->region);
}

int pl_job_step(struct pl_job *job, struct pl_job_result *result, struct pl_reason *why)
{
    struct pl_cron cron = job->routine->cron;
    struct pl_job_record record;
    int rc = load(job, &record);

    /* The last attempt to store the result may have failed. */
    if (rc == 0 && lacks_result(job, &record))
        rc = store_result(job, &record, why);
    if (!job->routine->has_schedule || job->routine->paused ||
        pl_job_belongs_elsewhere(job->routine, job->task->options.settings)) {
        result->next_ms = INT64_MAX;
        return 0;
    }
    if (rc == 0 && job->routine->zone[0] != '\0')
        rc = pl_tzdata_find(pl_str(job->routine->zone), &cron.zone, why);
    if (rc == 0)
        rc = advance(job, &cron, &record, result, why);
    if (rc != 0)
        return rc;
    result->next_ms = pl_cron_next(&cron, record.due_s) * MS_PER_S;
    if (record.state == PL_JOB_RETRYING && record.retry_ms < result->next_ms)
        result->next_ms = record.retry_ms;
    if (record.schedule != hash_schedule(job->routine))
        result->next_ms =
            now_ms(job); /* a run of the previous schedule was repeated; the next step switches */
    return 0;
}
