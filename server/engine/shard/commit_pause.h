/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_COMMIT_PAUSE_H
#define PL_ENGINE_SHARD_COMMIT_PAUSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/**
 * An entry of the log costs two syncs, two messages and many wake-ups, whatever it holds. If the next one is closed right after a
 * commit, the clients that were just answered miss it. So a busy leader *pauses* until they are back:
 *
 *     closed ───────▸ applied ┄┄┄ pause ┄┄┄▸ closed ───────▸ applied
 *                        ╰─ replies ─▸ next writes ─╯
 *
 * That saves processor time, and costs latency. So it is done only while commits mostly wait for a processor, which shows in that
 * the usual commit takes much longer than the quickest recent one. With a slow disk or a slow link even the quickest is slow, and
 * entries are so rare that their cost does not matter.
 *
 * Zeroes are a leader without a history. Times are of the monotonic clock.
 */
struct pl_commit_pause {
    uint64_t usual_ns;       /* a moving average of the time from closing an entry to applying it */
    uint64_t quickest_ns[2]; /* the least such time in this window and in the one before */
    uint64_t window_ns;      /* when this window began */
    uint64_t end_ns;         /* of the pause; 0: the last commit has begun none */
    size_t awaited_writes;   /* the pause ends early when so many have gathered */
};

enum { PL_FULL_ENTRY_WRITES = 8 }; /* no pause follows an entry with fewer */

struct pl_applied_entry {
    uint64_t closed_ns, applied_ns;
    size_t write_count;   /* in the entry */
    size_t waiting_count; /* writes that have arrived since it was closed */
};

/** Call this for each entry of the leader. It begins a pause if that is worthwhile. */
void pl_commit_pause_note(struct pl_commit_pause *pause, const struct pl_applied_entry *entry);

/** How much longer the next entry should gather, if it has `write_count` writes now. At most 4 ms. */
uint64_t pl_commit_pause_left_ns(const struct pl_commit_pause *pause, size_t write_count, uint64_t now_ns);

#endif
