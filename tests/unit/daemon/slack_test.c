/* SPDX-License-Identifier: MIT */
#include "daemon/peers/slack.h"

#include "test.h"

enum { INTERVAL_MS = 50 };

static struct pl_slack slack;
static uint64_t now_ms;

static void begin(void)
{
    slack = (struct pl_slack){ 0 };
    now_ms = 1000000;
}

/* Each tick is so late. Returns the largest slack. */
static uint32_t run_for(uint64_t ms, uint64_t delay_ms)
{
    uint32_t largest_ms = 0;

    for (uint64_t end_ms = now_ms + ms; now_ms < end_ms;) {
        now_ms += INTERVAL_MS + delay_ms;
        pl_slack_tick(&slack, INTERVAL_MS, now_ms);
        largest_ms = slack.ms > largest_ms ? slack.ms : largest_ms;
    }
    return largest_ms;
}

static void small_delays_and_single_pauses_give_no_slack(void)
{
    begin();
    CHECK(run_for(20000, 20) == 0);
    CHECK(run_for(1, 3600000) == 0);
    for (int i = 0; i < 20; i++)
        CHECK(run_for(3000, 0) == 0 && run_for(1, 700) == 0);
}

static void a_starved_node_has_slack_until_it_has_recovered(void)
{
    begin();
    CHECK(run_for(6000, 100) == 600);
    CHECK(run_for(20000, 100) == 600);
    run_for(6000, 0);
    CHECK(slack.ms == 0);
}

static void the_slack_has_a_limit(void)
{
    begin();
    CHECK(run_for(UINT64_C(1) << 44, UINT64_C(1) << 40) == PL_SLACK_MS_MAX);
}

int main(void)
{
    RUN(small_delays_and_single_pauses_give_no_slack);
    RUN(a_starved_node_has_slack_until_it_has_recovered);
    RUN(the_slack_has_a_limit);
    return test_summary();
}
