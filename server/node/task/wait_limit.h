/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_TASK_WAIT_LIMIT_H
#define PL_NODE_TASK_WAIT_LIMIT_H

#include "base/clock.h"

#include <stdbool.h>

/**
 * Limits the jobs and webhooks that run on an embedding program's thread while it waits for a call. A run that outlasts the wait
 * by a grace period is interrupted as by a shutdown, so it is repeated and uses no retry.
 *
 * Such a task would use up every short wait. It is therefore deferred until it has more time than the interrupted run had, or for
 * PL_TASK_DEFERRAL_S, because it may have been slow only once.
 *
 * A `task_id` is any number that tells a job or webhook from the others. An engine with threads only reads this struct.
 */
struct pl_wait_limit {
    struct pl_clock clock; /* set by the owner, who zeroes the rest */
    uint64_t end_ns;       /* of the wait; 0: the program is not waiting */
    uint64_t run_start_ns;
    struct pl_deferral *deferrals;
};

enum { PL_TASK_DEFERRAL_S = 10 };

void pl_wait_limit_deinit(struct pl_wait_limit *limit);

/** The program wants to continue in `wait_ms`. 0 ends the wait. */
void pl_wait_limit_set(struct pl_wait_limit *limit, uint32_t wait_ms);
/** True if the wait is over, so that no task may start. */
bool pl_wait_limit_is_reached(const struct pl_wait_limit *limit);
/** True if the grace period is over too. */
bool pl_wait_limit_is_overdue(const struct pl_wait_limit *limit);
/** True if this task must not start now, although others may. */
bool pl_wait_limit_defers(const struct pl_wait_limit *limit, uint64_t task_id);

void pl_wait_limit_begin_run(struct pl_wait_limit *limit, uint64_t task_id);
/** True if the run was overdue. Its task is then deferred, unless memory is short. */
bool pl_wait_limit_end_run(struct pl_wait_limit *limit, uint64_t task_id);

#endif
