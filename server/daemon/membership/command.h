/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_COMMAND_H
#define PL_DAEMON_MEMBERSHIP_COMMAND_H

#include "daemon/membership/neighbours.h"

/**
 * Runs NODE and RING. Each waits until it is done, for up to 15 s, on a thread of its own.
 *
 *     LEAD, REMOVE   In a ring, REMOVE drains the node, which goes on after PL_EUNSURE. It may be repeated to wait longer
 *     LIST           appends the answer to NODES, in which a node is up only if it has answered since the call
 *     CHECK          0 if any one node may stop, judged only by what happens after the call
 *     RING_ON        may be repeated
 *     RING_ORDER     is done when the metadata has it. PL_EINUSE: it had to wait all the time, and nothing was done
 *     RING_SHOW, RING_WHERE   append to `answer`. While no leader is heard, they tell what this node knows
 *
 * PL_ENOTLEADER: nothing was done, and the leader can do it; a leader that is to be removed hands over, and says this. With a
 * sentence: PL_ENOTFOUND, no node has the name; PL_EINVALID, it must not be done; PL_EUNSURE, the time is up.
 */
int pl_command_run(struct pl_neighbours *neighbours, const struct pl_node_command *what,
                   struct pl_buf *answer, struct pl_reason *why);

#endif
