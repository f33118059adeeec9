/* SPDX-License-Identifier: MIT */
#include "node/stream/trigger_internal.h"

#include "base/timestamp.h"
#include "model/stream_json.h"
#include "node/task/lambda.h"

#include <stdio.h>

/*
 * The step of a `lambda` trigger. The lane's records are posted to the handler as one event of DynamoDB Streams, and
 * the checkpoint passes those that the handler has accepted.
 */

#define NAME(bytes) (int)(bytes).len, (bytes).data

enum { EVENT_BYTES_MAX = 6000000, ARN_BYTES_MAX = 512 };

struct batch {
    struct pl_trigger_context *context;
    const struct pl_trigger_source *source;
    struct pl_table_script *module;
    const struct pl_trigger *trigger; /* the module's own, which has the URL */
    struct pl_lane_record *records;
    uint32_t count,
        sent_count; /* the records that the event covers, and those of them that the filter has let pass */
    struct pl_buf event;
};

/* During a reload, the worker's modules can differ from the catalog for a moment. */
static bool find_trigger(struct batch *batch)
{
    const struct pl_trigger_context *context = batch->context;
    const struct pl_table *definition;

    if (context->task != NULL && context->script != NULL)
        batch->module = pl_script_table(context->script, batch->source->table->name);
    if (batch->module == NULL)
        return false;
    definition = pl_table_script_definition(batch->module);
    for (uint32_t i = 0; i < definition->trigger_count; i++)
        if (pl_bytes_equal(definition->triggers[i].name, batch->source->trigger.name))
            batch->trigger = &definition->triggers[i];
    return batch->trigger != NULL && batch->trigger->is_lambda;
}

/* ---- the event -------------------------------------------------------------------------------------- */

/* A stream's label is its time without the final Z. */
static struct pl_stream_json_source describe_source(const struct batch *batch, char arn[ARN_BYTES_MAX])
{
    const struct pl_engine_settings *settings = batch->context->task->options.settings;
    const struct pl_table *table = batch->source->table;
    struct pl_bytes region = settings->region.len > 0 ? settings->region : pl_str("us-east-1");
    struct pl_bytes account = settings->account.len > 0 ? settings->account : pl_str("000000000000");
    char time[PL_TIMESTAMP_BYTES];

    pl_timestamp_format(table->stream_created_ms, time);
    snprintf(arn, ARN_BYTES_MAX, "arn:aws:dynamodb:%.*s:%.*s:table/%.*s/stream/%.*s", NAME(region),
             NAME(account), NAME(table->name), (int)strcspn(time, "Z"), time);
    return (struct pl_stream_json_source){ table->stream_id, batch->records[0].record.partition, region,
                                           pl_str(arn) };
}

static int run_filter(const struct batch *batch, const struct pl_stream_record *record, bool *passes,
                      struct pl_reason *why)
{
    struct pl_task *task = batch->context->task;
    struct pl_script_record shown;
    struct pl_script_batch call = { .records = &shown,
                                    .count = 1,
                                    .source = { task->options.database_id, batch->source->table->stream_id,
                                                record->partition },
                                    .http = &task->http,
                                    .only_filters = true };
    int rc;

    pl_buf_clear(&batch->context->scratch);
    rc = pl_trigger_show_record(batch->source, record, &batch->context->scratch, &shown);
    if (rc == 0)
        rc = pl_script_trigger_named(batch->module, batch->trigger->name, &call, &task->db, why);
    *passes = call.handled > 0;
    return rc;
}

/* PL_ELIMIT: the event is full. */
static int add_record(struct batch *batch, const struct pl_stream_json_source *source, struct pl_reason *why)
{
    const struct pl_stream_record *record = &batch->records[batch->count].record;
    size_t old_len = batch->event.len;
    struct pl_reply_record shown;
    bool passes = true;
    int rc = batch->trigger->has_filter ? run_filter(batch, record, &passes, why) : 0;

    batch->records[batch->count].is_filtered = !passes;
    if (rc != 0 || !passes)
        return rc;
    pl_buf_clear(&batch->context->scratch);
    rc = pl_stream_record_to_reply(record, &batch->source->table->keys, &batch->context->scratch, &shown);
    if (rc != 0)
        return rc;
    pl_buf_append(&batch->event, ",", batch->sent_count > 0);
    pl_stream_json_write_record(&batch->event, source, &shown);
    if (batch->sent_count > 0 && batch->event.len + strlen("]}") > EVENT_BYTES_MAX) {
        batch->event.len = old_len;
        return PL_ELIMIT;
    }
    batch->sent_count++;
    return 0;
}

/* The event ends before a record that cannot be added. That record fails only when it is the first of a batch. */
static int write_event(struct batch *batch, uint32_t count_max, struct pl_reason *why)
{
    char arn[ARN_BYTES_MAX];
    struct pl_stream_json_source source = describe_source(batch, arn);
    int rc = 0;

    pl_buf_append_bytes(&batch->event, pl_str("{\"Records\":["));
    while (batch->count < count_max && rc == 0) {
        rc = add_record(batch, &source, why);
        batch->count += rc == 0;
    }
    pl_buf_append_bytes(&batch->event, pl_str("]}"));
    return batch->count == 0 ? rc : pl_buf_status(&batch->event);
}

