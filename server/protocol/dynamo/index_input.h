/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_INDEX_INPUT_H
#define PL_PROTOCOL_DYNAMO_INDEX_INPUT_H

#include "protocol/dynamo/key_schema.h"

/** An index to be created: a LocalSecondaryIndex, a GlobalSecondaryIndex or the action that creates one. */

/** Its keys must be valid, and fit the table's KeySchema. Their attributes are checked before. */
int pl_dynamo_local_index_check(struct pl_dynamo_request *request, const struct pl_dynamo_node *table_keys,
                                const struct pl_dynamo_node *index);

int pl_dynamo_projection_check(struct pl_dynamo_request *request, const struct pl_dynamo_node *index);

/** `"project":...` from a Projection. */
void pl_dynamo_projection_write(struct pl_buf *out, const struct pl_dynamo_node *projection);

/** The limits of a global index. It must have ProvisionedThroughput if, and only if, the table has one. */
int pl_dynamo_index_limits_check(struct pl_dynamo_request *request, const struct pl_dynamo_node *index);

/** Its member of a definition's "indexes". */
void pl_dynamo_index_write(struct pl_buf *out, const struct pl_dynamo_node *attributes,
                           const struct pl_dynamo_node *index, bool local);

/** `"throughput":{"read":5,"write":5}` from a ProvisionedThroughput. */
void pl_dynamo_throughput_write(struct pl_buf *out, const struct pl_dynamo_node *throughput);

/** 0, or the failure that the units are above the service's limit. */
int pl_dynamo_throughput_check(struct pl_dynamo_request *request, const struct pl_dynamo_node *throughput);

#endif
