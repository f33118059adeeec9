/* SPDX-License-Identifier: MIT */
#include "node/stream/trigger_internal.h"

#include "base/crash.h"

enum { STEPS_MAX = 8 };

/*
 * One step of a lane, as pl_lane_next() asks for it (take_step()):
 *
 *     PL_LANE_READ          records are copied from the stream (trigger_read.c); then the lane is asked again
 *     PL_LANE_RUN           the records go to the function (trigger_window.c, trigger_deliver.c, trigger_lambda.c)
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

static void save(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                 struct pl_trigger_lane *at)
{
    struct pl_reason why = { .text = "" };
    int rc = pl_trigger_save_position(context, source, at, &why);

    if (rc == 0)
        pl_lane_done(&at->lane, at->lane.first, at->lane.position);
    else if (at->loaded)
        pl_trigger_pause(context, source, at, rc, &why);
}

static enum pl_lane_step pause_reading(struct pl_trigger_context *context,
                                       const struct pl_trigger_source *source, struct pl_trigger_lane *at,
                                       int rc)
{
    pl_trigger_pause(context, source, at, rc, NULL);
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
    enum pl_lane_step step =
        pl_lane_next(&at->lane, at->lane.looked, pl_trigger_now_ns(context), pl_trigger_trusted_ms(context));

    if (step != PL_LANE_IDLE && step != PL_LANE_READ)
        return step;
    pl_lane_wait(&at->lane, pl_trigger_now_ns(context));
    return PL_LANE_WAIT;
}

/* Read until the lane asks for another kind of step. */
static enum pl_lane_step read_on(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                                 struct pl_trigger_lane *at, uint64_t applied)
{
    enum pl_lane_step step = PL_LANE_IDLE;
    int rc;

    for (int i = 0; i < STEPS_MAX; i++) {
        step = pl_lane_next(&at->lane, applied, pl_trigger_now_ns(context), pl_trigger_trusted_ms(context));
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
    int rc = at->loaded ? 0 : pl_trigger_load_again(context, source, at);

    if (rc != 0)
        return pause_reading(context, source, at, rc);
    step = read_on(context, source, at, applied);
    if (step == PL_LANE_RUN || step == PL_LANE_DEAD_LETTER || step == PL_LANE_SAVE)
        rc = pl_trigger_check_owner(context, at);
    if (rc != 0)
        return pause_reading(context, source, at, rc);
    if (step == PL_LANE_RUN && source->trigger.is_lambda)
        pl_trigger_step_lambda(context, source, at);
    else if (step == PL_LANE_RUN && source->trigger.deliver)
        pl_trigger_step_deliver(context, source, at);
    else if (step == PL_LANE_RUN)
        pl_trigger_step_run(context, source, at);
    else if (step == PL_LANE_DEAD_LETTER)
        pl_trigger_step_dead_letters(context, source, at);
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
    pl_trigger_pause(context, source, at, rc, &why);
    return PL_LANE_WAIT;
}

enum pl_lane_step pl_trigger_step(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                                  struct pl_trigger_lane *at, uint64_t applied)
{
    struct pl_crash_context running = { "trigger", source->table->name, source->trigger.name };
    const struct pl_crash_context *outer = pl_crash_set_context(&running);
    enum pl_lane_step step =
        at->is_for_retries ? take_retry(context, source, at) : take_step(context, source, at, applied);

    pl_crash_set_context(outer);
    charge(source, at);
    return step;
}

void pl_trigger_finish_step(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                            struct pl_trigger_lane *at, const struct pl_trigger_commit *commit)
{
    struct pl_crash_context running = { "trigger", source->table->name, source->trigger.name };
    const struct pl_crash_context *outer = pl_crash_set_context(&running);

    pl_trigger_finish_window(context, source, at, commit);
    pl_crash_set_context(outer);
    charge(source, at);
}
