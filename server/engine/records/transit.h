/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_TRANSIT_H
#define PL_ENGINE_RECORDS_TRANSIT_H

#include "engine/records/ownership.h"

/**
 * Finds what is in transit between groups: the records of queues (outbox.h) and of transactions (lock.h). The snapshot is
 * renewed, and its walk is used. With `ownership`, only the owned partitions count. PL_EIO, PL_ECORRUPT.
 */

/** Call `visit` for each record, in the order of the keys. A result other than 0 ends the walk, and is returned. */
int pl_transit_each(struct pl_snapshot *snapshot, const struct pl_ownership *ownership,
                    uint32_t partition_count,
                    int (*visit)(void *state, struct pl_bytes key, struct pl_bytes value), void *state);

struct pl_transit {
    uint64_t locks, commits, queued;
};

int pl_transit_count(struct pl_snapshot *snapshot, const struct pl_ownership *ownership,
                     uint32_t partition_count, struct pl_transit *out);

/** True if the snapshot may show half a transaction, or lack an index entry. A lock without a COMMIT changes nothing. */
static inline bool pl_transit_is_unsettled(struct pl_transit transit)
{
    return transit.commits > 0 || transit.queued > 0;
}

#endif
