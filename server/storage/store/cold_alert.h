/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_COLD_ALERT_H
#define PL_STORAGE_STORE_COLD_ALERT_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/**
 * Decides which requests a shared thread checks for cold pages. A check takes system calls, so a server whose data is cached checks
 * only a small sample. But an unchecked cold request stops all clients of the thread, and a sample would hardly ever meet a rare one.
 * So a thread checks all requests for a while, whenever it has found a cold one or any thread of the process has waited for a page.
 *
 * Each thread has its own. Zeroes are a new one.
 */
struct pl_cold_alert {
    uint32_t skips_left, checks_left;
    uint32_t dense_left; /* not 0: more than one request in a few dozen is cold */
    uint32_t epoch;      /* the last one that it has seen */
};

/** Grows when pl_cold_alert_poll() finds new page faults. The count of faults belongs to the process, and so does this. */
extern _Atomic uint32_t pl_cold_alert_epoch;

/** After true, check the request and call pl_cold_alert_note(). */
static inline bool pl_cold_alert_is_due(struct pl_cold_alert *alert)
{
    return alert->skips_left == 0 || --alert->skips_left == 0 ||
           alert->epoch != atomic_load_explicit(&pl_cold_alert_epoch, memory_order_relaxed);
}

/** `cold` is an estimate of the reads from the disk that the checked keys need. */
void pl_cold_alert_note(struct pl_cold_alert *alert, size_t checked, size_t cold);

/** Look for major page faults. Any thread may call it often: the process makes at most 50 system calls a second for it. */
void pl_cold_alert_poll(void);

#endif
