/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_FETCH_H
#define PL_NODE_PROCEDURE_FETCH_H

#include "node/procedure/executor.h"

/**
 * With several groups: read the items of a DRY_RUN from their owners, in parallel and free of charge, and set its
 * `stored` (engine/execute/commit.h). They live as long as `op`. A failure is returned, and is also `op`'s reply.
 */
int pl_fetch_stored(struct pl_executor *executor, struct pl_operation *op);

#endif
