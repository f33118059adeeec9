/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_FORWARD_RING_WALK_H
#define PL_DAEMON_FORWARD_RING_WALK_H

#include "daemon/loop/loop.h"

/**
 * Requests about a whole table, in a ring with several groups. They visit the runs of adjacent partitions in turn, each at its
 * group's leader (leg.h), and make the reply that one node would have made. Only scatter.c calls this.
 *
 *     STATS table           a DESCRIBE with `wants_metrics`. A group without a leader is left out, and the reply says so
 *     DEADLETTERS           until the page is full. It fails if a run does
 *     REPLAY, PURGE         the counts are summed. A run that is interrupted by a move continues at the new owner
 */

/** True for the operations above. */
static inline bool pl_ring_walk_takes(const struct pl_operation *op)
{
    return op->name == PL_OP_DEAD_LETTERS || op->name == PL_OP_REPLAY_DEAD_LETTERS ||
           op->name == PL_OP_PURGE_DEAD_LETTERS || (op->name == PL_OP_DESCRIBE && op->asked.wants_metrics);
}

/** As pl_scatter_run(). It returns true only with a failure. */
bool pl_ring_walk_run(struct pl_loop *loop, struct pl_operation *op, const struct pl_link *client);

#endif
