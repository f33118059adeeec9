/* SPDX-License-Identifier: MIT */
#include "engine/shard/commit_pause.h"

#include "base/timed_wait.h"

#include <sys/param.h>

enum {
    PAUSE_COMMITS = 2, /* clients of other nodes need longer than one commit to come back */
    PAUSE_MS_MAX = 4,
    SLOW_COMMIT_MS = 2, /* if none is quicker, the disk or the link sets the pace */
    WINDOW_MS = 2000,
    AVERAGE_WEIGHT = 8,
};

static void measure(struct pl_commit_pause *pause, uint64_t took_ns, uint64_t now_ns)
{
    if (pause->usual_ns == 0) {
        pause->usual_ns = pause->quickest_ns[0] = pause->quickest_ns[1] = took_ns;
        pause->window_ns = now_ns;
    } else if (pl_timed_wait_passed(now_ns, pause->window_ns, WINDOW_MS)) {
        pause->window_ns = now_ns;
        pause->quickest_ns[1] = pause->quickest_ns[0];
        pause->quickest_ns[0] = took_ns;
    }
    pause->quickest_ns[0] = MIN(pause->quickest_ns[0], took_ns);
    /* One stall must not pass for lasting load. */
    took_ns = MIN(took_ns, 2 * PAUSE_MS_MAX * PL_MS_NS);
    pause->usual_ns = (pause->usual_ns * (AVERAGE_WEIGHT - 1) + took_ns) / AVERAGE_WEIGHT;
}

static bool waits_for_processor(const struct pl_commit_pause *pause)
{
    uint64_t quickest_ns = MIN(pause->quickest_ns[0], pause->quickest_ns[1]);

    return quickest_ns < SLOW_COMMIT_MS * PL_MS_NS && pause->usual_ns > 2 * quickest_ns;
}

void pl_commit_pause_note(struct pl_commit_pause *pause, const struct pl_applied_entry *entry)
{
    measure(pause, entry->applied_ns - entry->closed_ns, entry->applied_ns);
    pause->awaited_writes = entry->waiting_count + entry->write_count;
    pause->end_ns = entry->write_count >= PL_FULL_ENTRY_WRITES && waits_for_processor(pause)
                        ? entry->applied_ns + MIN(PAUSE_COMMITS * pause->usual_ns, PAUSE_MS_MAX * PL_MS_NS)
                        : 0;
}

uint64_t pl_commit_pause_left_ns(const struct pl_commit_pause *pause, size_t write_count, uint64_t now_ns)
{
    return write_count < pause->awaited_writes && now_ns < pause->end_ns ? pause->end_ns - now_ns : 0;
}
