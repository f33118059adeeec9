/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_REGION_READ_H
#define PL_ENGINE_EXECUTE_REGION_READ_H

#include "engine/execute/region_plan.h"
#include "engine/records/counters.h"
#include "engine/records/sequence.h"
#include "storage/store/state.h"

/** What a REGION_READ reads from. The caller sees to the lead and the ownership. */
struct pl_region_source {
    struct pl_snapshot *snapshot; /* renewed after `tables` were taken */
    const struct pl_tables *tables;
    const struct pl_sequences *sequences;
    struct pl_counters *counters;
    int64_t now_ms;
};

/** Run a prepared REGION_READ, on any thread, and set the reply's text. Returns the reply's `rc`. */
int pl_region_read(const struct pl_region_source *source, struct pl_operation *op);

/**
 * Look ahead along a prepared PULL for pages that are not in the page cache. If it begins with such, returns how many `ranges`
 * must be loaded first; their keys are in the operation's arena. Otherwise returns 0, and lets the pull end before them.
 * A LOOKUP has ranges if it is cold. A SCAN always has, so ask only once for each.
 */
uint32_t pl_region_find_cold(struct pl_snapshot *snapshot, const struct pl_tables *tables,
                             uint32_t partition_count, struct pl_operation *op,
                             struct pl_store_range ranges[PL_STORE_LOAD_MAX]);

#endif
