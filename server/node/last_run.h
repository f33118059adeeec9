/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_LAST_RUN_H
#define PL_NODE_LAST_RUN_H

#include "base/trusted_clock.h"
#include "storage/disk/disk.h"

/**
 * DIR/data/.last-run holds the time at which a server last ran, so that the next start can check its clock against that:
 *
 *     trusted_ms u64 ▸ slow_since_ms u64 ▸ slow_until_ms u64        (little-endian)
 *
 * It can only delay deletions, so it is not synced, and failures are ignored. Older releases ignore it too. It is not directly in DIR,
 * because they refuse to rebuild a member that has an unknown file there. It is hidden, because scripts take every file in DIR/data for a store's.
 */
struct pl_last_run {
    int64_t trusted_ms; /* a time of the last hour in which the clock was trusted; 0: unknown */
    int64_t slow_since_ms, slow_until_ms; /* the latest stamps, if they may be too early; otherwise 0 */
};

/** Read the file, and tell `trust` what follows from it. A missing or malformed file gives zeroes. */
struct pl_last_run pl_last_run_load(const struct pl_disk *disk, const char *dir,
                                    struct pl_trusted_clock *trust);

/** Call this with each tick. It writes once an hour, every few seconds while the clock may be slow, and if `is_closing`. */
void pl_last_run_update(struct pl_last_run *stored, const struct pl_disk *disk, const char *dir,
                        struct pl_trusted_clock *trust, bool is_closing);

#endif
