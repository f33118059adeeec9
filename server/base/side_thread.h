/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_SIDE_THREAD_H
#define PL_BASE_SIDE_THREAD_H

#include <pthread.h>

/** Runs one function at a time beside its owner's thread. Zeroes: none is running. */
struct pl_side_thread {
    pthread_t thread;
    bool is_running;
};

/** Returns when the function that was started last, if any, has returned. */
static inline void pl_side_thread_wait(struct pl_side_thread *side)
{
    if (side->is_running)
        pthread_join(side->thread, NULL);
    side->is_running = false;
}

/** Waits for the last function, and starts this one. If the system has no thread left, it runs here and now. */
static inline void pl_side_thread_start(struct pl_side_thread *side, void *(*function)(void *), void *state)
{
    pl_side_thread_wait(side);
    side->is_running = pthread_create(&side->thread, NULL, function, state) == 0;
    if (!side->is_running)
        function(state);
}

#endif
