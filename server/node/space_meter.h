/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_SPACE_METER_H
#define PL_NODE_SPACE_METER_H

#include "node/node.h"

struct cJSON;

/**
 * A thread that measures what takes a node's disk space, with a census (space_census.h) of each replica that has
 * changed. Those who ask get its last result, and so never wait for the disk. It rests much longer than it works,
 * and less while somebody asks.
 */

/** Call it once, for a node with threads. PL_ENOMEM. */
int pl_space_meter_start(struct pl_node *node);

/** For pl_node_close(). Nobody may be asking. */
void pl_space_meter_stop(struct pl_node *node);

/*
 * Any thread may call the others. They add nothing without a meter, or before its first result. A lack of memory
 * shows in the status of their last argument.
 */

/** Add "space_bytes", "table_space_bytes" and "space_age_ms" to the reply to STATS. */
void pl_space_meter_add_node(struct pl_node *node, struct cJSON *json);

/** Add "space_bytes" to the reply to `STATS table`, with what the table takes in this node's replica of `group`. */
void pl_space_meter_add_table(struct pl_node *node, uint16_t group, const struct pl_table *table,
                              struct cJSON *json);

/** Append the series for Prometheus: those of each replica, and those of its first `tables_max` tables. */
void pl_space_meter_write_series(struct pl_node *node, uint32_t tables_max, struct pl_buf *out);

#endif
