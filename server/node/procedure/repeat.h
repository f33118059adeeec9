/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_REPEAT_H
#define PL_NODE_PROCEDURE_REPEAT_H

#include "node/procedure/executor.h"

/**
 * In autocommit mode a function's earlier writes are stored already, so running it again would repeat them. After a temporary
 * failure only the request is repeated, until `*paused_ms` has grown to the executor's `patience_ms`.
 *
 * pl_repeat_request() and pl_repeat_commit() return the `rc` of the last reply.
 */

/** Run a request that is not prepared. Of a batch, only the unprocessed parts are repeated. */
int pl_repeat_request(struct pl_executor *executor, struct pl_operation *request, uint32_t *paused_ms);

/**
 * `commit` has a reply. Send it again for as long as it is throttled. Do so for up to 3 s while a feature is being enabled for it,
 * and with `has_added` after a conflict or overload.
 */
int pl_repeat_commit(struct pl_executor *executor, struct pl_operation *commit, bool has_added,
                     uint32_t *paused_ms);

/** Forget the plan and the reply of a request, so that it can run again. */
void pl_repeat_unprepare(struct pl_operation *op);

/** The request has ended with `rc`. True: that was temporary, a pause has passed, and it is ready to run again. */
bool pl_repeat_prepare_again(struct pl_executor *executor, struct pl_operation *request, int rc,
                             uint32_t *paused_ms);

#endif
