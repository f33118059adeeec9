/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_WRONG_VALUE_H
#define PL_PROTOCOL_DYNAMO_WRONG_VALUE_H

#include "protocol/dynamo/call.h"

/**
 * Refuse an AttributeValue or item that is invalid in itself (`node->rc`), in the form that the call has for
 * it. Each returns PL_EINVALID or PL_ENOMEM.
 */
int pl_dynamo_refuse_value(struct pl_dynamo_request *request, const struct pl_dynamo_node *node);
/** An entry of ExpressionAttributeValues. */
int pl_dynamo_refuse_placeholder(struct pl_dynamo_request *request, const struct pl_dynamo_node *node);
/** ExclusiveStartKey. */
int pl_dynamo_refuse_start_key(struct pl_dynamo_request *request, const struct pl_dynamo_node *node);

#endif
