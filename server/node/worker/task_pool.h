/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_TASK_POOL_H
#define PL_NODE_WORKER_TASK_POOL_H

#include "node/stream/trigger.h"
#include "node/task/wait_limit.h"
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
    uint64_t term;    /* the work's tasks are aborted when this term of leadership ends */
    uint64_t task_id; /* for the wait limit: a trigger's id, or the hash of a job's name */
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

/** For long work, between two of its tasks: load the newest modules into the context that it was given. */
void pl_task_pool_renew_script(struct pl_trigger_context *context);

/** Any thread. Fails without running the work if the pool is stopping, or cannot start its first worker. */
int pl_task_pool_submit(struct pl_task_pool *pool, struct pl_task_work *work);

/** The limit that the pool applies to its work. It lives as long as the pool. */
struct pl_wait_limit *pl_task_pool_wait_limit(struct pl_task_pool *pool);

#endif
