/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_TRANSACT_H
#define PL_PROTOCOL_DYNAMO_TRANSACT_H

#include "protocol/dynamo/call.h"

/** What transactions of actions and of statements share. */

/** Give `request->op`, which has its `report`, the ClientRequestToken and the members that a repetition must have too. */
void pl_dynamo_take_token(struct pl_dynamo_request *request);

/** `"Responses":[{"Item":{..}},{}]`, appended to the body. */
void pl_dynamo_responses_write(struct pl_dynamo_request *request);

/** `{"Code":..,"Message":..,"Item":..}` of one operation of a transaction, or of a batch of statements. */
void pl_dynamo_reason_write(struct pl_buf *out, const struct pl_dynamo_request *request,
                            const struct pl_operation *op);

/** The failure of a transaction, with its reasons when it was cancelled. Returns that failure, or PL_ENOMEM. */
int pl_dynamo_cancelled(struct pl_dynamo_request *request);

#endif
