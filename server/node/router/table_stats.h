/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_ROUTER_TABLE_STATS_H
#define PL_NODE_ROUTER_TABLE_STATS_H

#include "engine/execute/read.h"
#include "engine/records/counters.h"
#include "engine/records/left_out.h"
#include "node/router/hot_keys.h"

struct cJSON;

/**
 * The figures of one table for STATS, added to the JSON object `to`:
 *
 *     "items": 12, "size_bytes": 3456,
 *     "throughput": { "read": { "units": 5, "left": 1500, "throttled": 0 }, "write": {...} },    (provisioned)
 *     "hot_keys": { "half_life_s": 60,
 *                   "requests": [ { "key": {"ChatID":"chat#1"}, "requests": 812 }, ... ],
 *                   "capacity": [ { "key": {"ChatID":"chat#1"}, "capacity": 406.5 }, ... ] },
 *     "indexes": { "ByUser": { "items": ..., "size_bytes": ..., "throughput": ..., "hot_keys": ... } }
 *
 * Hot keys are partition keys, the heaviest first, at most PL_TABLE_STATS_KEYS_MAX. A key with more than 1 /
 * PL_TABLE_STATS_KEYS_MAX of the total is always among them. Figures are estimates: "error" says by how much
 * one may be too high, where that is not 0. For a key longer than PL_SKETCH_KEY_MAX bytes, "begins" has its
 * beginning.
 *
 * An index that could not take some items when it was filled has "left_out": { "items": 12, "first": [ {
 * "key": {"Id":"poem-2"}, "error": "..." }, ... ] }.
 */
enum { PL_TABLE_STATS_KEYS_MAX = 16 };

/** Items are counted in the partitions of `span`. `left_out` and `hot_keys` may be NULL. PL_ENOMEM: some of it is missing. */
int pl_table_stats(const struct pl_table *table, struct pl_counters *counters, struct pl_span span,
                   struct pl_left_out *left_out, struct pl_hot_keys_set *hot_keys,
                   const struct pl_clock *clock, struct cJSON *to);

/** Add "migration" to `to` while the table has an unfinished one. The snapshot, which may be NULL, is renewed to find the error, and reset. */
int pl_table_stats_add_migration(const struct pl_table *table, struct pl_counters *counters,
                                 struct pl_span span, struct pl_snapshot *snapshot, struct cJSON *to);

#endif
