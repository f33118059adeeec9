/* SPDX-License-Identifier: MIT */
#include "node/stream/failure_streak.h"

#include "base/timed_wait.h"

enum {
    SHOWN_MS = 60 * 1000,
    GAP_MS_MAX = 60 * 60 * 1000, /* far more than the pause between two retries and the time of one */
};

/* Another thread may have stored a time that is later than `now_ns`. */
static uint64_t ms_since(uint64_t then_ns, uint64_t now_ns)
{
    return now_ns > then_ns ? (now_ns - then_ns) / PL_MS_NS : 0;
}

void pl_failure_streak_add(struct pl_failure_streak *streak, uint64_t now_ns)
{
    uint64_t last_ns = atomic_exchange(&streak->last_ns, now_ns);

    if (atomic_load(&streak->first_ns) == 0 || ms_since(last_ns, now_ns) > GAP_MS_MAX)
        atomic_store(&streak->first_ns, now_ns);
}

void pl_failure_streak_end(struct pl_failure_streak *streak)
{
    atomic_store_explicit(&streak->first_ns, 0, memory_order_relaxed);
}

uint64_t pl_failure_streak_ms(struct pl_failure_streak *streak, bool awaits_retry, uint64_t now_ns)
{
    uint64_t first_ns = atomic_load(&streak->first_ns);

    if (first_ns == 0 || (!awaits_retry && ms_since(atomic_load(&streak->last_ns), now_ns) >= SHOWN_MS))
        return 0;
    return ms_since(first_ns, now_ns);
}
