/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_TAGS_H
#define PL_PROTOCOL_DYNAMO_TAGS_H

#include "protocol/dynamo/call.h"

/** Tags of a table: for CreateTable and for the calls about tags. They are metadata (metadata.h). */
enum { PL_DYNAMO_TAGS_MAX = 50 };

/** Check a list of Tags: 0, or the failure. */
int pl_dynamo_tags_check(struct pl_dynamo_request *request, const struct pl_dynamo_node *tags);

/** The table that ResourceArn names. PL_EINVALID when it is no table's ARN, or there is no such table. */
int pl_dynamo_find_resource(struct pl_dynamo_request *request, const struct pl_table **out);

#endif
