/* SPDX-License-Identifier: MIT */
#include "engine/shard/recovery/clock_steps.h"

#include "base/timed_wait.h"

#include <stdlib.h>
#include <sys/param.h>

/* The agreed time of a cluster may wander by less, though its clocks are right. */
static constexpr int MEMBER_LAG_MS = 1000;

/* ---- how long a clock was ahead ----------------------------------------------------------------------- */

static void unsettle(struct pl_clock_steps *steps, uint64_t since_ns)
{
    if (steps->settles_ns == 0)
        steps->unsettled_ns = since_ns;
    steps->settles_ns = since_ns + PL_CLOCK_SETTLE_MS * PL_MS_NS;
}

/*
 * For how long a clock that has just moved by `step_ms` was ahead, as far as the start and earlier steps show. Small steps are common,
 * so two of them belong together only if they are close.
 */
static int64_t track_error_ms(struct pl_clock_steps *steps, const struct pl_clock_tick *tick, int64_t step_ms)
{
    uint64_t now_ns = tick->now.monotonic_ns, loaded_ns = tick->history->loaded_ns;
    bool is_large = steps->rise_ms > PL_CLOCK_STEP_MS;

    if (steps->ticked_ns == 0)
        unsettle(steps, loaded_ns != 0 ? loaded_ns : now_ns);
    if (now_ns > steps->settles_ns && !tick->is_in_doubt)
        steps->settles_ns = 0;
    if (step_ms > tick->noise_ms && !tick->was_set_back) {
        steps->rose_ns = steps->ticked_ns;
        steps->rise_ms = step_ms;
        unsettle(steps, steps->ticked_ns);
    }
    if (step_ms >= -tick->noise_ms)
        return 0;
    if (steps->rise_ms != 0 && (is_large || steps->settles_ns != 0) &&
        llabs(steps->rise_ms + step_ms) <= (is_large ? PL_CLOCK_STEP_MS : 2 * tick->noise_ms)) {
        steps->rise_ms = 0;
        return (int64_t)((now_ns - steps->rose_ns) / PL_MS_NS);
    }
    return steps->settles_ns != 0 ? (int64_t)((now_ns - steps->unsettled_ns) / PL_MS_NS) : 0;
}

/* ---- jumps -------------------------------------------------------------------------------------------- */

/* A jump is not noted if there are signs that the clock was slow. Other groups may believe it sooner than this one. */
static void note_jump(struct pl_clock_steps *steps, const struct pl_clock_tick *tick)
{
    pl_clock_jump_forget(&steps->jump);
    if (steps->has_fallen || tick->has_unstored_gap || steps->undoubted_ms == 0 ||
        steps->lag.last_ms > steps->ticked_ms + MEMBER_LAG_MS)
        return;
    steps->jump = (struct pl_clock_jump){
        .before = { steps->ticked_ms, steps->ticked_ns },
        .right_until_ms = tick->is_spread ? steps->undoubted_ms - PL_CLOCK_STEP_MS : steps->ticked_ms,
        .tables = tick->is_meta ? pl_tables_ref(tick->tables) : NULL,
    };
}

/* Only a leader that has led throughout knows which times the writes got. */
static void track_jump(struct pl_clock_steps *steps, const struct pl_clock_tick *tick, int64_t step_ms)
{
    struct pl_clock_jump *jump = &steps->jump;

    if (step_ms > PL_CLOCK_STEP_MS && !tick->was_set_back)
        note_jump(steps, tick);
    if (llabs(step_ms) > PL_CLOCK_STEP_MS) {
        steps->has_fallen = step_ms < 0;
        jump->undone_ns = 0;
    }
    if (!tick->is_leader || tick->history->loaded_ns > jump->before.monotonic_ns)
        pl_clock_jump_forget(jump);
    if (jump->undone_ns == 0 && pl_clock_jump_is_undone(jump, tick->now, tick->noise_ms)) {
        jump->undone_ns = tick->now.monotonic_ns;
        steps->has_fallen = false;
    }
    if (tick->doubted_ms != 0)
        return;
    steps->undoubted_ms = tick->now.wall_ms;
    if (jump->undone_ns != 0 && steps->lag.corrected_ms > tick->now.wall_ms)
        steps->lag.ms = 0; /* the jump has corrected nothing */
}

