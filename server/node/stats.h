/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_STATS_H
#define PL_NODE_STATS_H

#include "node/node.h"
#include "route/describe.h"

/** What pl_node_stats() cannot know by itself in a ring with several groups. Any thread. */

/** A request was held back behind earlier ones of its connection. */
void pl_node_count_order_wait(struct pl_node *node);

/**
 * Append a table's metrics as a JSON object, with the sizes that its owners have reported. Hot keys and errors are counted
 * where requests run, so they appear under "this_node". Failures show in pl_buf_status().
 */
void pl_node_spread_table_stats(struct pl_node *node, const struct pl_description *description,
                                struct pl_buf *out);

#endif
