/* SPDX-License-Identifier: MIT */
#include "engine/archive/lag.h"
#include "test.h"

#define DAY_MS INT64_C(86400000)
#define NOW_MS (20000 * DAY_MS)

static uint64_t after(struct pl_archive_lag *lag, struct pl_archive_lag_reading *now, int64_t ms)
{
    now->monotonic_ms += ms;
    now->wall_ms += ms;
    return pl_archive_lag_update(lag, now);
}

static void the_lag_grows_although_the_clock_is_set_back(void)
{
    struct pl_archive_lag_reading now = { 1, NOW_MS, NOW_MS, NOW_MS - 300, NOW_MS };
    struct pl_archive_lag lag = { 0 };

    CHECK(after(&lag, &now, 0) == 300);
    now.wall_ms -= DAY_MS;
    CHECK(after(&lag, &now, 5000) == 5300);
}

static void the_lag_outlasts_a_restart_and_a_clock_that_catches_up_with_the_stamps(void)
{
    struct pl_archive_lag_reading now = { 1, NOW_MS, NOW_MS + DAY_MS, NOW_MS + DAY_MS, NOW_MS - 7000 };
    struct pl_archive_lag lag = { 0 };

    CHECK(after(&lag, &now, 0) == 7000);
    CHECK(after(&lag, &now, DAY_MS) == DAY_MS + 7000);
}

static void a_start_with_the_clock_set_back_does_not_hide_the_lag(void)
{
    struct pl_archive_lag_reading now = { 1, NOW_MS, NOW_MS + DAY_MS, NOW_MS + DAY_MS, NOW_MS + DAY_MS };
    struct pl_archive_lag lag = { 0 };

    CHECK(after(&lag, &now, 0) == NOW_MS);
    CHECK(after(&lag, &now, 5000) == NOW_MS + 5000);
    now.through_ms = ++now.stamp_ms;
    now.heard_ms = now.wall_ms;
    CHECK(after(&lag, &now, 200) == 200);
}

/* Only the wall clock can tell how long the server was down. */
static void a_smaller_step_back_before_a_start_hides_only_its_own_length(void)
{
    enum { AGE_MS = 60000, STEP_MS = 20000 };
    struct pl_archive_lag_reading now = { 1, NOW_MS + AGE_MS - STEP_MS, NOW_MS, NOW_MS, NOW_MS };
    struct pl_archive_lag lag = { 0 };

    CHECK(after(&lag, &now, 0) == AGE_MS - STEP_MS);
    CHECK(after(&lag, &now, 5000) == AGE_MS - STEP_MS + 5000);
    now.wall_ms += STEP_MS;
    CHECK(after(&lag, &now, 0) == AGE_MS + 5000);
}

static void a_backlog_shows_while_the_stamps_are_ahead(void)
{
    struct pl_archive_lag_reading now = { 1, NOW_MS, NOW_MS + DAY_MS, NOW_MS + DAY_MS, NOW_MS };
    struct pl_archive_lag lag = { 0 };

    (void)after(&lag, &now, 0);
    for (uint64_t s = 1; s <= 110; s++) {
        uint64_t lag_ms;

        now.stamp_ms += 2;
        now.through_ms = s <= 100 ? now.through_ms + 1 : now.stamp_ms;
        now.heard_ms += 1000;
        lag_ms = after(&lag, &now, 1000);
        CHECK(s > 100 || lag_ms >= s * 500);
        CHECK(s < 102 || lag_ms <= 1000);
    }
}

static void it_keeps_growing_after_a_lost_base_while_the_stamps_are_ahead(void)
{
    struct pl_archive_lag_reading now = { 1, NOW_MS, NOW_MS + DAY_MS, NOW_MS + DAY_MS, NOW_MS };
    struct pl_archive_lag lag = { 0 };

    (void)after(&lag, &now, 0);
    now.through_ms = 1;
    CHECK(after(&lag, &now, 0) == NOW_MS + DAY_MS - 1);
    CHECK(after(&lag, &now, 500) == NOW_MS + DAY_MS + 499);
    now.through_ms = now.stamp_ms;
    CHECK(after(&lag, &now, 0) <= 500);
}

int main(void)
{
    RUN(the_lag_grows_although_the_clock_is_set_back);
    RUN(the_lag_outlasts_a_restart_and_a_clock_that_catches_up_with_the_stamps);
    RUN(a_start_with_the_clock_set_back_does_not_hide_the_lag);
    RUN(a_smaller_step_back_before_a_start_hides_only_its_own_length);
    RUN(a_backlog_shows_while_the_stamps_are_ahead);
    RUN(it_keeps_growing_after_a_lost_base_while_the_stamps_are_ahead);
    return test_summary();
}
