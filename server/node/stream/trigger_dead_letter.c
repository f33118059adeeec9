/* SPDX-License-Identifier: MIT */
#include "node/stream/trigger_internal.h"

#include "engine/records/change.h"

/*
 * A trigger's dead letters (engine/execute/dead_letter.h): storing the records that a lane gives up, and replaying one
 * of them. dead_letters.c carries out the requests that replay or purge many.
 */

void pl_trigger_step_dead_letters(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                                  struct pl_trigger_lane *at)
{
    struct pl_lane *lane = &at->lane;
    uint32_t end = pl_lane_end(lane);
    uint64_t to = pl_lane_sequence(lane, end);
    struct pl_reason why = { .text = "" };
    int64_t size_bytes = 0;
    int rc = 0;

    pl_buf_clear(&context->effects);
    for (uint32_t i = lane->first; i < end && rc == 0; i++) {
        struct pl_dead_letter letter = { .partition = at->partition,
                                         .sequence = lane->records[i].record.sequence,
                                         .attempts = lane->attempts,
                                         .failed_ms = pl_trigger_wall_ms(context),
                                         .error = pl_str(pl_lane_error(lane)),
                                         .record = lane->records[i].value };

        pl_dead_letter_put(&context->effects, source->trigger.id, &letter, &context->scratch);
        rc = pl_buf_status(&context->scratch); /* of this dead letter alone: the next one clears it */
        size_bytes += (int64_t)letter.record.len;
    }
    pl_change_count(&context->effects, at->partition, source->trigger.id, (int64_t)(end - lane->first),
                    size_bytes);
    if (rc == 0)
        rc = pl_buf_status(&context->effects);
    if (rc == 0)
        rc = pl_trigger_move_lane(context, source, at, to, &why);
    if (rc == PL_EINUSE || rc == PL_EUNSURE) {
        at->loaded = false;
    } else if (rc != 0) {
        pl_trigger_pause(context, source, at, rc, &why);
    } else {
        pl_trigger_log(context, source, PL_LOG_ERROR, "a trigger gave up: its record is a dead letter",
                       pl_lane_error(lane));
        if (source->stats != NULL)
            pl_trigger_count(&source->stats->dead_letters, end - lane->first);
        pl_lane_done(lane, end, to);
    }
}

int pl_trigger_keep_dead_letter(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                                const struct pl_dead_letter *letter, const char *error, struct pl_reason *why)
{
    struct pl_dead_letter again = *letter;

    again.attempts++;
    again.failed_ms = pl_trigger_wall_ms(context);
    again.error = pl_str(error);
    pl_buf_clear(&context->effects);
    pl_dead_letter_put(&context->effects, source->trigger.id, &again, &context->scratch);
    if (pl_buf_status(&context->scratch) != 0)
        return PL_ENOMEM;
    return pl_trigger_change(context, source, letter->partition, why);
}

bool pl_trigger_is_partly_applied(const struct pl_dead_letter *letter)
{
    return pl_bytes_has_prefix(letter->error, pl_str(PL_LANE_PARTLY_APPLIED));
}

int pl_trigger_delete_dead_letter(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                                  const struct pl_dead_letter *letter)
{
    struct pl_marked_record record = { letter->partition, source->trigger.id, letter->sequence };

    pl_dead_letter_delete(&context->effects, source->trigger.id, letter->partition, letter->sequence);
    pl_change_count(&context->effects, letter->partition, source->trigger.id, -1,
                    -(int64_t)letter->record.len);
    return pl_trigger_delete_marks(context, record);
}

int pl_trigger_change(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                      uint16_t partition, struct pl_reason *why)
{
    struct pl_progress_update progress_update = pl_trigger_progress_update(source);

    if (pl_buf_status(&context->effects) != 0)
        return PL_ENOMEM;
    progress_update.effects = pl_buf_view(&context->effects);
    progress_update.needs_letters = true;
    return pl_trigger_move(context, partition, &progress_update, why);
}

static int try_replay(struct pl_trigger_run *run, const struct pl_dead_letter *letter,
                      const struct pl_lane_record *record, struct pl_reason *why)
{
    struct pl_trigger_context *context = run->context;
    struct pl_script_batch batch = { 0 };
    bool delivered;
    int rc = run->source->trigger.is_lambda ? pl_trigger_invoke(context, run->source, record, 1,
                                                                &(struct pl_trigger_invocation){ 0 }, why)
             : run->source->trigger.deliver
                 ? pl_trigger_deliver(context, run->source, &record->record, &delivered, why)
                 : pl_trigger_run_records(run, record, 1, &batch, why);

    if (rc != 0)
        return rc;
    if (batch.failed_from != 0) {
        pl_reason_set(why, PL_EREJECTED, "the function named the record as failed");
        return pl_runner_rollback(&context->runner, PL_EREJECTED, why);
    }
    pl_buf_clear(&context->effects);
    rc = pl_trigger_delete_dead_letter(context, run->source, letter);
    if (rc == 0)
        rc = pl_trigger_change(context, run->source, letter->partition, why);
    pl_runner_end(&context->runner);
    return rc;
}

/* A dead letter of 0.6.0 can have marks although its error does not say so. Its first replay only changes that error. */
static int check_marks(struct pl_trigger_run *run, const struct pl_dead_letter *letter, struct pl_reason *why)
{
    struct pl_marked_record record = { letter->partition, run->source->trigger.id, letter->sequence };
    uint64_t marked = 0;
    int rc = pl_trigger_is_partly_applied(letter) ? 0 : pl_trigger_find_marks(run->context, record, &marked);

    if (rc != 0 || marked != letter->sequence)
        return rc;
    return pl_reason_set(why, PL_EREJECTED, PL_LANE_PARTLY_APPLIED "%.*s", (int)letter->error.len,
                         letter->error.data);
}

int pl_trigger_replay(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                      const struct pl_dead_letter *letter, struct pl_reason *why)
{
    struct pl_trigger_run run = { .context = context, .source = source, .partition = letter->partition };
    struct pl_lane_record record = { .value = letter->record };
    int rc = pl_dead_letter_record(letter, source->table->stream_id, &record.record);

    if (rc != 0)
        return pl_reason_set(why, rc, "%s", pl_error_sentence(rc));
    if (record.record.cascade_depth >= PL_LANE_DEPTH_MAX)
        record.record.cascade_depth = 0; /* somebody has replayed it by hand: the cascade begins again */
    rc = check_marks(&run, letter, why);
    if (rc == 0)
        do
            rc = try_replay(&run, letter, &record, why);
        while (!source->trigger.deliver && pl_trigger_run_again(&run, rc));
    if (rc == 0)
        return 0;
    pl_script_redact(context->script, why);
    if (pl_trigger_is_partly_applied(letter)) {
        struct pl_reason cause = *why;

        pl_reason_set(why, rc, PL_LANE_PARTLY_APPLIED "%s", pl_reason_text(&cause, rc));
    }
    if (pl_trigger_is_failure(rc) && !context->is_ending(context->state))
        pl_trigger_keep_dead_letter(context, source, letter, pl_reason_text(why, rc), NULL);
    return rc;
}
