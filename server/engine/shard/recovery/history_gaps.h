/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_HISTORY_GAPS_H
#define PL_ENGINE_SHARD_HISTORY_GAPS_H

#include "engine/shard/recovery/clock_steps.h"
#include "engine/shard/shard.h"

/**
 * After a clock was ahead, writes have times that have not come yet, and a restore to an earlier time would undo them. The history
 * shows that only until those times come. So each group's leader looks for them, and the meta group stores them as gaps of the
 * table (model/recovery.h). The other groups repeat this RPC until their catalog has the gap:
 *
 *     PL_GROUP_RPC_HISTORY_GAP   history id u32 ▸ after_ms u64 ▸ before_ms u64
 *
 * Until then a gap is also pending (model/pending_gaps.h), so that a later leader of the meta group can store it.
 *
 * The clocks of members may differ by some seconds, so times that are only that far ahead show no gap. Instead the leader notices
 * when its own clock steps back, or is behind the records that it takes over, and suspects the times in between. If the step back
 * undoes a step forward, or soon follows one or the start, the clock has been ahead since then, and the gap begins there.
 *
 * A clock that is behind makes a history look the same. When it is corrected it jumps over the gap, which is then removed. The gaps
 * from before it fell behind stay. But the writes that were made meanwhile have times that are too early, so a restore would
 * include them too soon. If a step forward is believed while the clock is unverified (struct pl_lag_watch), those times become a gap.
 *
 * Storing a gap takes a moment. So before a restore to a time, the meta group
 * asks itself and each other group whether that time is in a gap that is not stored yet:
 *
 *     PL_GROUP_RPC_ASK_GAP       question u64 ▸ history id u32 ▸ at_ms u64
 *     PL_GROUP_RPC_TELL_GAP      question u64 ▸ after_ms u64 ▸ before_ms u64        zeroes: it is in none
 */

struct pl_gap_watch {
    struct pl_clock_steps steps;
    uint64_t looked_ns; /* 0: never */
    int64_t looked_ms;  /* the wall time then */
    bool is_set_back;   /* at the last look, a step back was in doubt */
    bool is_unstored;   /* the last look found a gap that the catalog lacks */
    /* The tables when the clock was last known not to be behind. May be NULL. */
    struct pl_tables *before_behind;
    uint64_t warned_ns;                /* that a gap cannot be stored yet; 0: never */
    struct pl_gap_question *questions; /* the restores that wait for answers */
    struct pl_history_gap lost;        /* see pl_shard_report_lost_history(); zeroes: none */
};

/** Call this with each tick. It runs while the clock is in doubt too, and tries again after a failure. */
void pl_shard_watch_history_gaps(struct pl_shard *shard, uint64_t now_ns);

/** This database is an old copy. The next ticks give all its histories the gap, and keep trying for a minute. */
void pl_shard_report_lost_history(struct pl_shard *shard, struct pl_history_gap gap);

/** The time after which histories may have gaps that the catalog lacks. INT64_MAX: none is known. */
int64_t pl_shard_unstored_gaps_begin_ms(struct pl_shard *shard);

/** The leader has received the body of that RPC. */
void pl_shard_take_history_gap(struct pl_shard *shard, struct pl_bytes body);

/** The meta group's leader is about to evaluate a RECOVER. 0: it may. 1: the operation waits for the answers. Or why it is refused. */
int pl_shard_ask_about_gaps(struct pl_shard *shard, struct pl_operation *op);

/** Call this in each turn while there are `questions`. It repeats them, and evaluates or refuses their operations. */
void pl_shard_step_gap_questions(struct pl_shard *shard);

/** A leader has received the body of PL_GROUP_RPC_ASK_GAP, or of PL_GROUP_RPC_TELL_GAP. */
void pl_shard_answer_about_gap(struct pl_shard *shard, struct pl_bytes body);
void pl_shard_take_gap_answer(struct pl_shard *shard, uint16_t from, struct pl_bytes body);

#endif
