/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_MAINTENANCE_PURGE_H
#define PL_ENGINE_MAINTENANCE_PURGE_H

#include "engine/execute/writer.h"
#include "engine/records/early_expiry.h"

/**
 * Deletes the tombstones of global tables once every other region has them. Age alone never suffices, so a missing region holds
 * them back until it returns or is removed.
 *
 * In each round, a partition with tombstones raises its horizon (engine/records/region_record.h) to what all regions had acknowledged
 * in this round and the one before. The second round lets the copies that regions pass on to each other arrive while they are
 * still duplicates.
 *
 * A round also revives the items that were kept after an early expiry elsewhere, unless they are about to expire here. So the
 * regions converge even if the time to live is switched off. In a table that is leaving, a round does only that.
 * Starts as zeroes with `period_ms`.
 */
struct pl_purge {
    uint32_t period_ms;
    uint32_t versions_id; /* the round's next table has this id or a higher one; 0: between two rounds */
    uint32_t partition;
    bool has_horizon; /* that partition's was raised in this round */
    struct pl_kept_walk kept;
};

/** The view must be renewed. Returns 1 if the round goes on, 0 if it is over, or an error. */
int pl_purge_step(struct pl_purge *purge, struct pl_writer *writer);

#endif
