/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_TRIGGER_STATS_H
#define PL_NODE_WORKER_TRIGGER_STATS_H

#include "engine/records/counters.h"
#include "node/worker/triggers.h"

struct cJSON;

/**
 * Add the table's triggers to `json`, for STATS. Lag and dead letters are those of `span`. Any thread. `triggers` may be NULL. So may
 * the snapshot, which belongs to the caller, and is renewed and reset here. PL_ENOMEM.
 */
int pl_triggers_stats(struct pl_triggers *triggers, struct pl_table *table, struct pl_counters *counters,
                      struct pl_span span, struct pl_snapshot *snapshot, struct cJSON *json);

#endif
