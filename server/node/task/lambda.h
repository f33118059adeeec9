/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_TASK_LAMBDA_H
#define PL_NODE_TASK_LAMBDA_H

#include "node/task/task.h"

/** The outcome of a call. The first two fields are from the handler's `batchItemFailures`. */
struct pl_lambda_result {
    struct pl_buf
        failed_items; /* the itemIdentifier of each element, or nothing if it has none, and then a NUL */
    bool has_no_list; /* the member is neither a list nor null */
    bool has_missed_handler; /* the call has failed before the handler could get it */
};

/**
 * Post `event` to an emulator of Lambda's Invoke call, within a run of `task`. `url` is followed by a NUL. The process makes at
 * most `concurrency` calls of one URL at once, whichever groups, triggers and databases they come from.
 *
 * `out` starts zeroed, and the caller frees its buffer in any case. PL_EREJECTED: the call or the handler has failed.
 * PL_ETHROUGHPUT: the handler is busy, and has not run.
 */
int pl_lambda_invoke(struct pl_task *task, struct pl_bytes url, uint32_t concurrency, struct pl_bytes event,
                     struct pl_lambda_result *out, struct pl_reason *why);

#endif
