/* SPDX-License-Identifier: MIT */
#include "node/stream/trigger_internal.h"

/*
 * The step of a `run` trigger. The function gets a window of the lane's records (trigger_run.c), and its writes are
 * committed together with the checkpoint behind them.
 *
 * A window that conflicts or is too large for one transaction is halved. A single record that is too large fails
 * like any other. One that keeps conflicting, or that needs `perilune upgrade`, waits without using up a retry.
 */

enum { SAME_WINDOW_CONFLICTS_MAX = 4 };
enum { BEHIND_MS = 30 }; /* the age of its next record from which a lane does not wait for its commit */

/* The place behind the last record before `sequence`. */
static uint32_t place_before(const struct pl_lane *lane, uint32_t end, uint64_t sequence)
{
    uint32_t i = lane->first;

    while (i < end && lane->records[i].record.sequence < sequence)
        i++;
    return i;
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

    left->progress_update =
        pl_trigger_lane_update(run->source, at, pl_lane_sequence(&at->lane, pl_lane_end(&at->lane)));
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
    } else if (may_leave_commit(run) && !at->may_have_fresh_letters) {
        rc = leave_commit(run, at, why);
    } else {
        rc = pl_trigger_finish_records(run->context, run->source, at, good, false, why);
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
    while (size == 1 && pl_trigger_run_again(run, rc))
        rc = try_window(run, at, &named, why);
    did_not_fit = size > 1 && pl_trigger_run_did_not_fit(run, rc);
    if (did_not_fit)
        at->window_max = may_win_next_run(run, rc) ? at->window_max : size / 2;
    else if (rc != 0)
        pl_trigger_fail(run->context, run->source, at, rc, named, why);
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
    return pl_trigger_wall_ms(context) - at->lane.records[at->lane.first].record.at_ms >= BEHIND_MS;
}

/* Returns the same as end_window(), or false if the commit was left to the caller. */
static bool run_window(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                       struct pl_trigger_lane *at)
{
    struct pl_trigger_run run = { .context = context,
                                  .source = source,
                                  .partition = at->partition,
                                  .conflicts = at->conflicts,
                                  .history = at->history };
    int rc = at->may_have_marks ? pl_trigger_stop_at_marks(context, source, at) : 0;
    uint32_t size = pl_lane_end(&at->lane) - at->lane.first;
    struct pl_reason why;
    bool named = false;

    if (rc != 0) {
        pl_trigger_pause(context, source, at, rc, NULL);
        return false;
    }
    if (at->lane.partly_applied == at->lane.records[at->lane.first].record.sequence)
        return false; /* the next step makes it a dead letter */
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
void pl_trigger_step_run(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                         struct pl_trigger_lane *at)
{
    while (run_window(context, source, at) && is_spread(context))
        continue;
}

void pl_trigger_finish_window(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                              struct pl_trigger_lane *at, const struct pl_trigger_commit *commit)
{
    struct pl_trigger_run run = {
        .context = context, .source = source, .partition = at->partition, .history = commit->commit.history
    };
    uint32_t end = pl_lane_end(&at->lane), size = end - at->lane.first;
    struct pl_reason why = { .text = "" };
    int rc = commit->op.reply.rc;

    if (rc == 0)
        pl_lane_done(&at->lane, end, commit->progress_update.to.sequence);
    else
        pl_reason_set(&why, rc, "%s", pl_reply_sentence(&commit->op.reply));
    context->runner.exceeds_limit = commit->commit.exceeds_limit;
    if (end_window(&run, at, size, rc, false, &why) && is_spread(context))
        pl_trigger_step_run(context, source, at);
}
