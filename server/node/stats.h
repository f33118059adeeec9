/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_STATS_H
#define PL_NODE_STATS_H

#include "node/node.h"

/** What pl_node_stats() cannot know by itself in a ring with several groups. Any thread. */

/** A request was held back behind earlier ones of its connection. */
void pl_node_count_order_wait(struct pl_node *node);

/** A call that this node has sent ran in another group than that of its key (daemon/forward/call_key.h). */
void pl_node_count_misrouted_call(struct pl_node *node);

/** 0 if the node's modules define this procedure, or else PL_ENOTFOUND. PL_ECLOSED: it may lack the modules. */
int pl_node_find_procedure(struct pl_node *node, struct pl_bytes name);

/** Append a table's metrics for some partitions of the attachment's replica, as a part of a sum (node/router/metrics_sum.h). PL_ENOMEM. */
int pl_node_metrics_part(struct pl_attachment *attachment, struct pl_bytes name, struct pl_span span,
                         struct pl_buf *out);

#endif
