/* SPDX-License-Identifier: MIT */
#include "node/procedure/profile.h"
#include "node/worker/worker.h"
#include "test.h"

enum { CALLS = 10000 };

/* How many calls are tried directly, if one in `gain_period` gains, and each direct run ends in `outcome`. */
static int count_direct(struct pl_profile *profile, int gain_period, enum pl_run_event outcome)
{
    int count = 0;

    for (int i = 1; i <= CALLS; i++) {
        if (pl_profile_take_credit(profile) && pl_profile_may_fit(profile, false)) {
            pl_profile_note(profile, outcome);
            count++;
        }
        if (i % gain_period == 0)
            pl_profile_note(profile, PL_RUN_GAINS);
    }
    return count;
}

static void calls_follow_the_contention(void)
{
    struct pl_profile profile = { 0 };

    CHECK(count_direct(&profile, 500, PL_RUN_FITS) < CALLS / 20);
    CHECK(count_direct(&profile, 10, PL_RUN_FITS) > CALLS - 20);
    CHECK(count_direct(&profile, CALLS + 1, PL_RUN_FITS) < CALLS / 8);
    CHECK(!pl_profile_take_credit(&profile));
}

static void a_procedure_that_does_not_fit_is_seldom_tried_until_it_does(void)
{
    struct pl_profile profile = { 0 };

    CHECK(count_direct(&profile, 1, PL_RUN_IS_LONG) < CALLS / 200);
    CHECK(count_direct(&profile, 1, PL_RUN_NEEDS_WORKER) < CALLS / 10);
    CHECK(count_direct(&profile, 1, PL_RUN_FITS) > CALLS * 9 / 10);
}

static void one_long_call_does_not_send_the_others_to_workers(void)
{
    struct pl_profile profile = { 0 };

    pl_profile_note(&profile, PL_RUN_IS_LONG);
    CHECK(pl_profile_may_fit(&profile, false));
}

static void the_number_of_workers_follows_the_cores(void)
{
    CHECK(pl_workers_default_count(1) == 2);
    CHECK(pl_workers_default_count(6) == 6);
    CHECK(pl_workers_default_count(128) == 16);
}

int main(void)
{
    RUN(calls_follow_the_contention);
    RUN(a_procedure_that_does_not_fit_is_seldom_tried_until_it_does);
    RUN(one_long_call_does_not_send_the_others_to_workers);
    RUN(the_number_of_workers_follows_the_cores);
    return test_summary();
}
