/* SPDX-License-Identifier: MIT */
#include "node/stream/failure_streak.h"

#include "test.h"

#define S(seconds) ((uint64_t)(seconds) * 1000000000)

static void a_streak_lasts_from_its_first_failure_until_a_success(void)
{
    struct pl_failure_streak streak = { 0 };

    CHECK(pl_failure_streak_ms(&streak, true, S(5)) == 0);
    pl_failure_streak_add(&streak, S(10));
    pl_failure_streak_add(&streak, S(70));
    CHECK(pl_failure_streak_ms(&streak, true, S(500)) == 490000);
    pl_failure_streak_end(&streak);
    CHECK(pl_failure_streak_ms(&streak, true, S(500)) == 0);
    pl_failure_streak_add(&streak, S(510));
    CHECK(pl_failure_streak_ms(&streak, true, S(509)) == 0);
    CHECK(pl_failure_streak_ms(&streak, true, S(511)) == 1000);
}

static void old_failures_say_nothing_about_a_quiet_trigger(void)
{
    struct pl_failure_streak streak = { 0 };

    pl_failure_streak_add(&streak, S(10));
    CHECK(pl_failure_streak_ms(&streak, false, S(69)) == 59000);
    CHECK(pl_failure_streak_ms(&streak, false, S(70)) == 0);
    pl_failure_streak_add(&streak, S(90000));
    CHECK(pl_failure_streak_ms(&streak, false, S(90001)) == 1000);
}

int main(void)
{
    RUN(a_streak_lasts_from_its_first_failure_until_a_success);
    RUN(old_failures_say_nothing_about_a_quiet_trigger);
    return test_summary();
}
