/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_ECHO_H
#define PL_PROTOCOL_DYNAMO_ECHO_H

#include "protocol/dynamo/input.h"

/**
 * Append a member's value as a violated constraint shows it. Without `as_json`, that is how Java prints
 * it: `{t=[WriteRequest(putRequest=null, deleteRequest=null)]}`. A long value is cut, and ends with "...".
 */
void pl_dynamo_echo(struct pl_buf *out, const struct pl_dynamo_node *node, bool as_json);

/** Append a member's name with its first letter in lower case. */
void pl_dynamo_echo_name(struct pl_buf *out, struct pl_bytes name);

#endif
