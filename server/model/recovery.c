/* SPDX-License-Identifier: MIT */
#include "model/recovery.h"

#include "model/table.h"

struct pl_recovery_window pl_recovery_window(const struct pl_table *table, int64_t now_ms)
{
    struct pl_recovery_window window;

    /* The present millisecond may still get writes. */
    window.latest_ms = table->backup.kind == PL_BACKUP_NONE ? now_ms - 1 : table->backup.created_ms;
    window.earliest_ms = window.latest_ms - table->recovery_days * PL_DAY_MS;
    if (window.earliest_ms < table->history.since_ms)
        window.earliest_ms = table->history.since_ms;
    if (window.latest_ms < window.earliest_ms)
        window.latest_ms = window.earliest_ms;
    return window;
}

/* Join `gaps[i]` and the next. Returns the new count. */
static uint32_t join(struct pl_history_gap *gaps, uint32_t count, uint32_t i)
{
    if (gaps[i + 1].before_ms > gaps[i].before_ms)
        gaps[i].before_ms = gaps[i + 1].before_ms;
    memmove(&gaps[i + 1], &gaps[i + 2], (count - i - 2) * sizeof *gaps);
    return count - 1;
}

static int64_t distance_ms(const struct pl_history_gap *first)
{
    return first[1].after_ms - first[0].before_ms;
}

bool pl_recovery_add_gap(struct pl_table_history *history, struct pl_history_gap gap)
{
    const struct pl_history_gap *known = pl_recovery_find_gap(history, gap.after_ms + 1);
    struct pl_history_gap all[PL_HISTORY_GAPS_MAX + 1];
    uint32_t count = history->gap_count + 1, at = history->gap_count, closest = 0;

    if (gap.before_ms <= gap.after_ms + 1 || (known != NULL && known->before_ms >= gap.before_ms))
        return false;
    memcpy(all, history->gaps, sizeof history->gaps);
    for (; at > 0 && all[at - 1].after_ms > gap.after_ms; at--)
        all[at] = all[at - 1];
    all[at] = gap;
    for (uint32_t i = 0; i + 1 < count;)
        if (distance_ms(&all[i]) < 0)
            count = join(all, count, i);
        else
            i++;
    for (uint32_t i = 1; i + 1 < count; i++)
        if (distance_ms(&all[i]) < distance_ms(&all[closest]))
            closest = i;
    history->gap_count = count > PL_HISTORY_GAPS_MAX ? join(all, count, closest) : count;
    memcpy(history->gaps, all, history->gap_count * sizeof *all);
    return true;
}

bool pl_recovery_remove_gaps(struct pl_table_history *history, int64_t from_ms, int64_t to_ms)
{
    uint32_t count = history->gap_count;

    history->gap_count = 0;
    for (uint32_t i = 0; i < count; i++)
        if (history->gaps[i].before_ms <= from_ms || history->gaps[i].before_ms > to_ms)
            history->gaps[history->gap_count++] = history->gaps[i];
    return history->gap_count < count;
}

const struct pl_history_gap *pl_recovery_find_gap(const struct pl_table_history *history, int64_t at_ms)
{
    for (uint32_t i = 0; i < history->gap_count; i++)
        if (history->gaps[i].after_ms < at_ms && at_ms < history->gaps[i].before_ms)
            return &history->gaps[i];
    return NULL;
}
