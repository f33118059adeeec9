/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_METADATA_H
#define PL_PROTOCOL_DYNAMO_METADATA_H

#include "protocol/dynamo/call.h"

struct cJSON;

/**
 * The metadata of a table. It is stored under "dynamodb" (model/table.h), because this API returns it. The
 * server itself does not use it:
 *
 *     { "tags": {"k":"v"}, "table_class": "STANDARD", "sse": {"key":"arn:.."},
 *       "on_demand": {"read":10,"write":10}, "warm": {"read":12000,"write":4000},
 *       "on_demand_ms": 1700000000000,        when the table last became on demand
 *       "stream_ms": 1700000000000,           the label of a stream that was switched off
 *       "stream_tags": {"1700000000000": {"k":"v"}},   under the stream's label, so that no other stream has them
 *       "increase_ms": ..., "decrease_ms": ...    when its throughput was last raised and lowered
 *       "indexes": {"ByUser": {"on_demand": {..}, "warm": {..}, "increase_ms": ..., "decrease_ms": ...}},
 *       "replicas": {"eu-west-1": {"read":5, "on_demand": {..}, "table_class": .., "sse": {..}, "indexes": {..}}} }
 *
 * "replicas" has the overrides of each region. All regions store all of them, and each applies its own to its descriptions.
 *
 * It is changed by patches (RFC 7396), so a change names only the members that differ.
 */

/** The table's metadata, an empty object when there is none. The caller deletes it. NULL: no memory. */
struct cJSON *pl_dynamo_metadata_read(const struct pl_table *table);

/** The metadata of an index; NULL: none. */
const struct cJSON *pl_dynamo_metadata_index(const struct cJSON *metadata, struct pl_bytes index);

/** The overrides of a region; NULL: none. */
const struct cJSON *pl_dynamo_metadata_replica(const struct cJSON *metadata, struct pl_bytes region);

/** Replace members of `metadata` by the overrides of `region`. False: no memory. */
bool pl_dynamo_metadata_override(struct cJSON *metadata, struct pl_bytes region);

/** The WarmThroughput of a table or index: the requested one, but at least what it can serve anyway. */
struct pl_throughput pl_dynamo_metadata_warm(const struct cJSON *metadata, struct pl_throughput throughput);

/* What a new on-demand table can serve at once. */
enum { PL_DYNAMO_WARM_READS = 12000, PL_DYNAMO_WARM_WRITES = 4000 };

/** Writes members of the metadata from a request. */
struct pl_dynamo_metadata {
    struct pl_buf *out;
    const struct pl_table *patched; /* they change what is noted of this table; NULL: it is new */
    int64_t now_ms;                 /* of the change */
    bool started;                   /* something stands there: a comma goes before the next */
};

/**
 * The OnDemandThroughput and WarmThroughput of a table or index, `given`; nothing when both are absent. In a
 * patch, the first ends where ProvisionedThroughput begins, and the time of its change is noted.
 */
void pl_dynamo_metadata_write_limits(struct pl_dynamo_metadata *metadata, const struct pl_dynamo_node *given);

/** "on_demand" of an OnDemandThroughput. */
void pl_dynamo_metadata_write_on_demand(struct pl_dynamo_metadata *metadata,
                                        const struct pl_dynamo_node *given);

/** "indexes": the limits of each index in a list of indexes or index actions. */
void pl_dynamo_metadata_write_indexes(struct pl_dynamo_metadata *metadata,
                                      const struct pl_dynamo_node *indexes);

void pl_dynamo_metadata_write_text(struct pl_dynamo_metadata *metadata, const char *name,
                                   struct pl_bytes text);
void pl_dynamo_metadata_write_time(struct pl_dynamo_metadata *metadata, const char *name, int64_t ms);

/** "sse" of an SSESpecification: null when it is switched off. */
void pl_dynamo_metadata_write_sse(struct pl_dynamo_metadata *metadata,
                                  const struct pl_dynamo_node *specification);

/** The member `name`, of a list of Tags. */
void pl_dynamo_metadata_write_tags(struct pl_dynamo_metadata *metadata, const char *name,
                                   const struct pl_dynamo_node *tags);

#endif
