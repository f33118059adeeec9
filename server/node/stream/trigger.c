/* SPDX-License-Identifier: MIT */
#include "node/stream/trigger_internal.h"

#include "base/trusted_clock.h"
#include "engine/records/change.h"
#include "model/json/json.h"

#include <stdio.h>
#include <stdlib.h>

enum { STEPS_MAX = 8, SAME_WINDOW_CONFLICTS_MAX = 4 };
enum { BEHIND_MS = 30 }; /* the age of its next record from which a lane does not wait for its commit */
enum { OUTAGE_PAUSES_MAX = 5 }; /* so that a lane continues within seconds when an absent group is back */

/*
 * One step of a lane, as pl_lane_next() asks for it (take_step()):
 *
 *     PL_LANE_READ          records are copied from the stream (trigger_read.c); then the lane is asked again
 *     PL_LANE_RUN           the function runs (trigger_run.c); its writes and the checkpoint are one change
 *     PL_LANE_DEAD_LETTER   the records that failed too often are kept as dead letters, and passed
 *     PL_LANE_SAVE          the checkpoint alone is written
 *
 * A checkpoint that another worker has moved, or whose write may have failed, is loaded again by the next step.
 * In a ring, nothing is done with records unless the group still owns their partition after they were read.
 */

/* A server that knows no other region runs every trigger of a local table, so a module can be tried on a laptop. */
struct pl_trigger_source pl_trigger_source_of(struct pl_table *table, const struct pl_trigger *trigger,
                                              const struct pl_engine_settings *settings)
{
    bool is_in_region = settings->regions != NULL || table->global != NULL;

    return (struct pl_trigger_source){
        .table = table,
        .trigger = pl_lane_rules(trigger, is_in_region ? settings->region : pl_str("")),
        .retention_ms = (int64_t)settings->stream_retention_ms,
    };
}

void pl_trigger_context_deinit(struct pl_trigger_context *context)
{
    pl_runner_deinit(&context->runner);
    pl_buf_deinit(&context->effects);
    pl_buf_deinit(&context->scratch);
}

static uint64_t now_ns(const struct pl_trigger_context *context)
{
    return pl_clock_monotonic_ns(&context->clock);
}

static int64_t wall_ms(const struct pl_trigger_context *context)
{
    return pl_clock_wall_ms(&context->clock);
}

/* 0 while the clock is in doubt, so that no record is given up for its age. */
static int64_t trusted_ms(const struct pl_trigger_context *context)
{
    return pl_trusted_clock_is_in_doubt(context->trust) ? 0 : wall_ms(context);
}

static bool is_past_retention(const struct pl_trigger_context *context,
                              const struct pl_trigger_source *source, const struct pl_stream_record *record)
{
    return wall_ms(context) - record->at_ms > source->retention_ms;
}

static void count(atomic_uint_fast64_t *figure, uint64_t more)
{
    atomic_fetch_add_explicit(figure, more, memory_order_relaxed);
}

/* ---- logging ---------------------------------------------------------------------------------------- */

void pl_trigger_log(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                    enum pl_log_level level, const char *event, const char *sentence)
{
    char function[PL_TABLE_NAME_MAX + 32];

    snprintf(function, sizeof function, "triggers.%.*s", (int)source->trigger.name.len,
             source->trigger.name.data);
    pl_script_log_failure(context->script_log, level, event, source->table->name, pl_str(function), sentence);
}

