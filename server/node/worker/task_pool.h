/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_TASK_POOL_H
#define PL_NODE_WORKER_TASK_POOL_H

#include "node/stream/trigger.h"
#include "node/worker/worker.h"

/**
 * The threads that run tasks (node/task/task.h). A task may wait long for the network, so the pool starts a new
 * thread whenever all are busy, up to PL_WORKERS_MAX. It begins with none. In an engine without threads, work
 * runs inside pl_task_pool_submit().
 */
struct pl_task_pool;

/** Owned by the caller, which also bounds how much work it submits. */
struct pl_task_work {
    /** Called exactly once, also during shutdown. It may free the work. `context->script` may be NULL. */
    void (*run)(struct pl_task_work *work, struct pl_trigger_context *context);
    uint64_t term; /* of the lease: the work's tasks are aborted when this term of leadership ends */
    struct pl_task_work *next;
};

/** A worker calls `finished(state)` after each piece of work, with the pool locked. PL_ENOMEM. */
int pl_task_pool_new(const struct pl_workers_options *options, void (*finished)(void *state), void *state,
                     struct pl_task_pool **out);
/** Call this before any work is submitted. */
void pl_task_pool_start(struct pl_task_pool *pool, uint64_t database_id);
/** Abort running tasks, and wait until all submitted work has returned. May be called twice. */
void pl_task_pool_stop(struct pl_task_pool *pool);
void pl_task_pool_free(struct pl_task_pool *pool);

/** Take `script`, which may be NULL. Each worker loads a copy before its next piece of work. Any thread. */
void pl_task_pool_switch(struct pl_task_pool *pool, struct pl_script *script);

/** Any thread. Fails without running the work if the pool is stopping, or cannot start its first worker. */
int pl_task_pool_submit(struct pl_task_pool *pool, struct pl_task_work *work);

/**
 * Only without threads: the program waits for a call, and wants to continue in `wait_ms`. 0 ends the wait. A task that outlasts
 * the wait by a grace period is interrupted as by a shutdown, so it is repeated and uses no retry.
 */
void pl_task_pool_set_wait(struct pl_task_pool *pool, uint32_t wait_ms);
/** True if the wait and its grace period are over. */
bool pl_task_pool_is_overdue(const struct pl_task_pool *pool);
/** False if the wait has no more time left than the last overdue task has had. Otherwise short waits would repeat that task forever. */
bool pl_task_pool_has_time(const struct pl_task_pool *pool);

#endif
