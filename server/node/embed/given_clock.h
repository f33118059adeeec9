/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_EMBED_GIVEN_CLOCK_H
#define PL_NODE_EMBED_GIVEN_CLOCK_H

#include "base/clock.h"

/**
 * A clock that the program sets before each call. Its wall time stands still in between. Its monotonic time follows
 * the forward steps of the wall time, so retries and batch windows do too. Within a call it also advances with the
 * machine's clock, so that time limits keep working.
 */
struct pl_given_clock {
    struct pl_clock system;
    int64_t wall_ms;
    uint64_t set_ns, system_set_ns; /* both monotonic times, when the clock was last set */
    uint64_t latest_ns;             /* that it has returned */
};

/** `clock` must not move while the result is in use. */
struct pl_clock pl_given_clock_init(struct pl_given_clock *clock, int64_t wall_ms);

void pl_given_clock_set(struct pl_given_clock *clock, int64_t wall_ms);

#endif
