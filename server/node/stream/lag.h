/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_STREAM_LAG_H
#define PL_NODE_STREAM_LAG_H

#include "engine/records/progress.h"
#include "node/stream/trigger.h"

/** How far a trigger is behind: the number of records that it has still to handle, counted up to a limit. */
struct pl_lag {
    uint64_t records;
    uint64_t records_max; /* counting ends there */
    uint64_t estimated;   /* further records, judged by the sequence numbers that counting did not reach */
    int64_t oldest_ms;    /* the time of the oldest of them; 0: there is none */

    /* If set, the retries that this later declaration of the trigger still wants are not counted. */
    const struct pl_trigger *kept;
};

/**
 * Add the records of one partition that the trigger of `source` has not handled.
 * The snapshot must be renewed, and have no other walk. PL_ENOMEM, PL_ECORRUPT, PL_EIO: the
 * count is incomplete.
 */
int pl_lag_add(struct pl_snapshot *snapshot, const struct pl_trigger_source *source, uint16_t partition,
               const struct pl_slot_positions *positions, struct pl_lag *lag);

#endif
