/* SPDX-License-Identifier: MIT */
#include "node/stream/trigger_internal.h"

#include "engine/records/change.h"

/*
 * A trigger's dead letters (engine/execute/dead_letter.h): storing the records that a lane gives up, and replaying one
 * of them. dead_letters.c carries out the requests that replay or purge many.
 */

enum { OVERTAKEN_BYTES_MAX = 1 << 20 }; /* of the effects in one change */

/* ---- overtaking ------------------------------------------------------------------------------------- */

int pl_trigger_name_record(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                           const struct pl_stream_record *record, struct pl_fresh_letter *out)
{
    struct pl_item item = record->has_keys ? record->keys : record->has_new ? record->new : record->old;
    struct pl_buf *key = &context->scratch;
    size_t pk_len;

    pl_buf_clear(key);
    if (pl_key_schema_append(&source->table->keys, item, key, &pk_len, NULL) != PL_KEY_WHOLE)
        return PL_ECORRUPT;
    if (pl_buf_status(key) != 0)
        return PL_ENOMEM;
    *out = (struct pl_fresh_letter){ record->partition, source->trigger.id, pl_key_hash(pl_buf_view(key)),
                                     record->sequence };
    return 0;
}

int pl_trigger_name_letter(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                           const struct pl_dead_letter *letter, struct pl_fresh_letter *out)
{
    struct pl_stream_record record;
    int rc = pl_dead_letter_record(letter, source->table->stream_id, &record);

    return rc != 0 ? rc : pl_trigger_name_record(context, source, &record, out);
}

/* PL_ENOTFOUND: the partition has no fresh letters. */
static int find_overtaken(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                          const struct pl_lane_record *records, uint32_t count)
{
    struct pl_fresh_letter later;
    int rc = pl_snapshot_renew(context->snapshot);

    if (rc == 0)
        rc = pl_fresh_letters_exist(context->snapshot, records[0].record.partition, source->trigger.id);
    for (uint32_t i = 0; i < count && rc == 0; i++)
        if (!records[i].is_filtered &&
            (rc = pl_trigger_name_record(context, source, &records[i].record, &later)) == 0)
            rc = pl_fresh_letters_overtake(context->snapshot, later, OVERTAKEN_BYTES_MAX, &context->effects);
    pl_snapshot_reset(context->snapshot);
    return pl_buf_status(&context->effects) != 0 ? PL_ENOMEM : rc;
}

/* As pl_trigger_overtake_letters(), and PL_ENOTFOUND as above. */
static int overtake(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                    const struct pl_lane_record *records, uint32_t count, struct pl_reason *why)
{
    struct pl_progress_update update = pl_trigger_progress_update(source);
    int rc = find_overtaken(context, source, records, count);

    if (rc != PL_ELIMIT)
        return rc;
    pl_runner_end(&context->runner);
    update.effects = pl_buf_view(&context->effects);
    update.only_deletes = true;
    rc = pl_trigger_move(context, records[0].record.partition, &update, why);
    return rc != 0
               ? rc
               : pl_reason_set(why, PL_EOVERLOAD, "the record overtakes very many dead letters: try again");
}

