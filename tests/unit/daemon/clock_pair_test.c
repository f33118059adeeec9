/* SPDX-License-Identifier: MIT */
/* The clocks of a cluster of two, which have no median, and clocks that are measured by round trips. */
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

/* The node's answer takes `back_ms` of the round trip. */
static void measure(uint16_t node, int64_t its_ahead_ms, int64_t trip_ms, int64_t back_ms)
{
    int64_t its_ms = NOON_MS + passed_ms - back_ms + its_ahead_ms;

    pl_clocks_note(&clocks, pl_roster_find_or_add(&roster, node), its_ms);
    pl_clocks_measure(&clocks, node, its_ms, (uint64_t)(passed_ms - trip_ms));
    pl_clocks_compare(&clocks, &roster);
}

static int64_t error_ms(void)
{
    struct pl_clock clock = pl_clocks_corrected(&clocks);

    return pl_clock_wall_ms(&clock) - NOON_MS - passed_ms;
}

static void of_two_measured_clocks_the_earlier_one_counts_unless_it_has_stepped_far(void)
{
    boot();
    passed_ms = 60000;
    measure(2, 300, 0, 0);
    CHECK(error_ms() == 0);
    measure(2, -3000, 0, 0);
    CHECK(error_ms() == 0);
    measure(2, -300, 0, 0);
    CHECK(error_ms() == -300);
}

static void measure_both(int64_t trip_ms, int64_t back_ms)
{
    passed_ms += 250;
    measure(2, 0, trip_ms, back_ms);
    measure(3, 0, trip_ms, back_ms);
}

static void boot_as_third(int64_t own_ahead_ms)
{
    struct pl_members members = { .voters = { 1, 2, 3 }, .voter_count = 3 };

    boot();
    passed_ms = 60000;
    ahead_ms = own_ahead_ms;
    pl_roster_set_standing(&roster, &(struct pl_node_standing){ .members = members, .whole = true });
    pl_clocks_init(&clocks, clocks.machine);
}

static void a_third_node_replaces_a_clock_that_is_a_little_wrong(void)
{
    for (int64_t error = -300; error <= 300; error += 40) {
        boot_as_third(error);
        measure_both(2, 1);
        CHECK(error_ms() == -1);
        ahead_ms = 0;
        measure_both(2, 1);
        ahead_ms = error;
        for (int round = 0; round < 20; round++) {
            CHECK(error_ms() == 0);
            measure_both(900, round * 45);
        }
    }
}

static void delays_do_not_move_a_right_clock(void)
{
    boot_as_third(0);
    for (int round = 0; round < 100; round++) {
        measure_both(8000, round < 50 ? 8000 : 0);
        CHECK(round == 0 || error_ms() == 0);
    }
}

static void statuses_that_wait_on_a_slow_link_do_not_make_a_clock_wrong(void)
{
    boot_as_third(0);
    measure_both(2, 1);
    passed_ms += 30000;
    for (uint16_t node = 2; node <= 3; node++) {
        pl_clocks_note(&clocks, pl_roster_find_or_add(&roster, node), NOON_MS + passed_ms - 25000);
        CHECK(pl_clocks_compare(&clocks, &roster) == PL_CLOCK_RIGHT && clocks.agreeing == 3);
    }
    measure_both(25000, 24999);
    CHECK(pl_clocks_compare(&clocks, &roster) == PL_CLOCK_RIGHT && error_ms() == 0);
    measure(2, -25000, 2, 1);
    measure(3, -25000, 2, 1);
    CHECK(pl_clocks_compare(&clocks, &roster) == PL_CLOCK_WRONG);
}

int main(void)
{
    RUN(a_small_step_is_followed_only_when_both_have_made_it);
    RUN(of_two_measured_clocks_the_earlier_one_counts_unless_it_has_stepped_far);
    RUN(a_third_node_replaces_a_clock_that_is_a_little_wrong);
    RUN(delays_do_not_move_a_right_clock);
    RUN(statuses_that_wait_on_a_slow_link_do_not_make_a_clock_wrong);
    return test_summary();
}