/* ---- partial failures ------------------------------------------------------------------------------- */

/* The index of the record with this SequenceNumber, or `count`. All numbers have the same length, so they sort as text. */
static uint32_t find_record(const struct batch *batch, const char *identifier)
{
    struct pl_buf *text = &batch->context->scratch;

    for (uint32_t low = 0, high = batch->count; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        int order;

        pl_buf_clear(text);
        pl_stream_json_write_sequence(text, batch->records[middle].record.sequence);
        order = pl_bytes_compare(pl_buf_view(text), pl_str(identifier));
        if (order == 0 && !text->failed)
            return middle;
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return batch->count;
}

static int read_failures(const struct batch *batch, const struct pl_lambda_result *result,
                         struct pl_trigger_invocation *out, struct pl_reason *why)
{
    const struct pl_buf *items = &result->failed_items;
    bool is_valid = !result->has_no_list;
    uint32_t first = batch->count;

    for (size_t at = 0; at < items->len && is_valid; at += strlen(items->data + at) + 1) {
        uint32_t index = find_record(batch, items->data + at);

        is_valid = index < batch->count;
        first = index < first ? index : first;
    }
    if (!is_valid)
        return pl_reason_set(why, PL_EREJECTED,
                             "lambda: batchItemFailures must be a list in which each itemIdentifier is a "
                             "SequenceNumber of the batch");
    out->done_count = first;
    out->blames_next = first < batch->count;
    return out->blames_next
               ? pl_reason_set(why, PL_EREJECTED, "lambda: the handler named the record as failed")
               : 0;
}

/* ---- the call --------------------------------------------------------------------------------------- */

static int send_event(const struct batch *batch, struct pl_trigger_invocation *out, struct pl_reason *why)
{
    struct pl_lambda_result result = { 0 };
    int rc = pl_lambda_invoke(batch->context->task, batch->trigger->url, batch->trigger->concurrency,
                              pl_buf_view(&batch->event), &result, why);

    out->was_sent = true;
    atomic_fetch_add_explicit(&batch->source->stats->runs, 1, memory_order_relaxed);
    atomic_fetch_add_explicit(&batch->source->stats->records, batch->sent_count, memory_order_relaxed);
    if (rc == 0 && batch->trigger->partial)
        rc = read_failures(batch, &result, out, why);
    else if (rc == 0 && result.failed_items.len > 0)
        pl_trigger_log(
            batch->context, batch->source, PL_LOG_WARN, "a script has a likely mistake",
            "the handler's batchItemFailures are not retried, because the trigger lacks partial = true");
    pl_buf_deinit(&result.failed_items);
    /* A handler that has accepted some of the records works. */
    pl_trigger_note_delivery(batch->context, batch->source, out->done_count > 0 ? 0 : rc);
    /* As in an outage of the database, the lane keeps its window and its attempts, and soon tries again. */
    return result.has_missed_handler && batch->trigger->waits_for_handler ? PL_ECLOSED : rc;
}

int pl_trigger_invoke(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                      struct pl_lane_record *records, uint32_t count, struct pl_trigger_invocation *out,
                      struct pl_reason *why)
{
    struct batch batch = { .context = context, .source = source, .records = records };
    int rc;

    *out = (struct pl_trigger_invocation){ 0 };
    if (!find_trigger(&batch))
        return pl_reason_set(why, PL_ECLOSED, "the table's module is not loaded");
    rc = pl_task_begin(context->task, (uint8_t)(records[0].record.cascade_depth + 1));
    if (rc == 0)
        rc = write_event(&batch, count, why);
    out->blames_next = rc != 0;
    if (rc == 0 && batch.sent_count > 0)
        rc = send_event(&batch, out, why);
    if (rc == 0)
        out->done_count = batch.count;
    pl_buf_deinit(&batch.event);
    return pl_task_end(context->task, rc, why);
}

void pl_trigger_step_lambda(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                            struct pl_trigger_lane *at)
{
    struct pl_reason why = { .text = "" }, unsaved = { .text = "" };
    struct pl_trigger_invocation call;
    uint32_t first = at->lane.first;
    int rc = pl_trigger_invoke(context, source, &at->lane.records[first], pl_lane_end(&at->lane) - first,
                               &call, &why);
    int save_rc = call.done_count == 0
                      ? 0
                      : pl_trigger_finish_records(context, source, at, first + call.done_count, call.was_sent,
                                                  &unsaved);

    if (save_rc != 0)
        pl_trigger_fail(context, source, at, save_rc, true, &unsaved);
    else if (rc != 0)
        pl_trigger_fail(context, source, at, rc, call.blames_next, &why);
}
