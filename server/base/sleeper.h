/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_SLEEPER_H
#define PL_BASE_SLEEPER_H

#include <pthread.h>
#include <semaphore.h>
#include <stdbool.h>
#include <time.h>

/**
 * The sleep of one thread, which others end. What it waits for is guarded by a lock, which all of them hold
 * when they call:
 *
 *     the thread                                        another one
 *         lock                                              lock
 *         while (!ready)                                    ready = true
 *             pl_sleeper_sleep(&sleeper, &lock, NULL)       pl_sleeper_unlock_and_wake(&sleeper, &lock)
 *
 * A condition variable would do, at the price of more calls to the kernel: glibc takes the lock after a wait as if
 * others waited for it too, so that to release it is one more call. And who is woken while the lock is still
 * held, often runs at once, on the waker's core, only to sleep again.
 */
struct pl_sleeper {
    sem_t wake;
    bool asleep;
};

void pl_sleeper_init(struct pl_sleeper *sleeper);
void pl_sleeper_deinit(struct pl_sleeper *sleeper);

/**
 * Release the lock, sleep, and take it again. Returns early for no reason now and then. False when it is `until`
 * (a pl_timed_wait_end(), or NULL: for ever).
 */
bool pl_sleeper_sleep(struct pl_sleeper *sleeper, pthread_mutex_t *lock, const struct timespec *until);

/** Release the lock, and wake the thread when it sleeps. The sleeper must last until this returns. */
void pl_sleeper_unlock_and_wake(struct pl_sleeper *sleeper, pthread_mutex_t *lock);

#endif