/* It continues by itself when the trouble is over. A trigger that was removed, or that another node runs now, has nothing to wait for. */
static void tell_trouble(struct pl_trigger_context *context, const struct pl_trigger_source *source, int rc,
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

/* ---- moving ----------------------------------------------------------------------------------------- */

int pl_trigger_move(struct pl_trigger_context *context, uint16_t partition,
                    struct pl_progress_update *progress_update, struct pl_reason *why)
{
    struct pl_operation op;
    int rc;

    pl_operation_init(&op, PL_OP_UPDATE_PROGRESS);
    op.plan.partition = partition;
    op.asked.progress_update = progress_update;
    rc = pl_runner_commit(&context->runner, &op, why);
    pl_operation_deinit(&op);
    return rc;
}

struct pl_progress_update pl_trigger_progress_update(const struct pl_trigger_source *source)
{
    return (struct pl_progress_update){ .table_id = source->table->id, .trigger_id = source->trigger.id };
}

static struct pl_progress_update lane_update(const struct pl_trigger_source *source,
                                             const struct pl_trigger_lane *at, uint64_t to)
{
    struct pl_progress_update progress_update = pl_trigger_progress_update(source);

    progress_update.moves = true;
    progress_update.slot = at->slot;
    progress_update.from = at->lane.saved;
    progress_update.to = (struct pl_progress){ .sequence = to, .parallel = at->parallel };
    if (to == at->lane.position)
        progress_update.to.failing_since_ms = at->lane.failing_since_ms;
    return progress_update;
}

static int move_lane(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                     const struct pl_trigger_lane *at, uint64_t to, struct pl_reason *why)
{
    struct pl_progress_update progress_update = lane_update(source, at, to);

    progress_update.effects = pl_buf_view(&context->effects);
    return pl_trigger_move(context, at->partition, &progress_update, why);
}

/* Write the checkpoint alone. The lane keeps its records and its pause. */
static int save_position(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                         struct pl_trigger_lane *at, struct pl_reason *why)
{
    int rc;

    pl_buf_clear(&context->effects);
    rc = move_lane(context, source, at, at->lane.position, why);
    if (rc == 0)
        at->lane.saved = at->lane.position;
    else if (rc == PL_EINUSE || rc == PL_EUNSURE)
        at->loaded = false;
    return rc;
}

/* The checkpoint moves to just before the record, and thereby names it. */
static int mark_checkpoint(struct pl_trigger_run *run, struct pl_reason *why)
{
    struct pl_lane *lane = &run->lane->lane;
    struct pl_progress_update mark =
        lane_update(run->source, run->lane, lane->records[lane->first].record.sequence - 1);
    int rc;

    mark.to.failing_since_ms = PL_PROGRESS_PARTLY_APPLIED;
    rc = pl_trigger_move(run->context, run->partition, &mark, why);
    if (rc == 0)
        lane->saved = lane->position = mark.to.sequence;
    return rc;
}

/* ---- loading ---------------------------------------------------------------------------------------- */

static int read_progress(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                         struct pl_trigger_lane *at, struct pl_progress *slots)
{
    struct pl_retry retry = { .letter.partition = at->partition };
    int rc = pl_snapshot_renew(context->snapshot);

    for (uint8_t i = 0; rc == 0 && i < PL_PROGRESS_SLOTS_MAX; i++)
        rc = pl_progress_get(context->snapshot, at->partition, source->trigger.id, i, &slots[i]);
    if (rc == 0 && pl_retry_next(context->snapshot, source->trigger.id, &retry) != PL_ENOTFOUND)
        at->has_found_retry = true;
    pl_snapshot_reset(context->snapshot);
    return rc;
}

/* The number of slots that the checkpoints were written for. Without any, it is `parallel`. */
static uint8_t stored_parallel(const struct pl_progress *slots, uint8_t parallel)
{
    for (uint8_t i = 0; i < PL_PROGRESS_SLOTS_MAX; i++)
        if (slots[i].parallel != 0 && slots[i].parallel != parallel)
            return slots[i].parallel;
    return parallel;
}

static bool is_any_beyond(const struct pl_progress *slots, uint64_t sequence)
{
    for (uint8_t i = 0; i < PL_PROGRESS_SLOTS_MAX; i++)
        if (slots[i].sequence > sequence)
            return true;
    return false;
}

/* Change all slots at once, so that their number is always consistent. */
static int replace_slots(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                         const struct pl_trigger_lane *at, struct pl_progress *slots)
{
    uint16_t partition = at->partition;
    uint8_t parallel = (uint8_t)source->trigger.parallel;
    struct pl_progress all = { .sequence = at->passed, .parallel = parallel };
    struct pl_progress_update progress_update = pl_trigger_progress_update(source);
    int rc = pl_trigger_check_owner(context, at);

    if (rc != 0)
        return rc;
    pl_buf_clear(&context->effects);
    for (uint8_t i = 1; i < PL_PROGRESS_SLOTS_MAX; i++)
        if (i < parallel || slots[i].parallel != 0)
            pl_progress_put(&context->effects, partition, source->trigger.id, i, i < parallel ? &all : NULL);
    if (pl_buf_status(&context->effects) != 0)
        return PL_ENOMEM;
    progress_update.moves = true;
    progress_update.from = slots[0].sequence;
    progress_update.to = all;
    progress_update.effects = pl_buf_view(&context->effects);
    for (uint8_t i = 0; i < parallel; i++)
        slots[i] = all;
    return pl_trigger_move(context, partition, &progress_update, NULL);
}

static void start_lane(const struct pl_trigger_context *context, const struct pl_trigger_source *source,
                       struct pl_trigger_lane *at, const struct pl_progress *checkpoint)
{
    pl_lane_init(&at->lane, &source->trigger, checkpoint->sequence);
    at->lane.trust = context->trust;
    if (at->passed > checkpoint->sequence)
        pl_lane_looked(&at->lane, at->passed, 1);
    else if (checkpoint->failing_since_ms == PL_PROGRESS_PARTLY_APPLIED)
        at->lane.partly_applied = checkpoint->sequence + 1;
    else
        at->lane.failing_since_ms = checkpoint->failing_since_ms;
    at->loaded = true;
}

int pl_trigger_load(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                    uint16_t partition, struct pl_trigger_lane *lanes)
{
    uint8_t parallel = (uint8_t)source->trigger.parallel;
    struct pl_progress slots[PL_PROGRESS_SLOTS_MAX];
    int rc;

    lanes[0].partition = partition;
    rc = read_progress(context, source, lanes, slots);
    if (rc == 0 && lanes[0].replaces_slots && !is_any_beyond(slots, lanes[0].passed))
        rc = replace_slots(context, source, &lanes[0], slots);
    else if (rc == 0 && (parallel = stored_parallel(slots, parallel)) > PL_PROGRESS_SLOTS_MAX)
        rc = PL_ECORRUPT;
    if (rc != 0)
        tell_trouble(context, source, rc, NULL);
    for (uint8_t i = 0; rc == 0 && i < parallel; i++) {
        lanes[i].partition = partition;
        lanes[i].slot = i;
        lanes[i].parallel = parallel;
        start_lane(context, source, &lanes[i], &slots[i]);
    }
    return rc;
}

/* Somebody else has moved the checkpoint, or its state is unknown: read it again from what is stored. */
static int load_again(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                      struct pl_trigger_lane *at)
{
    struct pl_progress slots[PL_PROGRESS_SLOTS_MAX];
    int rc = read_progress(context, source, at, slots);

    if (rc != 0)
        return rc;
    pl_lane_deinit(&at->lane);
    start_lane(context, source, at, &slots[at->slot]);
    return 0;
}

/* ---- results of a run ------------------------------------------------------------------------------- */

/* Do the same again after a pause. */
static void wait_out(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                     struct pl_trigger_lane *at, int rc, const struct pl_reason *why)
{
    tell_trouble(context, source, rc, why);
    if ((rc == PL_ECLOSED || rc == PL_EREGION) && at->lane.pauses > OUTAGE_PAUSES_MAX)
        at->lane.pauses = OUTAGE_PAUSES_MAX;
    pl_lane_troubled(&at->lane, now_ns(context), pl_random_next(&context->random));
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
    if (is_past_retention(context, source, record))
        (void)save_position(context, source, at, NULL);
}

static void fail(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                 struct pl_trigger_lane *at, int rc, bool first, struct pl_reason *why)
{
    if (rc == PL_EINUSE || rc == PL_EUNSURE) {
        at->loaded = false;
    } else if (pl_runner_is_transient(rc) || context->is_ending(context->state)) {
        wait_out(context, source, at, rc, why);
    } else {
        pl_script_redact(context->script, why); /* it may be stored in a dead letter */
        pl_trigger_log(context, source, PL_LOG_ERROR, "a trigger failed", pl_reason_text(why, rc));
        pl_lane_failed(&at->lane, first, why, now_ns(context), trusted_ms(context), source->retention_ms,
                       pl_random_next(&context->random));
        if (at->lane.attempts > 0 && at->lane.lost == 0)
            note_retry(context, source, at);
    }
    if (source->stats != NULL && pl_trigger_is_failure(rc))
        count(&source->stats->failures, 1);
}

/* The run's earlier writes are stored. A retry is safe only if none of them adds. */
static void fail_in_autocommit(struct pl_trigger_run *run, int rc, struct pl_reason *why)
{
    struct pl_trigger_context *context = run->context;
    struct pl_trigger_lane *at = run->lane;

    if (context->runner.has_added) {
        pl_script_redact(context->script, why);
        pl_lane_failed_partly(&at->lane, pl_reason_text(why, rc));
        if (run->source->stats != NULL)
            count(&run->source->stats->failures, 1);
        pl_trigger_log(context, run->source, PL_LOG_ERROR, "a trigger failed", pl_reason_text(why, rc));
        return;
    }
    if (run->is_marked)
        (void)save_position(context, run->source, at, NULL); /* the addition itself has failed */
    fail(context, run->source, at, rc, true, why);
    if (context->runner.has_written && at->lane.lost == 0)
        pl_trigger_log(context, run->source, PL_LOG_WARN,
                       "a trigger will repeat writes that it has committed", pl_reason_text(why, rc));
}

/* The place behind the last record before `sequence`. */
static uint32_t place_before(const struct pl_lane *lane, uint32_t end, uint64_t sequence)
{
    uint32_t i = lane->first;

    while (i < end && lane->records[i].record.sequence < sequence)
        i++;
    return i;
}

/* The records before `end` have passed. The buffered writes are made with the checkpoint. */
static int finish_records(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                          struct pl_trigger_lane *at, uint32_t end, bool had_effects, struct pl_reason *why)
{
    uint64_t to = pl_lane_sequence(&at->lane, end);
    int rc;

    if (context->runner.buffer.count == 0 && context->runner.reads.item_count == 0 && !had_effects) {
        pl_runner_end(&context->runner);
        if (is_past_retention(context, source, &at->lane.records[at->lane.first].record))
            at->lane.must_save = true;  /* only then can trimming delete it */
        pl_lane_passed(&at->lane, end); /* it did not use the database, so a second run would do no harm */
        return 0;
    }
    pl_buf_clear(&context->effects);
    rc = move_lane(context, source, at, to, why);
    if (rc == 0)
        pl_lane_done(&at->lane, end, to);
    return rc;
}

/* More commits at once would only make the functions that read conflict more often. */
static bool may_leave_commit(const struct pl_trigger_run *run)
{
    const struct pl_runner *runner = &run->context->runner;

    return run->commit != NULL && runner->buffer.count > 0 && runner->reads.entries.len == 0;
}

/* The whole window has passed. */
static int leave_commit(struct pl_trigger_run *run, const struct pl_trigger_lane *at, struct pl_reason *why)
{
    struct pl_trigger_commit *left = run->commit;
    int rc;

    left->progress_update = lane_update(run->source, at, pl_lane_sequence(&at->lane, pl_lane_end(&at->lane)));
    left->has_rejoin_record = run->has_rejoin_record;
    left->op.asked.progress_update = &left->progress_update;
    left->op.plan.partition = at->partition;
    left->op.plan.commit = &left->commit;
    rc = pl_runner_hand_over(&run->context->runner, &left->op, 0, why);
    pl_runner_end(&run->context->runner);
    left->is_ready = rc == 0;
    return rc;
}

/* Run the window once, and commit. `*named`: the error is that the function named the lane's first record. */
static int try_window(struct pl_trigger_run *run, struct pl_trigger_lane *at, bool *named,
                      struct pl_reason *why)
{
    struct pl_runner *runner = &run->context->runner;
    struct pl_lane *lane = &at->lane;
    uint32_t end = pl_lane_end(lane), good = end;
    struct pl_script_batch batch;
    int rc = pl_trigger_run_records(run, &lane->records[lane->first], end - lane->first, &batch, why);

    if (rc != 0)
        return rc;
    if (batch.failed_from != 0)
        good = place_before(lane, end, batch.failed_from);
    if (good == lane->first) {
        rc = pl_runner_rollback(runner, 0, why);
    } else if (good < end && runner->buffer.count > 0) {
        /* The writes may belong to any of the records. So those before the failed one run again without it. */
        pl_runner_end(runner);
        pl_lane_shorten(lane, good);
        return 0;
    } else if (may_leave_commit(run)) {
        rc = leave_commit(run, at, why);
    } else {
        rc = finish_records(run->context, run->source, at, good, run->autocommit, why);
    }
    *named = rc == 0 && good < end;
    return *named ? pl_reason_set(why, PL_EREJECTED, "the function named the record as failed") : rc;
}

static bool is_spread(const struct pl_trigger_context *context)
{
    return context->runner.executor->is_spread(context->runner.executor);
}

/* The run after a reservation (engine/execute/commit.h) wins however large it is, and smaller ones would only cost more commits. */
static bool may_win_next_run(const struct pl_trigger_run *run, int rc)
{
    return rc == PL_ECONFLICT && run->conflicts <= SAME_WINDOW_CONFLICTS_MAX && is_spread(run->context);
}

/* The first run of a window of `size` records has ended with `rc`. True: it has had a conflict, and may run again now. */
static bool end_window(struct pl_trigger_run *run, struct pl_trigger_lane *at, uint32_t size, int rc,
                       bool named, struct pl_reason *why)
{
    bool did_not_fit;

    run->commit = NULL;
    while (size == 1 && pl_trigger_run_again(run, rc, why))
        rc = try_window(run, at, &named, why);
    did_not_fit = size > 1 && pl_trigger_run_did_not_fit(run, rc);
    if (did_not_fit)
        at->window_max = may_win_next_run(run, rc) ? at->window_max : size / 2;
    else if (rc != 0 && run->autocommit)
        fail_in_autocommit(run, rc, why);
    else if (rc != 0)
        fail(run->context, run->source, at, rc, named, why);
    else if (at->window_max == size)
        at->window_max *= 2;
    if (rc == PL_ETHROUGHPUT && size > 1)
        at->window_max = size / 2; /* its own reads may use up all the throughput that a pause gathers */
    at->conflicts = rc == PL_ECONFLICT ? run->conflicts : 0;
    at->history = run->history;
    return did_not_fit && rc == PL_ECONFLICT;
}

/* While lanes keep up, waiting for each commit gives larger batches, and so fewer commits. */
static bool is_behind(const struct pl_trigger_context *context, const struct pl_trigger_lane *at)
{
    return wall_ms(context) - at->lane.records[at->lane.first].record.at_ms >= BEHIND_MS;
}

/* Returns the same as end_window(), or false if the commit was left to the caller. */
static bool run_window(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                       struct pl_trigger_lane *at)
{
    struct pl_trigger_run run = { .context = context,
                                  .source = source,
                                  .lane = at,
                                  .partition = at->partition,
                                  .conflicts = at->conflicts,
                                  .history = at->history };
    uint32_t size = pl_lane_end(&at->lane) - at->lane.first;
    struct pl_reason why;
    bool named = false;
    int rc;

    if (at->window_max != 0 && size > at->window_max) {
        size = at->window_max;
        pl_lane_shorten(&at->lane, at->lane.first + size);
    }
    if (at->conflicts == 0 && is_spread(context) && is_behind(context, at))
        run.commit = context->commit;
    rc = try_window(&run, at, &named, &why);
    return (run.commit == NULL || !run.commit->is_ready) && end_window(&run, at, size, rc, named, &why);
}

/* With several groups a conflict leaves a reservation, which blocks other writers. So the lane keeps its worker. */
static void run_records(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                        struct pl_trigger_lane *at)
{
    while (run_window(context, source, at) && is_spread(context))
        continue;
}

/* Pass the record that has failed, and store it for a retry in the same change. If that fails, the lane retries it itself. */
static void set_aside(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                      struct pl_trigger_lane *at)
{
    struct pl_lane *lane = &at->lane;
    struct pl_dead_letter letter = { .partition = at->partition,
                                     .sequence = lane->records[lane->first].record.sequence,
                                     .attempts = lane->attempts,
                                     .failed_ms = lane->failing_since_ms != 0 ? lane->failing_since_ms
                                                                              : wall_ms(context),
                                     .error = pl_str(pl_lane_error(lane)),
                                     .record = lane->records[lane->first].value };
    uint64_t to = pl_lane_sequence(lane, lane->first + 1);
    int rc;

    pl_buf_clear(&context->effects);
    pl_trigger_put_retry(context, source, &letter);
    rc = pl_buf_status(&context->effects) != 0 ? PL_ENOMEM : move_lane(context, source, at, to, NULL);
    at->has_found_retry = true;
    if (rc == 0)
        pl_lane_done(lane, lane->first + 1, to);
    else if (rc == PL_EINUSE || rc == PL_EUNSURE)
        at->loaded = false;
}

/* The checkpoint follows every delivery, so a crash repeats only the last record, and the order is kept. */
static void deliver_record(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                           struct pl_trigger_lane *at)
{
    struct pl_reason why = { .text = "" };
    bool delivered = false;
    int rc = pl_trigger_deliver(context, source, &at->lane.records[at->lane.first].record, &delivered, &why);

    if (rc == 0)
        rc = finish_records(context, source, at, at->lane.first + 1, delivered, &why);
    if (rc != 0)
        fail(context, source, at, rc, true, &why);
    if (source->trigger.is_unordered && at->loaded && at->lane.attempts > 0 && at->lane.lost == 0)
        set_aside(context, source, at);
}

static void invoke_lambda(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                          struct pl_trigger_lane *at)
{
    struct pl_reason why = { .text = "" }, unsaved = { .text = "" };
    struct pl_trigger_invocation call;
    uint32_t first = at->lane.first;
    int rc = pl_trigger_invoke(context, source, &at->lane.records[first], pl_lane_end(&at->lane) - first,
                               &call, &why);
    int save_rc = call.done_count == 0
                      ? 0
                      : finish_records(context, source, at, first + call.done_count, call.was_sent, &unsaved);

    if (save_rc != 0)
        fail(context, source, at, save_rc, true, &unsaved);
    else if (rc != 0)
        fail(context, source, at, rc, call.blames_next, &why);
}

static void write_dead_letters(struct pl_trigger_context *context, const struct pl_trigger_source *source,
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
                                         .failed_ms = wall_ms(context),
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
        rc = move_lane(context, source, at, to, &why);
    if (rc == PL_EINUSE || rc == PL_EUNSURE) {
        at->loaded = false;
    } else if (rc != 0) {
        wait_out(context, source, at, rc, &why);
    } else {
        pl_trigger_log(context, source, PL_LOG_ERROR, "a trigger gave up: its record is a dead letter",
                       pl_lane_error(lane));
        if (source->stats != NULL)
            count(&source->stats->dead_letters, end - lane->first);
        pl_lane_done(lane, end, to);
    }
}

static void save(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                 struct pl_trigger_lane *at)
{
    struct pl_reason why = { .text = "" };
    int rc = save_position(context, source, at, &why);

    if (rc == 0)
        pl_lane_done(&at->lane, at->lane.first, at->lane.position);
    else if (at->loaded)
        wait_out(context, source, at, rc, &why);
}

int pl_trigger_save(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                    struct pl_trigger_lane *at)
{
    int rc = at->loaded ? 0 : load_again(context, source, at);

    if (rc != 0 || !pl_lane_has_unsaved(&at->lane))
        return rc;
    rc = pl_trigger_check_owner(context, at);
    return rc != 0 ? rc : save_position(context, source, at, NULL);
}

/* ---- a step ----------------------------------------------------------------------------------------- */

static enum pl_lane_step pause_reading(struct pl_trigger_context *context,
                                       const struct pl_trigger_source *source, struct pl_trigger_lane *at,
                                       int rc)
{
    wait_out(context, source, at, rc, NULL);
    return PL_LANE_WAIT;
}

static bool has_budget(const struct pl_trigger_source *source, uint64_t share)
{
    return atomic_load_explicit(&source->budget->held_bytes, memory_order_relaxed) <
           source->budget->max_bytes / share;
}

/* When less memory is held than before, the difference wraps around, and adding it subtracts. */
static void charge(const struct pl_trigger_source *source, struct pl_trigger_lane *at)
{
    size_t held = pl_lane_held_bytes(&at->lane);

    atomic_fetch_add_explicit(&source->budget->held_bytes, (uint64_t)held - at->charged_bytes,
                              memory_order_relaxed);
    at->charged_bytes = held;
}

/* Without memory for more records, a lane runs what it has. One that has none waits. */
static enum pl_lane_step go_without(struct pl_trigger_context *context, struct pl_trigger_lane *at)
{
    enum pl_lane_step step = pl_lane_next(&at->lane, at->lane.looked, now_ns(context), trusted_ms(context));

    if (step != PL_LANE_IDLE && step != PL_LANE_READ)
        return step;
    pl_lane_wait(&at->lane, now_ns(context));
    return PL_LANE_WAIT;
}

/* Read until the lane asks for another kind of step. */
static enum pl_lane_step read_on(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                                 struct pl_trigger_lane *at, uint64_t applied)
{
    enum pl_lane_step step = PL_LANE_IDLE;
    int rc;

    for (int i = 0; i < STEPS_MAX; i++) {
        step = pl_lane_next(&at->lane, applied, now_ns(context), trusted_ms(context));
        if (step != PL_LANE_READ)
            break;
        if (!has_budget(source, 1))
            return go_without(context, at);
        rc = pl_trigger_read_piece(context, source, at, applied);
        if (rc != 0)
            return pause_reading(context, source, at, rc);
        charge(source, at);
    }
    return step;
}

static enum pl_lane_step take_step(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                                   struct pl_trigger_lane *at, uint64_t applied)
{
    enum pl_lane_step step;
    int rc = at->loaded ? 0 : load_again(context, source, at);

    if (rc != 0)
        return pause_reading(context, source, at, rc);
    step = read_on(context, source, at, applied);
    if (step == PL_LANE_RUN || step == PL_LANE_DEAD_LETTER || step == PL_LANE_SAVE)
        rc = pl_trigger_check_owner(context, at);
    if (rc != 0)
        return pause_reading(context, source, at, rc);
    if (step == PL_LANE_RUN && source->trigger.is_lambda)
        invoke_lambda(context, source, at);
    else if (step == PL_LANE_RUN && source->trigger.deliver)
        deliver_record(context, source, at);
    else if (step == PL_LANE_RUN)
        run_records(context, source, at);
    else if (step == PL_LANE_DEAD_LETTER)
        write_dead_letters(context, source, at);
    else if (step == PL_LANE_SAVE)
        save(context, source, at);
    else if (step == PL_LANE_WAIT && at->lane.pauses > 0 && !has_budget(source, 2))
        pl_lane_give_back(&at->lane);
    return step;
}

static enum pl_lane_step take_retry(struct pl_trigger_context *context,
                                    const struct pl_trigger_source *source, struct pl_trigger_lane *at)
{
    struct pl_reason why = { .text = "" };
    enum pl_lane_step step = PL_LANE_RUN;
    int rc = pl_trigger_retry(context, source, at, &step, &why);

    if (rc == 0 || rc == PL_EINUSE) {
        at->lane.pauses = 0;
        return step;
    }
    wait_out(context, source, at, rc, &why);
    return PL_LANE_WAIT;
}

enum pl_lane_step pl_trigger_step(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                                  struct pl_trigger_lane *at, uint64_t applied)
{
    enum pl_lane_step step =
        at->is_for_retries ? take_retry(context, source, at) : take_step(context, source, at, applied);

    charge(source, at);
    return step;
}

void pl_trigger_finish_step(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                            struct pl_trigger_lane *at, const struct pl_trigger_commit *commit)
{
    struct pl_trigger_run run = { .context = context,
                                  .source = source,
                                  .lane = at,
                                  .partition = at->partition,
                                  .history = commit->commit.history,
                                  .has_rejoin_record = commit->has_rejoin_record };
    uint32_t end = pl_lane_end(&at->lane), size = end - at->lane.first;
    struct pl_reason why = { .text = "" };
    int rc = commit->op.reply.rc;

    if (rc == 0)
        pl_lane_done(&at->lane, end, commit->progress_update.to.sequence);
    else
        pl_reason_set(&why, rc, "%s", pl_reply_sentence(&commit->op.reply));
    context->runner.exceeds_limit = commit->commit.exceeds_limit;
    if (end_window(&run, at, size, rc, false, &why) && is_spread(context))
        run_records(context, source, at);
    charge(source, at);
}

/* ---- dead letters ----------------------------------------------------------------------------------- */

/* It has failed again: the new error replaces the old one. */
static int keep_dead_letter(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                            const struct pl_dead_letter *letter, const char *error, struct pl_reason *why)
{
    struct pl_dead_letter again = *letter;

    again.attempts++;
    again.failed_ms = wall_ms(context);
    again.error = pl_str(error);
    pl_buf_clear(&context->effects);
    pl_dead_letter_put(&context->effects, source->trigger.id, &again, &context->scratch);
    if (pl_buf_status(&context->scratch) != 0)
        return PL_ENOMEM;
    return pl_trigger_change(context, source, letter->partition, why);
}

int pl_trigger_mark(struct pl_trigger_run *run, struct pl_reason *why)
{
    int rc = run->lane != NULL
                 ? mark_checkpoint(run, why)
                 : keep_dead_letter(run->context, run->source, run->letter, PL_LANE_INTERRUPTED, why);

    run->is_marked = run->is_marked || rc == 0;
    return rc;
}

bool pl_trigger_is_partly_applied(const struct pl_dead_letter *letter)
{
    return pl_bytes_has_prefix(letter->error, pl_str(PL_LANE_PARTLY_APPLIED));
}

void pl_trigger_delete_dead_letter(struct pl_buf *effects, const struct pl_trigger_source *source,
                                   const struct pl_dead_letter *letter)
{
    pl_dead_letter_delete(effects, source->trigger.id, letter->partition, letter->sequence);
    pl_change_count(effects, letter->partition, source->trigger.id, -1, -(int64_t)letter->record.len);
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

bool pl_trigger_is_failure(int rc)
{
    return rc != 0 && rc != PL_EUNSURE && rc != PL_EINUSE && !pl_runner_is_transient(rc);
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
    pl_trigger_delete_dead_letter(&context->effects, run->source, letter);
    rc = pl_trigger_change(context, run->source, letter->partition, why);
    pl_runner_end(&context->runner);
    return rc;
}

int pl_trigger_replay(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                      const struct pl_dead_letter *letter, struct pl_reason *why)
{
    struct pl_trigger_run run = {
        .context = context, .source = source, .letter = letter, .partition = letter->partition
    };
    struct pl_lane_record record = { .value = letter->record };
    int rc = pl_dead_letter_record(letter, source->table->stream_id, &record.record);

    if (rc != 0)
        return pl_reason_set(why, rc, "%s", pl_error_sentence(rc));
    if (record.record.cascade_depth >= PL_LANE_DEPTH_MAX)
        record.record.cascade_depth = 0; /* somebody has replayed it by hand: the cascade begins again */
    do
        rc = try_replay(&run, letter, &record, why);
    while (!source->trigger.deliver && pl_trigger_run_again(&run, rc, why));
    if (rc == 0)
        return 0;
    pl_script_redact(context->script, why);
    if (pl_trigger_is_partly_applied(letter) || (run.autocommit && context->runner.has_added)) {
        struct pl_reason cause = *why;

        pl_reason_set(why, rc, PL_LANE_PARTLY_APPLIED "%s", pl_reason_text(&cause, rc));
    }
    if (pl_trigger_is_failure(rc) && !context->is_ending(context->state))
        keep_dead_letter(context, source, letter, pl_reason_text(why, rc), NULL);
    return rc;
}
