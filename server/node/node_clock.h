/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_NODE_CLOCK_H
#define PL_NODE_NODE_CLOCK_H

#include "base/trusted_clock.h"
#include "model/pending_gaps.h"
#include "node/node.h"

/* A node's trusted clock, and the gaps that wrong clocks have left and its tables do not have yet. */

/* For opening and closing the node. */
void pl_node_init_clock(struct pl_node *node);
void pl_node_read_clock_file(struct pl_node *node);
void pl_node_write_clock_file(struct pl_node *node);
void pl_node_write_last_run(struct pl_node *node, bool is_closing);

/** Like pl_trusted_clock_explain(), but it also knows the tables whose regions disagree. Any thread. */
enum pl_clock_pause pl_node_explain_clock(struct pl_node *node, char out[PL_CLOCK_EXPLANATION_BYTES]);

/** What to send to other nodes, and what one of them has sent. Any thread. */
struct pl_gap_list pl_node_pending_gaps(struct pl_node *node);
void pl_node_hear_gaps(struct pl_node *node, const struct pl_gap_list *gaps);
struct pl_slow_spell pl_node_slow_spell(struct pl_node *node);
void pl_node_hear_slow_spell(struct pl_node *node, struct pl_slow_spell spell);

#endif
