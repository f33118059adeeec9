/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_FORWARD_RING_SEARCH_H
#define PL_DAEMON_FORWARD_RING_SEARCH_H

#include "daemon/loop/loop.h"

/**
 * A SEARCH in a ring with several groups. It is sent to all runs of adjacent partitions at once, and their hits are merged. It fails
 * if any run fails, so a missing group never shortens the answer.
 *
 * A text search asks each group once for all its partitions, in two rounds: first for their statistics, and then for the hits by the
 * sum of those. One round is enough with a cursor, or if one group has all the items.
 *
 * The arguments and the result are those of pl_scatter_run().
 */
bool pl_ring_search_run(struct pl_loop *loop, struct pl_operation *op, const struct pl_link *client,
                        bool needs_plan);

#endif
