/* SPDX-License-Identifier: MIT */
#include "node/stream/trigger_internal.h"

#include "node/task/task.h"

/*
 * The step of a `deliver` trigger, such as a webhook. The function gets one record and runs as a task
 * (node/task/task.h), outside any transaction. So a record is delivered at least once.
 */

/* A replay can reach a worker without `task` if a reload has just turned `run` into `deliver`. */
static struct pl_table_script *find_script(const struct pl_trigger_context *context,
                                           const struct pl_trigger_source *source)
{
    return context->task == NULL || context->script == NULL
               ? NULL
               : pl_script_table(context->script, source->table->name);
}

static int call_deliver(struct pl_task *task, struct pl_table_script *script, struct pl_bytes name,
                        uint8_t cascade_depth, struct pl_script_batch *batch, struct pl_reason *why)
{
    int rc = pl_task_begin(task, cascade_depth);

    batch->http = &task->http;
    if (rc == 0)
        rc = pl_script_trigger_named(script, name, batch, &task->db, why);
    /* If the function fails because the database is full or throttled, that must not use up its retries. */
    if ((rc == PL_ESCRIPT || rc == PL_EREJECTED) && task->request_error != PL_ENOTFOUND &&
        pl_runner_is_transient(task->request_error))
        rc = task->request_error;
    rc = pl_task_end(task, rc, why);
    return task->met_backfill ? PL_EOVERLOAD : rc;
}

void pl_trigger_note_delivery(const struct pl_trigger_context *context,
                              const struct pl_trigger_source *source, int rc)
{
    if (rc == 0)
        pl_failure_streak_end(&source->stats->failed_deliveries);
    else if (pl_trigger_is_failure(rc))
        pl_failure_streak_add(&source->stats->failed_deliveries, pl_trigger_now_ns(context));
}

int pl_trigger_deliver(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                       const struct pl_stream_record *record, bool *delivered, struct pl_reason *why)
{
    struct pl_table_script *script = find_script(context, source);
    struct pl_script_record shown;
    struct pl_script_batch batch = { .records = &shown, .count = 1 };
    int rc;

    if (script == NULL)
        return pl_reason_set(why, PL_ECLOSED, "the table's module is not loaded");
    pl_buf_clear(&context->scratch);
    rc = pl_trigger_show_record(source, record, &context->scratch, &shown);
    if (rc != 0)
        return rc;
    batch.source = (struct pl_script_source){ context->task->options.database_id, source->table->stream_id,
                                              record->partition };
    rc = call_deliver(context->task, script, source->trigger.name, (uint8_t)(record->cascade_depth + 1),
                      &batch, why);
    *delivered = batch.handled > 0;
    if (rc != 0 || *delivered)
        pl_trigger_note_delivery(context, source, rc);
    atomic_fetch_add_explicit(&source->stats->runs, 1, memory_order_relaxed);
    atomic_fetch_add_explicit(&source->stats->records, batch.handled, memory_order_relaxed);
    return rc;
}

/* The checkpoint follows every delivery, so a crash repeats only the last record, and the order is kept. */
void pl_trigger_step_deliver(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                             struct pl_trigger_lane *at)
{
    struct pl_reason why = { .text = "" };
    bool delivered = false;
    int rc = pl_trigger_deliver(context, source, &at->lane.records[at->lane.first].record, &delivered, &why);

    at->lane.records[at->lane.first].is_filtered = !delivered;
    if (rc == 0)
        rc = pl_trigger_finish_records(context, source, at, at->lane.first + 1, delivered, &why);
    if (rc != 0)
        pl_trigger_fail(context, source, at, rc, true, &why);
    if (source->trigger.is_unordered && at->loaded && at->lane.attempts > 0 && at->lane.lost == 0)
        pl_trigger_set_aside(context, source, at);
}
