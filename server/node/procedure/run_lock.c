/* SPDX-License-Identifier: MIT */
#include "node/procedure/run_lock.h"

#include "base/timed_wait.h"

void pl_run_lock_init(struct pl_run_lock *lock)
{
    *lock = (struct pl_run_lock){ .generation = 1 };
    pthread_mutex_init(&lock->mutex, NULL);
    pl_timed_wait_cond_init(&lock->changed);
}

void pl_run_lock_deinit(struct pl_run_lock *lock)
{
    pthread_mutex_destroy(&lock->mutex);
    pthread_cond_destroy(&lock->changed);
}

static void wait_for_holders(struct pl_run_lock *lock)
{
    struct timespec until = pl_timed_wait_end(PL_RUN_LOCK_WAIT_MS * PL_MS_NS);

    while (lock->holders > 0)
        if (pthread_cond_timedwait(&lock->changed, &lock->mutex, &until) != 0) {
            lock->generation++;
            lock->holders = 0;
        }
}

uint64_t pl_run_lock_acquire(struct pl_run_lock *lock, bool exclusive)
{
    uint64_t ticket, generation;

    pthread_mutex_lock(&lock->mutex);
    ticket = lock->next_ticket++;
    while (ticket != lock->first_ticket)
        pthread_cond_wait(&lock->changed, &lock->mutex);
    if (exclusive || lock->exclusive) {
        atomic_store(&lock->looks_exclusive, true);
        wait_for_holders(lock);
        atomic_store(&lock->looks_exclusive, exclusive);
    }
    lock->holders++;
    lock->exclusive = exclusive;
    lock->first_ticket++;
    generation = lock->generation;
    pthread_cond_broadcast(&lock->changed);
    pthread_mutex_unlock(&lock->mutex);
    return generation;
}

void pl_run_lock_release(struct pl_run_lock *lock, uint64_t generation)
{
    pthread_mutex_lock(&lock->mutex);
    if (generation == lock->generation && --lock->holders == 0) {
        if (lock->first_ticket == lock->next_ticket)
            atomic_store(&lock->looks_exclusive, false);
        pthread_cond_broadcast(&lock->changed);
    }
    pthread_mutex_unlock(&lock->mutex);
}