/* ---- a slow clock ------------------------------------------------------------------------------------- */

/* A step back that is in doubt needs no spell, because writes do not follow it. */
static void report_slow_spell(const struct pl_clock_steps *steps, const struct pl_clock_tick *tick,
                              int64_t step_ms)
{
    const struct pl_history_clock *clock = tick->history;
    int64_t slack_ms = tick->is_member ? MEMBER_LAG_MS : tick->noise_ms, now_ms = tick->now.wall_ms;
    int64_t floor_ms = 0;
    struct pl_slow_spell spell = { .until_ms = MAX(clock->last_ms, now_ms) + PL_CLOCK_SETTLE_MS };
    bool is_new = steps->ticked_ns == 0 || clock->loaded_ns > steps->ticked_ns, has_history = false;
    const struct pl_table *table;

    if (tick->doubted_ms < 0 || !tick->is_leader || (is_new ? clock->last_ms - now_ms : -step_ms) <= slack_ms)
        return;
    for (uint32_t i = 0; (table = pl_tables_stored_at(tick->tables, i)) != NULL; i++) {
        has_history = has_history || table->recovery_days != 0;
        floor_ms = MAX(floor_ms, table->history.floor_ms);
    }
    /* A restore to a future time puts the history ahead of a right clock too. */
    if (!has_history ||
        (is_new && clock->last_ms <= floor_ms && floor_ms <= now_ms + PL_HISTORY_AHEAD_MS_MAX))
        return;
    spell.after_ms = (is_new ? clock->last_ms : MAX(steps->lag.last_ms, steps->ticked_ms + step_ms)) - 1;
    spell.lag_ms = is_new ? PL_LAG_MS_UNKNOWN : -step_ms;
    pl_pending_gaps_add_spell(tick->pending, spell);
}

/* True if the step has corrected a clock that was behind. */
static bool track_lag(struct pl_clock_steps *steps, const struct pl_clock_tick *tick, int64_t step_ms)
{
    struct pl_lag_watch *lag = &steps->lag;
    struct pl_history_clock *clock = tick->history;
    struct pl_clock_reading now = tick->now;
    int64_t newest_ms = clock->last_ms >= now.wall_ms ? clock->last_ms : now.wall_ms - 1;
    bool is_first = steps->ticked_ns == 0, is_behind = clock->last_ms > now.wall_ms + tick->noise_ms;
    bool was_unverified = steps->ticked_ns < lag->verified_ns;
    bool has_risen = step_ms > tick->noise_ms && !tick->was_set_back && was_unverified;
    /* The steps of a follower, such as its first comparison, say nothing about the times that its leader has given. */
    bool has_led = clock->first_ms != 0 || (tick->is_leader && clock->loaded_ns <= steps->ticked_ns);
    struct pl_slow_spell spell = pl_pending_gaps_spell(tick->pending, tick->write_ms);

    if (is_first)
        lag->since_ms = tick->inherited_since_ms == 0
                            ? newest_ms
                            : (is_behind ? clock->last_ms : tick->inherited_since_ms) - 1;
    if (spell.until_ms != 0 && spell.after_ms < lag->since_ms) /* it may have begun before the start */
        lag->since_ms = spell.after_ms;
    if (is_first || step_ms < -tick->noise_ms || tick->doubted_ms > 0 || is_behind)
        lag->verified_ns = now.monotonic_ns + PL_CLOCK_SETTLE_MS * PL_MS_NS;
    if (clock->first_ms != 0 && clock->first_ms <= lag->since_ms && now.monotonic_ns < lag->verified_ns)
        lag->since_ms = clock->first_ms - 1;
    if (has_risen && has_led) {
        lag->after_ms = lag->since_ms;
        lag->until_ms = MAX(now.wall_ms - step_ms, lag->last_ms);
        lag->risen_ms += step_ms;
        lag->ms = lag->risen_ms;
        lag->corrected_ms = now.wall_ms;
    } else if (now.wall_ms > lag->corrected_ms + PL_GAP_REPEAT_MS && !tick->has_unstored_gap) {
        lag->ms = 0;
    }
    if (now.monotonic_ns >= lag->verified_ns || (has_risen && !has_led)) {
        lag->since_ms = newest_ms;
        lag->risen_ms = clock->first_ms = 0;
    } else if (newest_ms < lag->since_ms) {
        lag->since_ms = newest_ms;
    }
    lag->last_ms = clock->last_ms;
    return has_risen && has_led;
}

