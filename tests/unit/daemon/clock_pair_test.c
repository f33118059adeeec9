/* SPDX-License-Identifier: MIT */
/* The clocks of a cluster of two, which have no median. */
#include "daemon/membership/clocks.h"

#include "test.h"

#define NOON_MS INT64_C(1767268800000)

static int64_t passed_ms, ahead_ms;
static struct pl_clocks clocks;
static struct pl_roster roster;

static uint64_t monotonic_ns(void *state)
{
    (void)state;
    return (uint64_t)passed_ms * 1000000;
}

static int64_t wall_ms(void *state)
{
    (void)state;
    return NOON_MS + passed_ms + ahead_ms;
}

static void boot(void)
{
    struct pl_members members = { .voters = { 1 }, .voter_count = 1, .learners = { 2 }, .learner_count = 1 };

    passed_ms = ahead_ms = 0;
    roster = (struct pl_roster){ .each[0] = { .node = 1, .connected = true }, .count = 1 };
    pl_roster_set_standing(&roster, &(struct pl_node_standing){ .members = members, .whole = true });
    pl_clocks_init(&clocks, (struct pl_clock){ monotonic_ns, wall_ms });
}

/* The error of the engine's clock, a minute later. */
static int64_t error_after_hearing_ms(int64_t other_ahead_ms)
{
    struct pl_clock clock = pl_clocks_corrected(&clocks);

    passed_ms += 60000;
    pl_clocks_note(&clocks, pl_roster_find_or_add(&roster, 2), NOON_MS + passed_ms + other_ahead_ms);
    CHECK(pl_clocks_compare(&clocks, &roster) == PL_CLOCK_RIGHT);
    return pl_clock_wall_ms(&clock) - NOON_MS - passed_ms;
}

static void a_small_step_is_followed_only_when_both_have_made_it(void)
{
    for (int64_t step_ms = -3000; step_ms <= 3000; step_ms += 6000) {
        boot();
        CHECK(error_after_hearing_ms(-1) == 0);
        CHECK(error_after_hearing_ms(step_ms) == 0);
        CHECK(error_after_hearing_ms(-1) == 0);
        ahead_ms = step_ms;
        CHECK(error_after_hearing_ms(-1) == 0);
        CHECK(error_after_hearing_ms(step_ms) == step_ms);
    }
}

int main(void)
{
    RUN(a_small_step_is_followed_only_when_both_have_made_it);
    return test_summary();
}
