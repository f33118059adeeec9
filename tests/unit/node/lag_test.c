/* SPDX-License-Identifier: MIT */
#include "node/replica/lag.h"

#include "test.h"

static void who_has_applied_everything_is_not_behind(void)
{
    struct pl_lag lag = { 0 };

    pl_lag_note(&lag, 7, 7, 1000);
    CHECK(pl_lag_ms(&lag, 5000) == 0);
    pl_lag_note(&lag, 8, 7, 5000);
    pl_lag_note(&lag, 8, 8, 5004);
    CHECK(pl_lag_ms(&lag, 9000) == 0);
}

static void the_oldest_entry_that_waits_counts(void)
{
    struct pl_lag lag = { 0 };

    pl_lag_note(&lag, 8, 7, 1000);
    pl_lag_note(&lag, 9, 7, 1010);
    pl_lag_note(&lag, 20, 7, 1010);
    CHECK(pl_lag_ms(&lag, 1030) == 30);
    pl_lag_note(&lag, 20, 8, 1030);
    CHECK(pl_lag_ms(&lag, 1030) == 20);
    pl_lag_note(&lag, 20, 19, 1040);
    CHECK(pl_lag_ms(&lag, 1040) == 30);
}

static void entries_that_the_log_has_lost_do_not_wait(void)
{
    struct pl_lag lag = { 0 };

    pl_lag_note(&lag, 8, 7, 1000);
    pl_lag_note(&lag, 12, 7, 1500);
    pl_lag_note(&lag, 7, 7, 1600);
    CHECK(pl_lag_ms(&lag, 1600) == 0);
    pl_lag_note(&lag, 8, 7, 1700);
    CHECK(pl_lag_ms(&lag, 1710) == 10);
}

/* However many entries come, and however late they are applied. */
static void a_long_lag_is_told_too(void)
{
    struct pl_lag lag = { 0 };

    for (uint64_t entry = 1; entry <= 100000; entry++)
        pl_lag_note(&lag, entry, 0, entry);
    CHECK(lag.count <= PL_LAG_SAMPLES_MAX);
    CHECK(pl_lag_ms(&lag, 100000) == 99999);
    for (uint64_t applied = 1000; applied < 100000; applied += 1000) {
        pl_lag_note(&lag, 100000, applied, 100000);
        CHECK(pl_lag_ms(&lag, 100000) >= 100000 - applied - 1);
        CHECK(pl_lag_ms(&lag, 100000) <= 99999);
    }
    pl_lag_note(&lag, 100000, 100000, 100000);
    CHECK(pl_lag_ms(&lag, 100000) == 0);
}

int main(void)
{
    RUN(who_has_applied_everything_is_not_behind);
    RUN(the_oldest_entry_that_waits_counts);
    RUN(entries_that_the_log_has_lost_do_not_wait);
    RUN(a_long_lag_is_told_too);
    return test_summary();
}
