/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_FAILURE_H
#define PL_PROTOCOL_DYNAMO_FAILURE_H

#include "protocol/dynamo/dynamo.h"

/**
 * The body and status of an error, in place of whatever the body held:
 *
 *     {"__type":"com.amazonaws.dynamodb.v20120810#ResourceNotFoundException","message":"..."}
 *
 * The type is request->error_type or, without one, follows from `rc`. The sentence is request->sentence or,
 * without one, the reply's in DynamoDB's wording (wording.h).
 */
void pl_dynamo_failure_write(struct pl_dynamo_request *request, int rc);

/** Append the member "Duplicate", after a comma, if a unique index has refused `op`, or "Refusal" if the refusal has a code. */
void pl_dynamo_refusal_write(struct pl_buf *out, const struct pl_operation *op);

#endif
