/* SPDX-License-Identifier: MIT */
#include "node/embed/given_clock.h"

#include "base/timed_wait.h"

/* The engine waits for nothing longer than a day. Counting larger steps in full could overflow the nanoseconds. */
enum { STEP_MS_MAX = 2 * 24 * 3600 * 1000 };

static uint64_t given_monotonic_ns(void *state)
{
    struct pl_given_clock *clock = state;

    clock->latest_ns = clock->set_ns + (pl_clock_monotonic_ns(&clock->system) - clock->system_set_ns);
    return clock->latest_ns;
}

static int64_t given_wall_ms(void *state)
{
    const struct pl_given_clock *clock = state;

    return clock->wall_ms;
}

struct pl_clock pl_given_clock_init(struct pl_given_clock *clock, int64_t wall_ms)
{
    *clock = (struct pl_given_clock){ .system = pl_clock_system(), .wall_ms = wall_ms };
    clock->latest_ns = pl_clock_monotonic_ns(&clock->system);
    pl_given_clock_set(clock, wall_ms);
    return (struct pl_clock){ .monotonic_ns = given_monotonic_ns, .wall_ms = given_wall_ms, .state = clock };
}

void pl_given_clock_set(struct pl_given_clock *clock, int64_t wall_ms)
{
    int64_t step_ms = wall_ms - clock->wall_ms;

    if (step_ms > 0)
        clock->latest_ns += (uint64_t)(step_ms < STEP_MS_MAX ? step_ms : STEP_MS_MAX) * PL_MS_NS;
    clock->wall_ms = wall_ms;
    clock->set_ns = clock->latest_ns;
    clock->system_set_ns = pl_clock_monotonic_ns(&clock->system);
}
