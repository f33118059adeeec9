/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_NODE_INSTANCE_H
#define PL_NODE_NODE_INSTANCE_H

#include "model/instance.h"

/** Keeps a node's instance (model/instance.h). A single server has one from its start. Any thread. */
struct pl_node;

/** The text for clients. It is empty until a member has learnt its cluster's. */
void pl_node_instance(struct pl_node *node, char out[PL_INSTANCE_TEXT_BYTES]);

/** To tell other nodes. */
struct pl_instance pl_node_get_instance(struct pl_node *node);

/** Begin an instance, unless there is one. */
void pl_node_begin_instance(struct pl_node *node);

/** Take the instance of another member if there is none here, and in any case the leader's. */
void pl_node_hear_instance(struct pl_node *node, struct pl_instance told, bool is_from_leader);

#endif
