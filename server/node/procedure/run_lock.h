/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_RUN_LOCK_H
#define PL_NODE_PROCEDURE_RUN_LOCK_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/**
 * Lets a function transaction that keeps conflicting run alone on its node. Every run holds the lock until its
 * commit is in the shard's queue: most runs share it, and a contended one has it exclusively. Waiters get it in
 * the order of their arrival. Direct runs do not take it, but obey the holder's claim (engine/execute/commit.h).
 *
 * The lock only prevents starvation; validation makes transactions correct. So a holder that keeps a waiter
 * waiting for PL_RUN_LOCK_WAIT_MS loses the lock, and a slow function delays the others just once.
 */
enum { PL_RUN_LOCK_WAIT_MS = 250 };

struct pl_run_lock {
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    uint64_t next_ticket, first_ticket; /* of the waiters */
    uint64_t generation;                /* grows when holders lose the lock */
    uint32_t holders;
    bool exclusive;
    atomic_bool looks_exclusive; /* for readers without the mutex */
};

void pl_run_lock_init(struct pl_run_lock *lock);
void pl_run_lock_deinit(struct pl_run_lock *lock);

/** Returns the generation to pass to pl_run_lock_release(), which is never 0. */
uint64_t pl_run_lock_acquire(struct pl_run_lock *lock, bool exclusive);
void pl_run_lock_release(struct pl_run_lock *lock, uint64_t generation);

/** True if a run would probably have to wait for an exclusive one now. */
static inline bool pl_run_lock_is_exclusive(const struct pl_run_lock *lock)
{
    return atomic_load_explicit(&lock->looks_exclusive, memory_order_relaxed);
}

#endif
