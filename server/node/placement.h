/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PLACEMENT_H
#define PL_NODE_PLACEMENT_H

#include "node/node.h"

/**
 * Keeps a member's replicas as the ring metadata wants it (storage/ring/local.h). A thread of its own closes an old replica,
 * deletes its files and opens a new one, because that waits for readers and for the disk. While the ring is off, the
 * node keeps the replica that it has started with.
 *
 * placement.c also has the functions of node.h that store the ring metadata.
 */
struct pl_placement;

/** Set `node->placement`, and open the node's replicas. Without one of group 0, `node->host` is closed. */
int pl_placement_open(struct pl_node *node, struct pl_reason *why);

/* All functions below accept NULL. */

/** Wait for the thread, and start no other. Afterwards the caller owns `node->host`. Main thread. */
void pl_placement_stop(struct pl_placement *placement);

/** Call this after `node->host` is closed. It closes the other hosts. */
void pl_placement_free(struct pl_placement *placement);

#endif
