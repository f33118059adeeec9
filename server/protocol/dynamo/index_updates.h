/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_INDEX_UPDATES_H
#define PL_PROTOCOL_DYNAMO_INDEX_UPDATES_H

#include "protocol/dynamo/index_input.h"

/** GlobalSecondaryIndexUpdates or VectorIndexUpdates: a list, not empty, of actions that create, update or delete an index. */

/** Each has one action, no index is named twice, and at most one action creates or deletes. */
int pl_dynamo_index_updates_check(struct pl_dynamo_request *request, const struct pl_dynamo_node *updates);

/** The name of the index that is created. Empty: none is. */
struct pl_bytes pl_dynamo_index_updates_created(const struct pl_dynamo_node *updates);

/** True if an index's WarmThroughput changes together with its throughput, or with the table's if `changes_throughput`. */
bool pl_dynamo_index_updates_mix_warmth(const struct pl_dynamo_node *updates, bool changes_throughput);

bool pl_dynamo_index_updates_change_shape(const struct pl_dynamo_node *updates);
bool pl_dynamo_index_updates_change_throughput(const struct pl_dynamo_node *updates);

/** True when all actions delete an index that is still being filled. */
bool pl_dynamo_index_updates_give_up(const struct pl_table *table, const struct pl_dynamo_node *updates);

/** The checks that need the table: do the indexes exist, and may they be created? */
int pl_dynamo_index_updates_check_against(struct pl_dynamo_request *request, const struct pl_table *table,
                                          const struct pl_dynamo_node *updates);

/** The table becomes provisioned, so every global index must get throughput, and it must have no vector index. `updates` may be NULL. */
int pl_dynamo_index_updates_check_all_given(struct pl_dynamo_request *request, const struct pl_table *table,
                                            const struct pl_dynamo_node *updates);

/** `,"indexes":{...}`, a patch. `updates` may be NULL; `on_demand`: every index becomes on demand. */
void pl_dynamo_index_updates_write(struct pl_buf *out, const struct pl_dynamo_node *input,
                                   const struct pl_table *table, const struct pl_dynamo_node *updates,
                                   bool on_demand);

#endif