/* ---- a step back -------------------------------------------------------------------------------------- */

/* The clock was ahead for `error_ms` before its step. True if more is suspect now. */
static bool track_suspect(struct pl_clock_steps *steps, const struct pl_clock_tick *tick, int64_t step_ms,
                          int64_t error_ms)
{
    const struct pl_history_clock *clock = tick->history;
    struct pl_history_gap *suspect = &steps->suspect;
    int64_t now_ms = tick->now.wall_ms;
    /* A write in this very millisecond gets a later time too. */
    int64_t after_ms = (clock->late_since_ms != 0 ? MIN(clock->late_since_ms, now_ms) : now_ms) - 1;
    /* A jump ends what was suspect, but the history may be ahead of the new time too. */
    bool is_behind =
        (clock->was_raised || step_ms > PL_CLOCK_STEP_MS) && clock->last_ms > now_ms + tick->noise_ms;
    bool is_inherited = is_behind && tick->is_member && clock->loaded_ns > steps->ticked_ns;

    if ((now_ms > suspect->before_ms + PL_GAP_REPEAT_MS && !tick->has_unstored_gap) ||
        step_ms > PL_CLOCK_STEP_MS)
        *suspect = (struct pl_history_gap){ 0 };
    if (step_ms >= -tick->noise_ms && !is_behind)
        return false;
    after_ms = MIN(after_ms, now_ms - error_ms);
    if (suspect->before_ms != 0)
        after_ms = MIN(after_ms, suspect->after_ms);
    if (clock->last_ms <= after_ms)
        return false;
    steps->is_inherited = is_inherited || (steps->is_inherited && suspect->before_ms != 0);
    *suspect = (struct pl_history_gap){ after_ms, clock->last_ms };
    return true;
}

/* ---- a tick ------------------------------------------------------------------------------------------- */

static int64_t measure_step_ms(const struct pl_clock_steps *steps, struct pl_clock_reading now)
{
    if (steps->ticked_ns == 0)
        return 0;
    return now.wall_ms - steps->ticked_ms - (int64_t)((now.monotonic_ns - steps->ticked_ns) / PL_MS_NS);
}

/* The jump and the spell need the lag as it was at the last tick, and the lag needs the new spell. */
bool pl_clock_steps_tick(struct pl_clock_steps *steps, const struct pl_clock_tick *tick)
{
    int64_t step_ms = measure_step_ms(steps, tick->now), error_ms = 0;
    bool has_news = false;

    if (!tick->believes_steps) {
        error_ms = track_error_ms(steps, tick, step_ms);
        track_jump(steps, tick, step_ms);
        report_slow_spell(steps, tick, step_ms);
        has_news = track_lag(steps, tick, step_ms);
    }
    has_news |= track_suspect(steps, tick, step_ms, error_ms);
    steps->ticked_ns = tick->now.monotonic_ns;
    steps->ticked_ms = tick->now.wall_ms;
    tick->history->was_raised = false;
    tick->history->late_since_ms = 0;
    return has_news;
}
