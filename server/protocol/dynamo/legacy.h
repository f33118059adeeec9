/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_LEGACY_H
#define PL_PROTOCOL_DYNAMO_LEGACY_H

#include "protocol/dynamo/call.h"

/**
 * The older parameters that expressions replaced, turned into the same trees (model/legacy.h). Each function
 * looks for its members in `structure`, whose shape has them, and does nothing when they are absent. Trees
 * live in op->arena.
 */

/** Expected and ConditionalOperator: op->plan.condition. */
int pl_dynamo_legacy_expected(struct pl_dynamo_request *request, const struct pl_dynamo_node *structure,
                              struct pl_operation *op);

/** AttributeUpdates: op->plan.update. */
int pl_dynamo_legacy_updates(struct pl_dynamo_request *request, const struct pl_dynamo_node *structure,
                             struct pl_operation *op);

/** QueryFilter or ScanFilter, named by `member`, and ConditionalOperator: op->plan.filter. */
int pl_dynamo_legacy_filter(struct pl_dynamo_request *request, const struct pl_dynamo_node *structure,
                            const char *member, struct pl_operation *op);

/** KeyConditions: op->asked.walk.key_conditions. */
int pl_dynamo_legacy_keys(struct pl_dynamo_request *request, const struct pl_dynamo_node *structure,
                          struct pl_operation *op);

/** AttributesToGet: op->plan.projection. */
int pl_dynamo_legacy_projection(struct pl_dynamo_request *request, const struct pl_dynamo_node *structure,
                                struct pl_operation *op);

#endif
