/* SPDX-License-Identifier: MIT */
#include "engine/shard/recovery/clock_steps.h"

#include "base/timed_wait.h"
#include "test.h"

#include <inttypes.h>
#include <sys/param.h>

/* The scenarios follow "Gaps" in docs/internals/clocks.md. Their times are milliseconds since the server's start. */
enum { SECOND = 1000, MINUTE = 60 * SECOND, HOUR = 60 * MINUTE, HELD = 6 * MINUTE, NOISE_MS = 5 };
static constexpr int64_t START_MS = 1'800'000'000'000;

/* The clock steps just before the tick at `at_ms`, which is a true time. A write follows that tick. */
struct event {
    int64_t at_ms, step_ms;
    bool writes;
};

static const struct scenario {
    const char *name;
    struct event events[4];
    struct pl_history_gap suspect; /* by the clock's own times */
    int64_t lag_ms;
    bool is_follower, believes_steps, has_undone_jump, has_slow_spell;
} scenarios[] = {
    { "a steady clock", { { SECOND, .writes = true }, { HELD, .writes = true }, { HOUR } } },
    { "a step back within the noise", { { HELD, .writes = true }, { HELD + 1, -NOISE_MS } } },
    { "a step back that reaches no write",
      { { SECOND, .writes = true }, { HELD }, { HELD + SECOND, -2 * SECOND } },
      .has_slow_spell = true },
    { "a step back of a clock that has held",
      { { HELD, .writes = true }, { HELD + SECOND, -3 * SECOND } },
      .suspect = { HELD - 2 * SECOND - 1, HELD },
      .has_slow_spell = true },
    { "a step back soon after the start, since which the clock was ahead",
      { { MINUTE, .writes = true }, { MINUTE + SECOND, -3 * SECOND } },
      .suspect = { -3 * SECOND, MINUTE },
      .has_slow_spell = true },
    { "a second step back, which lengthens the gap",
      { { HELD, .writes = true }, { HELD + SECOND, -3 * SECOND }, { HELD + 2 * SECOND, -4 * SECOND } },
      .suspect = { HELD - 5 * SECOND - 1, HELD },
      .has_slow_spell = true },
    { "a gap that the clock has long passed",
      { { HELD, .writes = true }, { HELD + SECOND, -3 * SECOND }, { HOUR } } },
    { "a jump that is undone much later",
      { { HELD }, { HELD + SECOND, HOUR, .writes = true }, { 3 * HELD }, { 3 * HELD + SECOND, -HOUR } },
      .suspect = { HELD, HELD + SECOND + HOUR },
      .has_undone_jump = true,
      .has_slow_spell = true },
    { "a slow clock that is corrected soon after the start",
      { { SECOND, .writes = true }, { MINUTE, 3 * SECOND } },
      .lag_ms = 3 * SECOND },
    { "a slow clock that is corrected in two steps",
      { { SECOND, .writes = true }, { MINUTE, 3 * SECOND }, { 2 * MINUTE, SECOND } },
      .lag_ms = 4 * SECOND },
    { "a step forward of a clock that has held, as after a pause of the machine",
      { { SECOND, .writes = true }, { HELD }, { HELD + SECOND, MINUTE } } },
    { "a step forward of a follower", { { MINUTE, 3 * SECOND } }, .is_follower = true },
    { "a step forward that is believed at once",
      { { SECOND, .writes = true }, { MINUTE, 3 * SECOND } },
      .believes_steps = true },
};

struct run {
    struct pl_clock_steps steps;
    struct pl_history_clock history;
    struct pl_pending_gaps pending;
    int64_t error_ms, wall_ms;
};

static void play(struct run *run, const struct scenario *scenario, struct event event)
{
    struct pl_table table = { .recovery_days = 1 }, *list = &table;
    struct pl_tables tables = { .tables = &list, .count = 1 };

    run->error_ms += event.step_ms;
    run->wall_ms = START_MS + event.at_ms + run->error_ms;
    (void)pl_clock_steps_tick(
        &run->steps,
        &(struct pl_clock_tick){
            .now = { .wall_ms = run->wall_ms, .monotonic_ns = (uint64_t)(HOUR + event.at_ms) * PL_MS_NS },
            .write_ms = run->wall_ms,
            .noise_ms = NOISE_MS,
            .believes_steps = scenario->believes_steps,
            .is_leader = !scenario->is_follower,
            .tables = &tables,
            .history = &run->history,
            .pending = &run->pending });
    if (!event.writes)
        return;
    run->history.last_ms = MAX(run->history.last_ms, run->wall_ms);
    if (run->history.first_ms == 0)
        run->history.first_ms = run->history.last_ms;
}

static int64_t since_start(int64_t wall_ms)
{
    return wall_ms == 0 ? 0 : wall_ms - START_MS;
}

static void check(const struct scenario *scenario)
{
    struct run run = { 0 };
    struct pl_history_gap suspect;
    bool has_slow_spell;

    pl_pending_gaps_init(&run.pending);
    play(&run, scenario, (struct event){ 0 });
    for (const struct event *event = scenario->events; event < scenario->events + 4 && event->at_ms != 0;
         event++)
        play(&run, scenario, *event);
    has_slow_spell = pl_pending_gaps_spell(&run.pending, run.wall_ms).until_ms != 0;
    pl_pending_gaps_deinit(&run.pending);

    suspect = (struct pl_history_gap){ since_start(run.steps.suspect.after_ms),
                                       since_start(run.steps.suspect.before_ms) };
    CHECK_MSG(suspect.after_ms == scenario->suspect.after_ms &&
                  suspect.before_ms == scenario->suspect.before_ms,
              "%s: from %" PRId64 " to %" PRId64, scenario->name, suspect.after_ms, suspect.before_ms);
    CHECK_MSG(run.steps.lag.ms == scenario->lag_ms, "%s: %" PRId64, scenario->name, run.steps.lag.ms);
    CHECK_MSG((run.steps.jump.undone_ns != 0) == scenario->has_undone_jump, "%s", scenario->name);
    CHECK_MSG(has_slow_spell == scenario->has_slow_spell, "%s", scenario->name);
}

static void each_scenario_leaves_the_times_that_the_rules_name(void)
{
    for (size_t i = 0; i < sizeof scenarios / sizeof scenarios[0]; i++)
        check(&scenarios[i]);
}

int main(void)
{
    RUN(each_scenario_leaves_the_times_that_the_rules_name);
    return test_summary();
}
