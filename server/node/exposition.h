/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_EXPOSITION_H
#define PL_NODE_EXPOSITION_H

#include "node/node.h"

/** Only so many tables get series of their own, the first by name. It is DynamoDB's default quota of tables. */
enum { PL_EXPOSITION_TABLES_MAX = 2500 };

/**
 * Append the node's metrics (metrics.h) in the text format of Prometheus. It asks no other node.
 *
 * What describes a replica has the label `group`, so that no counter falls when a replica leaves. Only the leader of a group
 * reports on its tables, indexes and triggers, so sums over all nodes count each item once.
 *
 * Any thread, while the node is open. It reads the store for the lag of triggers. Failures show in pl_buf_status().
 */
void pl_exposition_write(struct pl_node *node, struct pl_buf *out);

#endif
