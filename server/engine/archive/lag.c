/* SPDX-License-Identifier: MIT */
#include "engine/archive/lag.h"

#include <stdbool.h>

enum { SKEW_MS = 1000 }; /* by which stamps may be ahead of the wall clock, and still measure ages */

static int64_t larger(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* This part outlasts a restart. The last report has a time of the wall clock, even if the stamps are ahead of that. */
static int64_t stored_lag_ms(const struct pl_archive_lag_reading *now)
{
    if (now->through_ms == 0)
        return 0;
    return larger(
        0, larger(larger(now->wall_ms, now->stamp_ms) - now->through_ms, now->wall_ms - now->heard_ms));
}

uint64_t pl_archive_lag_update(struct pl_archive_lag *lag, const struct pl_archive_lag_reading *now)
{
    bool is_first = lag->read_ms == 0, has_advanced = now->through_ms > lag->through_ms;
    bool has_reached_marker = has_advanced && now->through_ms >= lag->marker_ms;
    int64_t stored_ms = stored_lag_ms(now);

    if (is_first && now->heard_ms > now->wall_ms + SKEW_MS)
        lag->complete_ms = now->monotonic_ms - now->wall_ms;
    else if (is_first || now->through_ms < lag->through_ms ||
             (has_advanced && now->stamp_ms <= now->wall_ms + SKEW_MS))
        lag->complete_ms = now->monotonic_ms - stored_ms;
    else if (has_reached_marker)
        lag->complete_ms = lag->marked_ms;
    if (is_first || has_reached_marker || now->stamp_ms <= lag->marker_ms) {
        lag->marker_ms = now->stamp_ms;
        lag->marked_ms = now->monotonic_ms;
    }
    lag->through_ms = now->through_ms;
    lag->read_ms = now->monotonic_ms;
    return (uint64_t)larger(stored_ms, now->monotonic_ms - lag->complete_ms);
}
