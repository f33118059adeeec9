/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_EXTRA_WORKERS_H
#define PL_NODE_WORKER_EXTRA_WORKERS_H

#include "node/worker/worker.h"

/**
 * Workers that a pool starts while its runs wait for the disk, to use the slots that those have lent (run_slots.h). They follow the
 * permanent ones in `pool->all`, and there are at most PL_LENT_SLOTS_MAX. One that has not been needed for PL_EXTRA_IDLE_MS ends, and
 * frees its Lua state. The thread of an extra worker does this:
 *
 *     if (pl_extra_worker_prepare(worker, ...))
 *         serve the pool, like a permanent worker;
 *     pl_extra_worker_finish(worker);
 */
enum { PL_EXTRA_IDLE_MS = 10000 };

/**
 * Start a thread that runs `body` with its struct pl_worker, if all of the pool's `permanent_threads` and extra ones are in a run.
 * The caller holds the pool's lock. A failure is not reported, because the work can wait for the other threads.
 */
void pl_extra_worker_start(struct pl_workers *pool, uint32_t permanent_threads, const char *thread_name,
                           void *(*body)(void *worker));

/** Attach the worker as pl_worker_attach() does, and load the modules. False: it cannot work, and no other one starts for a second. */
bool pl_extra_worker_prepare(struct pl_worker *worker, void (*notify)(void *state), void *state);

/** Free what the worker has. It takes the pool's lock. */
void pl_extra_worker_finish(struct pl_worker *worker);

#endif
