/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_UNIT_PROCESSOR_CLOCK_H
#define PL_TESTS_UNIT_PROCESSOR_CLOCK_H

#include "base/clock.h"

#include <time.h>

/** Goes while this thread computes: a busy machine makes no Lua function late. */
static inline uint64_t processor_clock_ns(void *state)
{
    struct timespec now;

    (void)state;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

static inline struct pl_clock processor_clock(void)
{
    struct pl_clock clock = pl_clock_system();

    clock.monotonic_ns = processor_clock_ns;
    return clock;
}

#endif