int pl_trigger_overtake_letters(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                                struct pl_trigger_lane *at, uint32_t end, struct pl_reason *why)
{
    int rc = overtake(context, source, &at->lane.records[at->lane.first], end - at->lane.first, why);

    at->may_have_fresh_letters = rc != PL_ENOTFOUND;
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* ---- storing ---------------------------------------------------------------------------------------- */

static int store_letters(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                         const struct pl_trigger_lane *at, struct pl_reason *why)
{
    const struct pl_lane *lane = &at->lane;
    uint32_t end = pl_lane_end(lane);
    struct pl_progress_update update = pl_trigger_lane_update(source, at, pl_lane_sequence(lane, end));
    struct pl_fresh_letter fresh;
    int64_t size_bytes = 0;
    int rc = 0;

    pl_buf_clear(&context->effects);
    for (uint32_t i = lane->first; i < end && rc == 0; i++) {
        struct pl_dead_letter letter = { .partition = at->partition,
                                         .sequence = lane->records[i].record.sequence,
                                         .attempts = lane->attempts,
                                         .is_tracked = true,
                                         .failed_ms = pl_trigger_wall_ms(context),
                                         .error = pl_str(pl_lane_error(lane)),
                                         .record = lane->records[i].value };

        pl_dead_letter_put(&context->effects, source->trigger.id, &letter, &context->scratch);
        rc = pl_buf_status(&context->scratch); /* of this dead letter alone: the next one clears it */
        if (rc == 0 && (rc = pl_trigger_name_letter(context, source, &letter, &fresh)) == 0)
            pl_fresh_letter_put(&context->effects, fresh);
        size_bytes += (int64_t)letter.record.len;
    }
    pl_change_count(&context->effects, at->partition, source->trigger.id, (int64_t)(end - lane->first),
                    size_bytes);
    if (rc == 0)
        rc = pl_buf_status(&context->effects);
    return rc != 0 ? rc : pl_trigger_move_lane(context, at, update, why);
}

void pl_trigger_step_dead_letters(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                                  struct pl_trigger_lane *at)
{
    struct pl_lane *lane = &at->lane;
    uint32_t end = pl_lane_end(lane);
    uint64_t to = pl_lane_sequence(lane, end);
    struct pl_reason why = { .text = "" };
    int rc = store_letters(context, source, at, &why);

    at->may_have_fresh_letters = true;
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

/* ---- replaying and deleting ------------------------------------------------------------------------- */

bool pl_trigger_is_partly_applied(const struct pl_dead_letter *letter)
{
    return pl_bytes_has_prefix(letter->error, pl_str(PL_LANE_PARTLY_APPLIED));
}

int pl_trigger_delete_dead_letter(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                                  const struct pl_dead_letter *letter)
{
    struct pl_marked_record record = { letter->partition, source->trigger.id, letter->sequence };
    struct pl_fresh_letter fresh;

    /* A letter whose record is damaged can still be purged. */
    if (letter->is_tracked && pl_trigger_name_letter(context, source, letter, &fresh) == 0)
        pl_fresh_letter_delete(&context->effects, fresh);
    pl_dead_letter_delete(&context->effects, source->trigger.id, letter->partition, letter->sequence);
    pl_change_count(&context->effects, letter->partition, source->trigger.id, -1,
                    -(int64_t)letter->record.len);
    return pl_trigger_delete_marks(context, record);
}

static int change_letters(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                          uint16_t partition, struct pl_bytes needed_key, struct pl_reason *why)
{
    struct pl_progress_update progress_update = pl_trigger_progress_update(source);

    if (pl_buf_status(&context->effects) != 0)
        return PL_ENOMEM;
    progress_update.effects = pl_buf_view(&context->effects);
    progress_update.needs_letters = true;
    progress_update.needed_key = needed_key;
    return pl_trigger_move(context, partition, &progress_update, why);
}

int pl_trigger_change(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                      uint16_t partition, struct pl_reason *why)
{
    return change_letters(context, source, partition, (struct pl_bytes){ 0 }, why);
}

/* The lane may handle a later record during the replay. Then the commit fails, because the letter is no longer fresh. */
static int commit_replay(struct pl_trigger_run *run, const struct pl_dead_letter *letter,
                         const struct pl_lane_record *record, bool must_be_fresh, struct pl_reason *why)
{
    struct pl_trigger_context *context = run->context;
    uint8_t key[PL_FRESH_LETTER_KEY_BYTES];
    struct pl_fresh_letter fresh;
    int rc;

    pl_buf_clear(&context->effects);
    rc = overtake(context, run->source, record, 1, why);
    if (rc == 0 || rc == PL_ENOTFOUND)
        rc = pl_trigger_delete_dead_letter(context, run->source, letter);
    if (rc == 0)
        rc = pl_trigger_name_record(context, run->source, &record->record, &fresh);
    if (rc != 0)
        return rc;
    must_be_fresh =
        must_be_fresh && letter->is_tracked && !run->source->trigger.deliver; /* a delivery has happened */
    return change_letters(context, run->source, letter->partition,
                          must_be_fresh ? pl_fresh_letter_key(key, fresh) : (struct pl_bytes){ 0 }, why);
}

static int try_replay(struct pl_trigger_run *run, const struct pl_dead_letter *letter,
                      struct pl_lane_record *record, bool must_be_fresh, struct pl_reason *why)
{
    struct pl_trigger_context *context = run->context;
    struct pl_script_batch batch = { 0 };
    bool delivered = true;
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
    record->is_filtered |= !delivered;
    rc = commit_replay(run, letter, record, must_be_fresh, why);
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
                      const struct pl_dead_letter *letter, bool must_be_fresh, struct pl_reason *why)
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
            rc = try_replay(&run, letter, &record, must_be_fresh, why);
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
