/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_NODE_INSTANCE_H
#define PL_NODE_NODE_INSTANCE_H

#include "model/instance.h"

/** Keeps a node's instance (model/instance.h). A single server has one from its start. Any thread. */
struct pl_node;

/** For opening the node. */
void pl_node_open_instance(struct pl_node *node);

/** The text for clients. It is empty until a member has learnt its cluster's. */
void pl_node_instance(struct pl_node *node, char out[PL_INSTANCE_TEXT_BYTES]);

/** To tell other nodes. */
struct pl_instance pl_node_get_instance(struct pl_node *node);

/** What a member stores, so that its cluster's `directory` outlasts a restart but not a copy of the files. Zeroes: nothing. */
struct pl_lineage {
    uint64_t directory; /* of the last instance */
    uint64_t inode;     /* of this node's data directory then */
};

/** Zeroes while there is no instance. */
struct pl_lineage pl_node_lineage(struct pl_node *node);

/** Begin an instance, unless there is one. */
void pl_node_begin_instance(struct pl_node *node, struct pl_lineage stored);

/** Take the instance of another member if there is none here, and in any case the leader's. */
void pl_node_hear_instance(struct pl_node *node, struct pl_instance told, bool is_from_leader);

#endif
