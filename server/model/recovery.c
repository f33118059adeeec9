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
