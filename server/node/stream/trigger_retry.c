/* SPDX-License-Identifier: MIT */
#include "node/stream/trigger_internal.h"

#include "base/deadline.h"
#include "engine/records/change.h"

/*
 * Retries of an unordered `deliver` trigger. A record whose delivery has failed is stored as a retry
 * (engine/execute/retry.h), so that its lane can continue. One more lane for each partition delivers the retries.
 */

/* One step. It deletes the retry, and in the same change may store a later one or a dead letter. */
struct attempt {
    struct pl_trigger_context *context;
    const struct pl_trigger_source *source;
    struct pl_trigger_lane *at;
    struct pl_retry retry;
    struct pl_stream_record record;
    struct pl_buf record_bytes;
    struct pl_reason error; /* of the last delivery */
};

void pl_trigger_put_retry(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                          const struct pl_dead_letter *letter)
{
    uint64_t pause_ms = pl_lane_pause_ns(letter->attempts - 1, pl_random_next(&context->random)) / PL_MS_NS;

    pl_retry_put(&context->effects, source->trigger.id,
                 &(struct pl_retry){ pl_trigger_wall_ms(context) + (int64_t)pause_ms, *letter });
}

void pl_trigger_set_aside(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                          struct pl_trigger_lane *at)
{
    struct pl_lane *lane = &at->lane;
    struct pl_dead_letter letter = { .partition = at->partition,
                                     .sequence = lane->records[lane->first].record.sequence,
                                     .attempts = lane->attempts,
                                     .failed_ms = lane->failing_since_ms != 0 ? lane->failing_since_ms
                                                                              : pl_trigger_wall_ms(context),
                                     .error = pl_str(pl_lane_error(lane)),
                                     .record = lane->records[lane->first].value };
    uint64_t to = pl_lane_sequence(lane, lane->first + 1);
    int rc;

    pl_buf_clear(&context->effects);
    pl_trigger_put_retry(context, source, &letter);
    rc = pl_buf_status(&context->effects) != 0 ? PL_ENOMEM
                                               : pl_trigger_move_lane(context, source, at, to, NULL);
    at->has_found_retry = true;
    if (rc == 0)
        pl_lane_done(lane, lane->first + 1, to);
    else if (rc == PL_EINUSE || rc == PL_EUNSURE)
        at->loaded = false;
}

/* It is copied, so that no snapshot is held during the delivery. */
static int read_first(struct attempt *a)
{
    struct pl_dead_letter *letter = &a->retry.letter;
    int rc = pl_snapshot_renew(a->context->snapshot);

    if (rc == 0)
        rc = pl_retry_next(a->context->snapshot, a->source->trigger.id, &a->retry);
    if (rc == 0) {
        pl_reason_set(&a->error, 0, "%.*s", (int)letter->error.len, letter->error.data);
        pl_buf_append_bytes(&a->record_bytes, letter->record);
        letter->error = pl_str(a->error.text);
        letter->record = pl_buf_view(&a->record_bytes);
        rc = pl_buf_status(&a->record_bytes);
    }
    pl_snapshot_reset(a->context->snapshot);
    if (rc == 0)
        rc = pl_trigger_check_owner(a->context, a->at);
    return rc != 0 ? rc : pl_dead_letter_record(letter, a->source->table->stream_id, &a->record);
}

/* A reload may have replaced `deliver` by a function that expects its records in order. */
static bool is_hopeless(const struct attempt *a)
{
    const struct pl_trigger *trigger = &a->source->trigger;
    struct pl_lane lane = { .rules = trigger, .trust = a->context->trust };

    return !trigger->deliver || trigger->is_lambda ||
           pl_lane_is_exhausted(&lane, &a->record, a->retry.letter.attempts, a->retry.letter.failed_ms,
                                pl_trusted_clock_is_in_doubt(lane.trust) ? 0 : pl_trigger_wall_ms(a->context),
                                a->source->retention_ms);
}

static void begin_change(const struct attempt *a)
{
    pl_buf_clear(&a->context->effects);
    pl_retry_delete(&a->context->effects, a->source->trigger.id, &a->retry);
}

static int commit_change(const struct attempt *a, bool only_deletes, struct pl_reason *why)
{
    struct pl_progress_update update = pl_trigger_progress_update(a->source);

    if (pl_buf_status(&a->context->effects) != 0)
        return PL_ENOMEM;
    update.effects = pl_buf_view(&a->context->effects);
    update.needs_retry = true;
    update.only_deletes = only_deletes;
    return pl_trigger_move(a->context, a->at->partition, &update, why);
}

static int give_up(const struct attempt *a, struct pl_reason *why)
{
    struct pl_trigger_context *context = a->context;
    struct pl_dead_letter letter = a->retry.letter;
    int rc;

    letter.failed_ms = pl_trigger_wall_ms(context);
    begin_change(a);
    pl_dead_letter_put(&context->effects, a->source->trigger.id, &letter, &context->scratch);
    pl_change_count(&context->effects, letter.partition, a->source->trigger.id, 1,
                    (int64_t)letter.record.len);
    rc = pl_buf_status(&context->scratch) != 0 ? PL_ENOMEM : commit_change(a, false, why);
    if (rc != 0)
        return rc;
    pl_trigger_log(context, a->source, PL_LOG_ERROR, "a trigger gave up: its record is a dead letter",
                   a->error.text);
    atomic_fetch_add(&a->source->stats->dead_letters, 1);
    return 0;
}

static void note_failure(struct attempt *a, int rc, struct pl_reason *why)
{
    pl_script_redact(a->context->script, why);
    pl_reason_set(&a->error, rc, "%s", pl_reason_text(why, rc));
    why->text[0] = '\0';
    a->retry.letter.error = pl_str(a->error.text);
    a->retry.letter.attempts++;
    pl_trigger_log(a->context, a->source, PL_LOG_ERROR, "a trigger failed", a->error.text);
    atomic_fetch_add(&a->source->stats->failures, 1);
}

static int deliver(struct attempt *a, struct pl_reason *why)
{
    bool unused;
    int rc = pl_trigger_deliver(a->context, a->source, &a->record, &unused, why);

    begin_change(a);
    if (rc == 0)
        return commit_change(a, true, why);
    if (!pl_trigger_is_failure(rc) || a->context->is_ending(a->context->state))
        return rc;
    note_failure(a, rc, why);
    if (is_hopeless(a))
        return give_up(a, why);
    pl_trigger_put_retry(a->context, a->source, &a->retry.letter);
    return commit_change(a, false, why);
}

int pl_trigger_retry(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                     struct pl_trigger_lane *at, enum pl_lane_step *step, struct pl_reason *why)
{
    struct attempt a = {
        .context = context, .source = source, .at = at, .retry.letter.partition = at->partition
    };
    int rc = read_first(&a);
    int64_t wait_ms = a.retry.due_ms - pl_trigger_wall_ms(context);

    *step = PL_LANE_RUN;
    if (rc == PL_ENOTFOUND) {
        *step = PL_LANE_IDLE;
        rc = 0;
    } else if (rc == 0 && wait_ms > 0 &&
               wait_ms <= PL_LANE_PAUSE_MAX_MS) { /* a longer wait comes from a wrong clock */
        *step = PL_LANE_WAIT;
        at->lane.due_ns = pl_clock_monotonic_ns(&context->clock) + (uint64_t)wait_ms * PL_MS_NS;
    } else if (rc == 0) {
        rc = is_hopeless(&a) ? give_up(&a, why) : deliver(&a, why);
    }
    pl_buf_deinit(&a.record_bytes);
    return rc;
}
