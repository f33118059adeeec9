/* SPDX-License-Identifier: MIT */
#include "engine/shard/recovery/clock_jump.h"

#include <stdlib.h>

enum { DRIFT_DIVISOR = 10000, DRIFT_MS_MAX = 1000 };

void pl_clock_jump_forget(struct pl_clock_jump *jump)
{
    pl_tables_unref(jump->tables);
    *jump = (struct pl_clock_jump){ 0 };
}

bool pl_clock_jump_is_undone(const struct pl_clock_jump *jump, struct pl_clock_reading now, int64_t noise_ms)
{
    int64_t elapsed_ms = (int64_t)((now.monotonic_ns - jump->before.monotonic_ns) / 1000000);
    int64_t drift_ms = elapsed_ms / DRIFT_DIVISOR < DRIFT_MS_MAX ? elapsed_ms / DRIFT_DIVISOR : DRIFT_MS_MAX;

    return jump->right_until_ms != 0 &&
           llabs(now.wall_ms - jump->before.wall_ms - elapsed_ms) <= 2 * noise_ms + drift_ms;
}

bool pl_clock_jump_shorten_gaps(const struct pl_clock_jump *jump, const struct pl_table *table,
                                struct pl_table_history *out)
{
    const struct pl_table *old = pl_tables_find_stored(jump->tables, table->id);
    const struct pl_table_history *history = &table->history;

    if (old == NULL || old->history.id != history->id)
        return false;
    *out = *history;
    out->gap_count = 0;
    for (uint32_t i = 0; i < old->history.gap_count; i++) {
        if (old->history.gaps[i].before_ms == INT64_MAX) /* a rejoin, which may have ended since */
            return false;
        if (old->history.gaps[i].before_ms > history->since_ms)
            pl_recovery_add_gap(out, old->history.gaps[i]);
    }
    for (uint32_t i = 0; i < history->gap_count; i++) {
        struct pl_history_gap gap = history->gaps[i];

        if (gap.after_ms < jump->right_until_ms)
            gap.after_ms = jump->right_until_ms;
        pl_recovery_add_gap(out, gap);
    }
    return out->gap_count != history->gap_count ||
           memcmp(out->gaps, history->gaps, out->gap_count * sizeof *out->gaps) != 0;
}
