/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_DISCARDED_H
#define PL_NODE_DISCARDED_H

#include "node/host.h"

/**
 * Log how many unhandled records and dead letters each trigger loses when the tables change from `before` to
 * `after`: by being removed or renamed, or by no longer listening to an event. In a ring, each group counts its own partitions.
 *
 * Call it on the shard's thread before its next turn, which may begin to delete them.
 */
void pl_host_log_discarded(struct pl_host *host, const struct pl_tables *before,
                           const struct pl_tables *after);

#endif
