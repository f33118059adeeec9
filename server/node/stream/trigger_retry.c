/* SPDX-License-Identifier: MIT */
#include "node/stream/trigger_internal.h"

#include "base/timed_wait.h"
#include "engine/records/change.h"

/*
 * Retries of an unordered `deliver` trigger. A record whose delivery has failed is stored as a retry
 * (engine/execute/retry.h), so that its lane can continue. One more lane for each partition delivers the retries.
 *
 * Nothing here decides whether a record is sent, retried or given up. A retry that is due is put into a pl_lane of its
 * own, in the state in which its last failure has left it. That lane then decides as it does for an ordered trigger.
 */

/* The lane's first record and its failures. `failed_ms` is the time of the first one. */
static struct pl_dead_letter describe_first(const struct pl_trigger_context *context,
                                            const struct pl_lane *lane)
{
    const struct pl_lane_record *first = &lane->records[lane->first];

    return (struct pl_dead_letter){
        .partition = first->record.partition,
        .sequence = first->record.sequence,
        .attempts = lane->attempts,
        .failed_ms = lane->failing_since_ms != 0 ? lane->failing_since_ms : pl_trigger_wall_ms(context),
        .error = pl_str(pl_lane_error(lane)),
        .record = first->value,
    };
}

/* Append the effect that stores the lane's first record as a retry. */
static void put_retry(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                      const struct pl_lane *lane)
{
    uint64_t pause_ms = pl_lane_pause_ns(lane->attempts - 1, pl_random_next(&context->random)) / PL_MS_NS;

    pl_retry_put(
        &context->effects, source->trigger.id,
        &(struct pl_retry){ pl_trigger_wall_ms(context) + (int64_t)pause_ms, describe_first(context, lane) });
}

void pl_trigger_set_aside(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                          struct pl_trigger_lane *at)
{
    struct pl_lane *lane = &at->lane;
    uint64_t to = pl_lane_sequence(lane, lane->first + 1);
    int rc;

    pl_buf_clear(&context->effects);
    put_retry(context, source, lane);
    rc = pl_buf_status(&context->effects) != 0
             ? PL_ENOMEM
             : pl_trigger_move_lane(context, at, pl_trigger_lane_update(source, at, to), NULL);
    at->has_found_retry = true;
    if (rc == 0)
        pl_lane_done(lane, lane->first + 1, to);
    else if (rc == PL_EINUSE || rc == PL_EUNSURE)
        at->loaded = false;
}

/* ---- one retry -------------------------------------------------------------------------------------- */

/* One step. It deletes the retry, and in the same change may store a later one or a dead letter. */
struct attempt {
    struct pl_trigger_context *context;
    const struct pl_trigger_source *source;
    struct pl_retry retry; /* only its key stays valid after read_first() */
    struct pl_lane lane;   /* holds a copy of the record, so that no snapshot is held during the delivery */
};

static int read_first(struct attempt *a)
{
    const struct pl_dead_letter *letter = &a->retry.letter;
    struct pl_stream_record record;
    int rc = pl_snapshot_renew(a->context->snapshot);

    if (rc == 0)
        rc = pl_retry_next(a->context->snapshot, a->source->trigger.id, &a->retry);
    if (rc == 0)
        rc = pl_retry_record(&a->retry, a->source->table->stream_id, &record);
    if (rc == 0)
        rc = pl_lane_hold(&a->lane, &record, letter->record, 0);
    if (rc == 0)
        pl_lane_resume(&a->lane, letter->attempts, letter->failed_ms, letter->error);
    pl_snapshot_reset(a->context->snapshot);
    return rc;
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
    return pl_trigger_move(a->context, a->retry.letter.partition, &update, why);
}

static int finish(const struct attempt *a, struct pl_reason *why)
{
    begin_change(a);
    return commit_change(a, true, why);
}

static int postpone(const struct attempt *a, struct pl_reason *why)
{
    begin_change(a);
    put_retry(a->context, a->source, &a->lane);
    return commit_change(a, false, why);
}

static int give_up(const struct attempt *a, struct pl_reason *why)
{
    struct pl_trigger_context *context = a->context;
    struct pl_dead_letter letter = describe_first(context, &a->lane);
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
                   pl_lane_error(&a->lane));
    pl_trigger_count(&a->source->stats->dead_letters, 1);
    return 0;
}

static int deliver(struct attempt *a, struct pl_reason *why)
{
    bool unused;
    int rc = pl_trigger_deliver(a->context, a->source, &a->lane.records[0].record, &unused, why);

    if (rc == 0)
        return finish(a, why);
    if (!pl_trigger_is_failure(rc) || a->context->is_ending(a->context->state))
        return rc;
    pl_trigger_count_attempt(a->context, a->source, &a->lane, rc, true, why);
    pl_trigger_count(&a->source->stats->failures, 1);
    why->text[0] = '\0';
    return a->lane.lost > 0 ? give_up(a, why) : postpone(a, why);
}

static int take_due(struct attempt *a, struct pl_reason *why)
{
    const struct pl_trigger *trigger = &a->source->trigger;
    const struct pl_table *table = a->source->table;

    if (!pl_retry_is_wanted(table->global, pl_table_trigger_by_id(table, trigger->id),
                            &a->lane.records[0].record))
        return finish(a, why);
    /* A reload may have replaced `deliver` by a function that expects its records in order. */
    if (!trigger->deliver || trigger->is_lambda)
        return give_up(a, why);
    if (pl_lane_next(&a->lane, 0, pl_trigger_now_ns(a->context), pl_trigger_trusted_ms(a->context)) !=
        PL_LANE_RUN)
        return give_up(a, why);
    return deliver(a, why);
}

int pl_trigger_retry(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                     struct pl_trigger_lane *at, enum pl_lane_step *step, struct pl_reason *why)
{
    struct attempt a = { .context = context, .source = source, .retry.letter.partition = at->partition };
    int64_t wait_ms;
    int rc;

    pl_lane_init(&a.lane, &source->trigger, 0);
    a.lane.trust = context->trust;
    rc = read_first(&a);
    if (rc == 0)
        rc = pl_trigger_check_owner(context, at);
    wait_ms = a.retry.due_ms - pl_trigger_wall_ms(context);
    *step = PL_LANE_RUN;
    if (rc == PL_ENOTFOUND) {
        *step = PL_LANE_IDLE;
        rc = 0;
    } else if (rc == 0 && wait_ms > 0 &&
               wait_ms <= PL_LANE_PAUSE_MAX_MS) { /* a longer wait is a wrong clock's */
        *step = PL_LANE_WAIT;
        at->lane.due_ns = pl_trigger_now_ns(context) + (uint64_t)wait_ms * PL_MS_NS;
    } else if (rc == 0) {
        rc = take_due(&a, why);
    }
    pl_lane_deinit(&a.lane);
    return rc;
}
