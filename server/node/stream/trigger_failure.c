/* SPDX-License-Identifier: MIT */
#include "node/stream/trigger_internal.h"

#include "model/json/json.h"

#include <stdio.h>

/*
 * What a lane does after an error, and what it logs. There are three kinds of errors:
 *
 *     the checkpoint has moved, or may have    the lane loads it again
 *     the database cannot work at the moment   the lane pauses, and the record keeps its retries
 *     the function or the record is at fault   the record uses up one attempt (lane.h)
 */

enum { OUTAGE_PAUSES_MAX = 5 }; /* so that a lane continues within seconds when an absent group is back */

bool pl_trigger_is_failure(int rc)
{
    return rc != 0 && rc != PL_EUNSURE && rc != PL_EINUSE && !pl_runner_is_transient(rc);
}

void pl_trigger_log(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                    enum pl_log_level level, const char *event, const char *sentence)
{
    char function[PL_TABLE_NAME_MAX + 32];

    snprintf(function, sizeof function, "triggers.%.*s", (int)source->trigger.name.len,
             source->trigger.name.data);
    pl_script_log_failure(context->script_log, level, event, source->table->name, pl_str(function), sentence);
}

void pl_trigger_log_wait(struct pl_trigger_context *context, const struct pl_trigger_source *source, int rc,
                         const struct pl_reason *why)
{
    if (rc != PL_ENOTFOUND && rc != PL_ENOTLEADER && rc != PL_EMOVED && !context->is_ending(context->state))
        pl_trigger_log(context, source, PL_LOG_WARN, "a trigger waits", pl_reason_text(why, rc));
}

/* The error itself is logged once for all records that fail in the same place. */
static void name_record(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                        const struct pl_stream_record *record)
{
    struct pl_reason key, redacted;
    struct pl_buf json = { 0 };
    struct pl_item keys;

    pl_buf_clear(&context->scratch);
    if (pl_stream_record_keys(record, &source->table->keys, &context->scratch, &keys) == 0)
        pl_json_write_item(&json, PL_JSON_PLAIN, keys);
    pl_reason_set(&key, 0, "%.*s", (int)json.len, json.len > 0 ? json.data : "");
    pl_log(context->logger, PL_LOG_WARN, "a trigger retries a record",
           "trigger %.*s/%.*s, record %u-%llu, key %s", (int)source->table->name.len,
           source->table->name.data, (int)source->trigger.name.len, source->trigger.name.data,
           record->partition, (unsigned long long)record->sequence,
           context->script_log == NULL ? key.text
                                       : pl_script_log_redact(context->script_log, key.text, &redacted));
    pl_buf_deinit(&json);
}

void pl_trigger_pause(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                      struct pl_trigger_lane *at, int rc, const struct pl_reason *why)
{
    pl_trigger_log_wait(context, source, rc, why);
    if ((rc == PL_ECLOSED || rc == PL_EREGION) && at->lane.pauses > OUTAGE_PAUSES_MAX)
        at->lane.pauses = OUTAGE_PAUSES_MAX;
    pl_lane_troubled(&at->lane, pl_trigger_now_ns(context), pl_random_next(&context->random));
}

/*
 * A record is retried for one retention period. Once it is that old, the time of its first failure is stored, because
 * otherwise restarts could keep it at the front for ever. If storing fails, the next failure tries again.
 */
static void note_retry(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                       struct pl_trigger_lane *at)
{
    const struct pl_stream_record *record = &at->lane.records[at->lane.first].record;

    if (at->lane.attempts == 1)
        name_record(context, source, record);
    if (pl_trigger_is_past_retention(context, source, record))
        (void)pl_trigger_save_position(context, source, at, NULL);
}

void pl_trigger_count_attempt(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                              struct pl_lane *lane, int rc, bool first, struct pl_reason *why)
{
    pl_script_redact(context->script, why); /* it may be stored in a dead letter */
    pl_trigger_log(context, source, PL_LOG_ERROR, "a trigger failed", pl_reason_text(why, rc));
    pl_lane_failed(lane, first, why, pl_trigger_now_ns(context), pl_trigger_trusted_ms(context),
                   source->retention_ms, pl_random_next(&context->random));
}

void pl_trigger_fail(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                     struct pl_trigger_lane *at, int rc, bool first, struct pl_reason *why)
{
    if (rc == PL_EINUSE || rc == PL_EUNSURE) {
        at->loaded = false;
    } else if (pl_runner_is_transient(rc) || context->is_ending(context->state)) {
        pl_trigger_pause(context, source, at, rc, why);
    } else {
        pl_trigger_count_attempt(context, source, &at->lane, rc, first, why);
        if (at->lane.attempts > 0 && at->lane.lost == 0)
            note_retry(context, source, at);
    }
    if (source->stats != NULL && pl_trigger_is_failure(rc))
        pl_trigger_count(&source->stats->failures, 1);
}
