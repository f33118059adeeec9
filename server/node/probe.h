/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROBE_H
#define PL_NODE_PROBE_H

struct pl_node;

/**
 * Append an entry that changes nothing to the log of each group but group 0 that this node leads. A disk that hangs under
 * an idle group shows only when it has something to store. This does not wait, and a group that cannot take the entry now
 * gets none. Any thread.
 */
void pl_node_probe_groups(struct pl_node *node);

#endif
