/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_FETCH_H
#define PL_NODE_PROCEDURE_FETCH_H

#include "node/procedure/executor.h"

/** Initialize `get` as a GET, free of charge, of the item whose key attributes are in `item`. It borrows `table`. PL_ENOMEM. */
int pl_fetch_init_get(struct pl_operation *get, const struct pl_table *table, struct pl_item item);

/**
 * With several groups: read the items of a DRY_RUN from their owners, in parallel, and set its
 * `stored` (engine/execute/commit.h). They live as long as `op`. A failure is returned, and is also `op`'s reply.
 * The reads are free, unless they are those of a BATCH_GET itself, which then gets their capacity.
 */
int pl_fetch_stored(struct pl_executor *executor, struct pl_operation *op, bool is_charged);

#endif
