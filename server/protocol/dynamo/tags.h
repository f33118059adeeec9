/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_TAGS_H
#define PL_PROTOCOL_DYNAMO_TAGS_H

#include "protocol/dynamo/call.h"

/** Tags of a table or its stream: for CreateTable and for the calls about tags. They are metadata (metadata.h). */
enum { PL_DYNAMO_TAGS_MAX = 50 };

/** Check a list of Tags: 0, or the failure. */
int pl_dynamo_tags_check(struct pl_dynamo_request *request, const struct pl_dynamo_node *tags);

/** What ResourceArn names. */
struct pl_dynamo_resource {
    struct pl_bytes table_name;
    const struct pl_table
        *table; /* for a closed stream, its version of then; NULL: there is no such resource */
    bool is_stream;
};

/** PL_EINVALID when it is not the ARN of a table or a stream of this account. */
int pl_dynamo_find_resource(struct pl_dynamo_request *request, struct pl_dynamo_resource *out);

#endif
