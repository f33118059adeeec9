/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_AUTHORIZE_H
#define PL_PROTOCOL_DYNAMO_AUTHORIZE_H

#include "protocol/dynamo/dynamo.h"

/**
 * Require all that a call needs from `request->access`, before the call begins. It looks only at the input: a call that
 * fails on this node's tables may still be forwarded, and succeed on the leader's.
 *
 * PL_EDENIED, or PL_EINVALID for a statement that cannot be parsed, with the message in `request->op`; PL_ENOMEM.
 */
int pl_dynamo_authorize(struct pl_dynamo_request *request);

#endif
