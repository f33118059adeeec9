/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_COLD_H
#define PL_ENGINE_EXECUTE_COLD_H

#include "model/operation.h"
#include "storage/store/state.h"

/** The store keys that a prepared operation without children reads first. Without memory, its key is NULL. */
struct pl_store_range pl_cold_range(struct pl_operation *op, uint32_t partition_count);

/** True if those are not in the page cache. It looks only when `sampler` is due, which is always after it has found some. */
bool pl_cold_check(struct pl_cold_sampler *sampler, struct pl_snapshot *snapshot, uint32_t partition_count,
                   struct pl_operation *op);

#endif
