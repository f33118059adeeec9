/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_CLOCK_JUMP_H
#define PL_ENGINE_SHARD_CLOCK_JUMP_H

#include "base/trusted_clock.h"
#include "model/tables.h"

/**
 * The last large step forward that a leader has believed. The clock was wrong either before that jump or after it, so the gaps of
 * histories (history_gaps.h) may cover both. If the jump is later undone exactly, it was the mistake, and the earlier times were right.
 * Zeroes: there is no such jump.
 */
struct pl_clock_jump {
    struct pl_clock_reading before; /* the last reading before it was believed */
    int64_t right_until_ms;         /* no write had a wrong time up to then */
    struct pl_tables *tables; /* a reference to those before the jump; NULL once the gaps are shortened */
    uint64_t undone_ns;       /* by the monotonic clock; 0: it is not undone */
};

void pl_clock_jump_forget(struct pl_clock_jump *jump);

/** True if `now` continues the time before the jump, within the noise of both readings and the drift of a clock. */
bool pl_clock_jump_is_undone(const struct pl_clock_jump *jump, struct pl_clock_reading now, int64_t noise_ms);

/** The table's history, in which the gaps that are newer than the jump begin no earlier than it. False: nothing changes. */
bool pl_clock_jump_shorten_gaps(const struct pl_clock_jump *jump, const struct pl_table *table,
                                struct pl_table_history *out);

#endif
