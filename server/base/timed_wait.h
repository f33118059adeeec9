/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_TIMED_WAIT_H
#define PL_BASE_TIMED_WAIT_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <time.h>

/**
 * Timed waits for a condition variable, by a clock that nobody sets. A variable of the default kind waits by the
 * calendar, so a corrected date would end its waits early or late.
 *
 *     struct timespec until = pl_timed_wait_end(5 * PL_MS_NS);
 *
 *     while (!ready && !timed_out)
 *         timed_out = pthread_cond_timedwait(&wake, &lock, &until) != 0;
 */
#define PL_MS_NS UINT64_C(1000000)

/** Only such a variable may wait until a pl_timed_wait_end(). End it with pthread_cond_destroy(). */
void pl_timed_wait_cond_init(pthread_cond_t *cond);

/** The moment `ns` nanoseconds from now. */
struct timespec pl_timed_wait_end(uint64_t ns);

/** True if at least `ms` lie between two readings of a monotonic clock. */
static inline bool pl_timed_wait_passed(uint64_t now_ns, uint64_t since_ns, uint64_t ms)
{
    return now_ns - since_ns >= ms * PL_MS_NS;
}

#endif
