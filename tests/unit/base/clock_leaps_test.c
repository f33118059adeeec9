/* SPDX-License-Identifier: MIT */
#include "base/clock_leaps.h"

#include "test.h"

#define HOUR_MS INT64_C(3600000)
#define DAY_MS  (24 * HOUR_MS)

/* The stamps of the day's first hour are nine hours too early. */
static void add_night(struct pl_clock_leaps *leaps, int64_t day)
{
    pl_clock_leaps_add(leaps, (struct pl_clock_leap){ day * DAY_MS, day * DAY_MS + HOUR_MS, 9 * HOUR_MS },
                       (day + 1) * DAY_MS);
}

static void only_the_stamps_of_a_leap_are_younger_and_only_once_its_time_has_come(void)
{
    struct pl_clock_leaps leaps = { 0 };

    add_night(&leaps, 1);
    CHECK(pl_clock_leaps_age_ms(&leaps, DAY_MS, 2 * DAY_MS) == 15 * HOUR_MS);
    CHECK(pl_clock_leaps_age_ms(&leaps, DAY_MS - 1, 2 * DAY_MS) == DAY_MS + 1);
    CHECK(pl_clock_leaps_age_ms(&leaps, DAY_MS + 2 * HOUR_MS, 2 * DAY_MS) == 22 * HOUR_MS);
    CHECK(pl_clock_leaps_age_ms(&leaps, DAY_MS, DAY_MS + HOUR_MS) == HOUR_MS);
}

static void reports_of_one_step_become_one_leap(void)
{
    struct pl_clock_leaps leaps = { 0 };

    add_night(&leaps, 0);
    pl_clock_leaps_add(&leaps, (struct pl_clock_leap){ 5, 2 * HOUR_MS, 9 * HOUR_MS - 5 }, DAY_MS);
    CHECK(leaps.count == 1 && pl_clock_leaps_age_ms(&leaps, 2 * HOUR_MS, DAY_MS) == 13 * HOUR_MS);
    pl_clock_leaps_add(&leaps, (struct pl_clock_leap){ 0, HOUR_MS, 365 * DAY_MS }, DAY_MS);
    CHECK(leaps.count == 2 && pl_clock_leaps_age_ms(&leaps, 0, DAY_MS) == 15 * HOUR_MS);
}

static void the_oldest_leaps_are_forgotten(void)
{
    struct pl_clock_leaps leaps = { 0 };

    for (int day = 0; day <= PL_CLOCK_LEAPS_MAX; day++)
        add_night(&leaps, day);
    CHECK(pl_clock_leaps_age_ms(&leaps, 0, DAY_MS) == DAY_MS);
    for (int day = 1; day <= PL_CLOCK_LEAPS_MAX; day++)
        CHECK(pl_clock_leaps_age_ms(&leaps, day * DAY_MS, (day + 1) * DAY_MS) == 15 * HOUR_MS);
    pl_clock_leaps_prune(&leaps, (PL_CLOCK_LEAPS_MAX + 35) * DAY_MS);
    CHECK(leaps.count == 1 && leaps.each[0].first_ms == PL_CLOCK_LEAPS_MAX * DAY_MS);
}

static void the_encoding_is_fixed_and_bad_bytes_are_skipped(void)
{
    static const uint8_t stored[48] = { [0] = 1, [8] = 2, [16] = 3 };
    struct pl_clock_leaps leaps = pl_clock_leaps_decode(pl_bytes(stored, sizeof stored));
    uint8_t bytes[2 * PL_CLOCK_LEAPS_BYTES_MAX];

    CHECK(leaps.count == 1 && leaps.each[0].first_ms == 1 && leaps.each[0].size_ms == 3);
    CHECK(pl_clock_leaps_encode(&leaps, bytes) == 24 && memcmp(bytes, stored, 24) == 0);
    CHECK(pl_clock_leaps_decode(pl_bytes(stored, 23)).count == 0);
    memset(bytes, 0x7f, sizeof bytes);
    CHECK(pl_clock_leaps_decode(pl_bytes(bytes, sizeof bytes)).count == 0);
    memset(bytes, 1, sizeof bytes);
    CHECK(pl_clock_leaps_decode(pl_bytes(bytes, sizeof bytes)).count == PL_CLOCK_LEAPS_MAX);
}

int main(void)
{
    RUN(only_the_stamps_of_a_leap_are_younger_and_only_once_its_time_has_come);
    RUN(reports_of_one_step_become_one_leap);
    RUN(the_oldest_leaps_are_forgotten);
    RUN(the_encoding_is_fixed_and_bad_bytes_are_skipped);
    return test_summary();
}
