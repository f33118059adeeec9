/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_CLOCK_H
#define PL_BASE_CLOCK_H

#include <stddef.h>
#include <stdint.h>

/**
 * Time and random numbers come from outside. So a shard runs unchanged in the server, in a host program, and
 * in a simulator that has its own clock.
 */
struct pl_clock {
    /** Nanoseconds that only grow, also across suspend (CLOCK_BOOTTIME); no relation to the calendar. */
    uint64_t (*monotonic_ns)(void *state);
    /** Milliseconds since 1970; may jump. For expiry and creation times, never for waiting. */
    int64_t (*wall_ms)(void *state);
    void *state;
    /** Optional: the same, but it follows a step forward that `wall_ms` still doubts. */
    int64_t (*latest_wall_ms)(void *state);
};

struct pl_random {
    uint64_t (*next)(void *state);
    void *state;
};

/** The machine's own clock and randomness. */
struct pl_clock pl_clock_system(void);
struct pl_random pl_random_system(void);

/** The machine's wall clock, in nanoseconds since 1970. */
uint64_t pl_clock_system_wall_ns(void);

static inline uint64_t pl_clock_monotonic_ns(const struct pl_clock *clock)
{
    return clock->monotonic_ns(clock->state);
}

static inline int64_t pl_clock_wall_ms(const struct pl_clock *clock)
{
    return clock->wall_ms(clock->state);
}

/** The time that scripts see. A deadline that they compute from a time that is too early would expire too soon. */
static inline int64_t pl_clock_latest_wall_ms(const struct pl_clock *clock)
{
    return (clock->latest_wall_ms != NULL ? clock->latest_wall_ms : clock->wall_ms)(clock->state);
}

static inline uint64_t pl_random_next(const struct pl_random *random)
{
    return random->next(random->state);
}

#endif
