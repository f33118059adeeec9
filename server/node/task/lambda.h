/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_TASK_LAMBDA_H
#define PL_NODE_TASK_LAMBDA_H

#include "model/json/tree.h"
#include "node/task/task.h"

/**
 * Post `event` to an emulator of Lambda's Invoke call, within a run of `task`. `url` is followed by a NUL. The process makes at
 * most `concurrency` calls of one URL at once, whichever groups, triggers and databases they come from.
 *
 * `out` gets the handler's result, which the caller deletes, or NULL if it is empty. PL_EREJECTED: the call or the handler has
 * failed. PL_ETHROUGHPUT: the handler is busy, and has not run.
 */
int pl_lambda_invoke(struct pl_task *task, struct pl_bytes url, uint32_t concurrency, struct pl_bytes event,
                     cJSON **out, struct pl_reason *why);

#endif
