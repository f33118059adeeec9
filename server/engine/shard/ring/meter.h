/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_METER_H
#define PL_ENGINE_SHARD_METER_H

#include "engine/move/mover.h"
#include "engine/shard/shard.h"
#include "storage/ring/usage.h"

/**
 * Measures a leader's usage (storage/ring/usage.h) once in each window. It costs a write nothing, because the shard numbers the
 * changes of each partition anyway. Zeroes are a meter that has not begun.
 */
struct pl_meter {
    uint64_t term, began_ns; /* of the window */
    uint32_t move_epoch;
    enum pl_move_state move_state;
    uint32_t first_change
        [PL_RING_PARTITIONS_MAX]; /* the low bits of each partition's number when the window began */
    struct pl_usage usage;
};

/** Call it a few times a second. An election or a step of a move discards what was measured, and so does a lack of memory. */
void pl_meter_tick(struct pl_meter *meter, struct pl_shard *shard, const struct pl_mover *mover,
                   uint64_t window_ms);

/** The change that was just made in the partition is no load. */
static inline void pl_meter_leave_out(struct pl_meter *meter, uint16_t partition)
{
    meter->first_change[partition]++;
}

#endif
