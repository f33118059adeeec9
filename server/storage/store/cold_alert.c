/* SPDX-License-Identifier: MIT */
#include "storage/store/cold_alert.h"

#include <sys/resource.h>
#include <time.h>

enum {
    SAMPLE_ONE_IN = 127,
    CHECKS_FOR_A_COLD_READ =
        512, /* so many take about a millisecond, and all but one in 170 gaps of a 1 % rate are shorter */
    CHECKS_MAX = 4096,
    DENSE_ONE_IN = 32,
    DENSE_MAX = 1024,
    POLL_MS = 20,
};

_Atomic uint32_t pl_cold_alert_epoch;

static _Atomic uint64_t next_poll_ms;
static _Atomic long fault_count;

static uint32_t balance(size_t earned, size_t spent, uint32_t max)
{
    size_t left = earned > spent ? earned - spent : 0;

    return left < max ? (uint32_t)left : max;
}

void pl_cold_alert_note(struct pl_cold_alert *alert, size_t checked, size_t cold)
{
    uint32_t epoch = atomic_load_explicit(&pl_cold_alert_epoch, memory_order_relaxed);
    size_t signs = cold + (epoch != alert->epoch);

    alert->epoch = epoch;
    alert->checks_left = balance(alert->checks_left + signs * CHECKS_FOR_A_COLD_READ, checked, CHECKS_MAX);
    alert->dense_left = balance(alert->dense_left + cold * DENSE_ONE_IN, checked, DENSE_MAX);
    alert->skips_left = alert->checks_left > 0 ? 0 : SAMPLE_ONE_IN;
}

void pl_cold_alert_poll(void)
{
    uint64_t due_ms = atomic_load_explicit(&next_poll_ms, memory_order_relaxed), now_ms;
    struct timespec now;
    struct rusage usage;

    if (clock_gettime(CLOCK_MONOTONIC_COARSE, &now) != 0)
        return;
    now_ms = (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
    if (now_ms < due_ms || !atomic_compare_exchange_strong(&next_poll_ms, &due_ms, now_ms + POLL_MS))
        return;
    /* The faults before the first look are those of the program's start. */
    if (getrusage(RUSAGE_SELF, &usage) == 0 &&
        atomic_exchange(&fault_count, usage.ru_majflt) != usage.ru_majflt && due_ms != 0)
        atomic_fetch_add(&pl_cold_alert_epoch, 1);
}
