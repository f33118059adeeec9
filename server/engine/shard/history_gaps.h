/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_HISTORY_GAPS_H
#define PL_ENGINE_SHARD_HISTORY_GAPS_H

#include "engine/shard/shard.h"

/**
 * After a clock was ahead, writes have times that have not come yet, and a restore to an earlier time would undo them. The history
 * shows that only until those times come. So each group's leader looks for them, and the meta group stores them as gaps of the
 * table (model/recovery.h). The other groups repeat this RPC until their catalog has the gap:
 *
 *     PL_GROUP_RPC_HISTORY_GAP   history id u32 ▸ after_ms u64 ▸ before_ms u64
 *
 * The clocks of members may differ by some seconds, so times that are only that far ahead show no gap. Instead the leader notices
 * when its own clock steps back, or is behind the records that it takes over, and suspects the times in between.
 *
 * A clock that is behind makes a history look the same. When it is corrected it jumps over the gap, which is then removed.
 */
struct pl_gap_watch {
    uint64_t looked_ns; /* 0: never */
    int64_t looked_ms;  /* the wall time then */
    uint64_t ticked_ns; /* 0: never */
    int64_t ticked_ms;
    int64_t
        stepped_from_ms; /* before a recent step forward that was too small for doubt; 0: there was none */
    struct pl_history_gap suspect; /* zeroes: none */
    struct pl_history_gap lost;    /* see pl_shard_report_lost_history(); zeroes: none */
};

/** Call this with each tick. It runs while the clock is in doubt too, and tries again after a failure. */
void pl_shard_watch_history_gaps(struct pl_shard *shard, uint64_t now_ns);

/** This database is an old copy. The next ticks give all its histories the gap, and keep trying for a minute. */
void pl_shard_report_lost_history(struct pl_shard *shard, struct pl_history_gap gap);

/** The leader has received the body of that RPC. */
void pl_shard_take_history_gap(struct pl_shard *shard, struct pl_bytes body);

#endif
