/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_SETTINGS_H
#define PL_PROTOCOL_DYNAMO_SETTINGS_H

#include "protocol/dynamo/call.h"

/**
 * What CreateTable, UpdateTable and the other calls that change a table share. Each check returns 0 or PL_EINVALID,
 * and leaves the sentence where pl_dynamo_invalid() does (call.h).
 */

/** The upper limit for capacity, in whichever parameter it is given. */
#define PL_DYNAMO_UNITS_MAX INT64_C(1000000000000)

/** An SSESpecification and a TableClass. Each may be absent (NULL). */
int pl_dynamo_sse_check(struct pl_dynamo_request *request, const struct pl_dynamo_node *specification);
int pl_dynamo_table_class_check(struct pl_dynamo_request *request, struct pl_bytes table_class);

/**
 * An OnDemandThroughput of the table or, when `index` is not empty, of that index. `provisioned`: the table
 * is or will be provisioned. `removable`: -1 removes a limit.
 */
int pl_dynamo_on_demand_check(struct pl_dynamo_request *request, const struct pl_dynamo_node *throughput,
                              struct pl_bytes index, bool provisioned, bool removable);

/** A WarmThroughput of a new table or index with this ProvisionedThroughput; NULL: on demand. */
int pl_dynamo_warm_check(struct pl_dynamo_request *request, const struct pl_dynamo_node *warm,
                         struct pl_bytes index, const struct pl_dynamo_node *provisioned);
/** A WarmThroughput of an existing table or index, which has `current`. */
int pl_dynamo_warm_change_check(struct pl_dynamo_request *request, const struct pl_dynamo_node *warm,
                                struct pl_bytes index, struct pl_throughput current);

/** True when the structure is there and is not empty. */
bool pl_dynamo_has_members(const struct pl_dynamo_node *structure);

/** The name of a stream's view in a definition: "new_image" for NEW_IMAGE. */
struct pl_bytes pl_dynamo_stream_view(struct pl_bytes view_type);

/** The table that TableName names. PL_EINVALID when there is none, with the sentence that calls about tables use. */
int pl_dynamo_find_table(struct pl_dynamo_request *request, const struct pl_table **out);

/** Continue with an ALTER of the table, whose patch is in request->bytes. PL_DYNAMO_GO_ON or PL_ENOMEM. */
int pl_dynamo_alter(struct pl_dynamo_request *request, const struct pl_table *table);

/** 0, or a ResourceInUseException when the table is shown as being created or updated. */
int pl_dynamo_check_idle(struct pl_dynamo_request *request, const struct pl_table *table);

#endif
