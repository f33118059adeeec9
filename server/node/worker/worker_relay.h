/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_WORKER_RELAY_H
#define PL_NODE_WORKER_WORKER_RELAY_H

#include "node/worker/worker.h"

/**
 * The part of a worker's executor that reaches other groups (relay.h). To the caller an operation looks as if the worker's
 * own router had run it: a read sees the newest data, comes back prepared, and has joined its read set. A get or
 * query that the worker's own replica can answer at once runs on the worker's thread.
 */

/** True if the worker's own replica may lack some partitions. */
bool pl_worker_is_spread(const struct pl_worker *worker);

/** False: `op`, which no router has seen, is for the worker's own replica. True: it has its reply after the next wait. */
bool pl_worker_relay_submit(struct pl_worker *worker, struct pl_operation *op);

/** Wait for all that were submitted. They fail with PL_ENOTLEADER, unsent, once the worker stops or has lost the lead. */
void pl_worker_relay_wait(struct pl_worker *worker);

#endif
