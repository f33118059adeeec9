/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_REPLICAS_H
#define PL_PROTOCOL_DYNAMO_REPLICAS_H

#include "protocol/dynamo/call.h"

/**
 * The ReplicaUpdates of UpdateTable. Each step is left out if it has nothing to do:
 *
 *     REGION ADD or REMOVE ─▸ ALTER for the overrides (metadata.h) ─▸ DESCRIBE
 *
 * The command comes first, so a replica that is refused leaves the table unchanged.
 */
extern const struct pl_dynamo_shape pl_dynamo_replica_updates;

/** Check the request's ReplicaUpdates, and begin the first step. Returns as a call's `begin`. */
int pl_dynamo_replicas_begin(struct pl_dynamo_request *request, const struct pl_table *table);

/** The command has succeeded: begin the next step. */
int pl_dynamo_replicas_continue(struct pl_dynamo_request *request);

/** True for another region that has the table, or is getting or leaving it. A detached table has no replicas. */
bool pl_dynamo_is_replica(const struct pl_global *global, const struct pl_incarnation *incarnation);

#endif
