/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_WORDING_H
#define PL_PROTOCOL_DYNAMO_WORDING_H

#include "protocol/dynamo/dynamo.h"

/**
 * The sentence of the request's failure `rc`, as DynamoDB words it in this call. The engine's own sentences
 * stay as they are for the line protocol and Lua. The result is the reply's own, or lies in `room`.
 */
const char *pl_dynamo_wording(const struct pl_dynamo_request *request, int rc, struct pl_reason *room);

#define PL_DYNAMO_TOO_DEEP                                                                                   \
    PL_NESTING_EXCEEDED ": Attributes in the item have nested levels beyond supported limit"
#define PL_DYNAMO_BAD_START "The provided starting key is invalid"

#endif
