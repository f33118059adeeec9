/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DAX_EXPRESSION_H
#define PL_PROTOCOL_DAX_EXPRESSION_H

#include "protocol/dax/translation.h"

/**
 * DAX clients parse expressions, and send their trees. These functions print a tree as text again, with new placeholders,
 * as a member of the open object in `call->json`. `encoded` is a CBOR byte string. If it is null or empty, they print nothing.
 */
void pl_dax_print_condition(struct pl_dax_call *call, const char *member, struct pl_bytes encoded);
void pl_dax_print_update(struct pl_dax_call *call, struct pl_bytes encoded);

/**
 * Returns the paths, for pl_dax_write_projection(). DynamoDB closes the gaps in a projected list, so its answer would not
 * say which element is which. The printed paths therefore end before their first index.
 */
struct pl_dax_path *pl_dax_print_projection(struct pl_dax_call *call, struct pl_bytes encoded);

/** After an object's last expression: print ExpressionAttributeNames and ExpressionAttributeValues. */
void pl_dax_print_placeholders(struct pl_dax_call *call);

#endif
