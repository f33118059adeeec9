/* SPDX-License-Identifier: MIT */
#include "storage/store/pacer.h"

#include "base/clock.h"
#include "base/timed_wait.h"

enum {
    FACTOR =
        4, /* a record is written about five times in a large store, and is smaller than its change in the journal */
    BUSY_BYTES_PER_MS = 32 << 10,
    IDLE_BYTES_PER_MS = 128 << 10,
    IDLE_AFTER_MS = 200,
    CREDIT_BYTES_MAX = 2 << 20,
    SLEEP_MS = 2,
    COLD_COST_DIVISOR = 2,
};

void pl_pacer_refill(struct pl_pacer *pacer, uint64_t now_ns)
{
    uint64_t applied = atomic_load_explicit(&pacer->applied_bytes, memory_order_relaxed);
    uint64_t by_writes = applied > pacer->seen_bytes ? (applied - pacer->seen_bytes) * FACTOR : 0;
    uint64_t by_time, earned, missing = (uint64_t)(CREDIT_BYTES_MAX - pacer->credit_bytes);

    if (by_writes > 0)
        pacer->applied_ns = now_ns;
    by_time = (now_ns - pacer->seen_ns) / 1000 *
              (pl_timed_wait_passed(now_ns, pacer->applied_ns, IDLE_AFTER_MS) ? IDLE_BYTES_PER_MS
                                                                              : BUSY_BYTES_PER_MS) /
              1000;
    by_time = (uint64_t)((double)by_time / (1 + pacer->slowdown));
    earned = (by_writes > by_time ? by_writes : by_time) * (pacer->lags ? 2 : 1);
    pacer->credit_bytes += (int64_t)(earned < missing ? earned : missing);
    pacer->seen_bytes = applied;
    pacer->seen_ns = now_ns;
}

void pl_pacer_spend(struct pl_pacer *pacer, uint64_t bytes)
{
    struct pl_clock clock = pl_clock_system();

    if (!atomic_load_explicit(&pacer->is_on, memory_order_relaxed))
        return;
    pl_pacer_refill(pacer, pl_clock_monotonic_ns(&clock));
    pacer->credit_bytes -= (int64_t)bytes;
    while (pacer->credit_bytes < 0 && !pl_pacer_is_hurried(pacer)) {
        nanosleep(&(struct timespec){ .tv_nsec = SLEEP_MS * PL_MS_NS }, NULL);
        pl_pacer_refill(pacer, pl_clock_monotonic_ns(&clock));
    }
    if (pacer->credit_bytes < 0)
        pacer->credit_bytes = 0;
}

void pl_pacer_spend_cold(struct pl_pacer *pacer, uint64_t bytes, uint64_t cold_bytes)
{
    pacer->slowdown = bytes == 0 ? 0 : (double)cold_bytes / COLD_COST_DIVISOR / (double)bytes;
    pl_pacer_spend(pacer, bytes);
    pacer->slowdown = 0;
}
