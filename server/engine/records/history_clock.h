/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_HISTORY_CLOCK_H
#define PL_ENGINE_RECORDS_HISTORY_CLOCK_H

#include "base/trusted_clock.h"

/**
 * Gives the writes of a group their times in histories (history.h). It follows the wall clock, but never goes back. A new leader
 * or owner first raises it to the newest stored time, so a write is never older than one that it depends on.
 */
struct pl_history_clock {
    int64_t last_ms;
    int64_t ahead_since_ms; /* the wall time at which maintenance first found it ahead; 0: it is not */
    int64_t loaded_ms;      /* `last_ms` when this leader had loaded it */
    uint64_t loaded_ns;     /* by the monotonic clock; 0: it was not */
    int64_t
        late_since_ms; /* the earliest wall time at which a write got a later one; the watch for gaps resets it to 0 */
    int64_t first_ms;  /* the first time that a write got since that watch has reset it to 0 */
    bool was_raised;   /* by stored records, since that watch has last looked */
    bool is_shared;    /* a transaction is evaluated, whose writes get one time */
    int64_t shared_ms; /* that time; 0: its first write chooses it */
};

/** A stored time that is further ahead of the wall clock shows that a clock was wrong. Members may differ by a little less. */
enum { PL_HISTORY_AHEAD_MS_MAX = 15000 };

static inline void pl_history_clock_raise(struct pl_history_clock *clock, int64_t at_ms)
{
    if (at_ms > clock->last_ms)
        clock->last_ms = at_ms;
}

static inline bool pl_history_clock_is_ahead(const struct pl_history_clock *clock, int64_t now_ms)
{
    return clock->last_ms > now_ms + PL_HISTORY_AHEAD_MS_MAX;
}

/**
 * Narrow `after_ms`, the last time before writes got wrong ones. If none was wrong when the clock was loaded, they all came later, and
 * the monotonic clock tells when that was. This does not hold in a ring, where partitions arrive with their histories.
 */
static inline int64_t pl_history_clock_narrow(const struct pl_history_clock *clock, int64_t after_ms,
                                              int64_t now_ms, uint64_t now_ns)
{
    int64_t then_ms = now_ms - (int64_t)((now_ns - clock->loaded_ns) / 1000000) - 1;

    return clock->loaded_ns != 0 && clock->loaded_ms <= then_ms && after_ms < then_ms ? then_ms : after_ms;
}

/** The time that a write would get now. */
static inline int64_t pl_history_clock_now(const struct pl_history_clock *clock, const struct pl_clock *wall)
{
    int64_t now_ms = pl_clock_wall_ms(wall);

    return now_ms > clock->last_ms ? now_ms : clock->last_ms;
}

#endif
