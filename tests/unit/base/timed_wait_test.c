/* SPDX-License-Identifier: MIT */
#include "base/timed_wait.h"

#include <errno.h>

#include "test.h"

static uint64_t ns_of(struct timespec at)
{
    CHECK(at.tv_nsec >= 0 && at.tv_nsec < 1000000000);
    return (uint64_t)at.tv_sec * 1000000000 + (uint64_t)at.tv_nsec;
}

static uint64_t now_ns(void)
{
    struct timespec at;

    clock_gettime(CLOCK_MONOTONIC, &at);
    return ns_of(at);
}

static void a_deadline_is_so_long_from_now(void)
{
    static const uint64_t waits_ns[] = { 0, 1, 999999999, UINT64_C(86400000000001) };

    for (size_t i = 0; i < sizeof waits_ns / sizeof waits_ns[0]; i++) {
        uint64_t before = now_ns(), at = ns_of(pl_timed_wait_end(waits_ns[i]));

        CHECK(at >= before + waits_ns[i] && at <= now_ns() + waits_ns[i]);
    }
}

static void a_wait_lasts_until_its_deadline(void)
{
    pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    struct timespec until = pl_timed_wait_end(20 * PL_MS_NS);
    pthread_cond_t never;

    pl_timed_wait_cond_init(&never);
    pthread_mutex_lock(&lock);
    while (pthread_cond_timedwait(&never, &lock, &until) != ETIMEDOUT)
        ;
    pthread_mutex_unlock(&lock);
    CHECK(now_ns() >= ns_of(until));
    pthread_cond_destroy(&never);
}

int main(void)
{
    RUN(a_deadline_is_so_long_from_now);
    RUN(a_wait_lasts_until_its_deadline);
    return test_summary();
}
