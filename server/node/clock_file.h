/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_CLOCK_FILE_H
#define PL_NODE_CLOCK_FILE_H

#include "base/trusted_clock.h"
#include "model/pending_gaps.h"
#include "storage/disk/disk.h"

/**
 * DIR/clock carries doubt about the clock, pending gaps and leaps over a restart. It exists only while there are any, and older releases
 * ignore it. Numbers are little-endian. A file may end after `stepped_to_ms`, the gaps or the spell.
 *
 *     nodes differ u8 ▸ regions differ u8 ▸ stepped_to_ms u64 ▸
 *     the step: size_ms u64 ▸ offset_ms u64 ▸ at_ms u64 ▸ since_ms u64 ▸ gaps (model/pending_gaps.h), padded to their most ▸
 *     the slow spell: after_ms u64 ▸ until_ms u64 ▸ lag_ms u64 ▸ leaps (base/clock_leaps.h), padded to their most
 */
struct pl_clock_file {
    struct pl_clock_suspicion suspicion;
    struct pl_gap_list gaps;
    struct pl_slow_spell spell;
    struct pl_clock_leaps leaps;
};

/** A file that exists but cannot be read counts as a step, which ends like any other. */
struct pl_clock_file pl_clock_file_read(const struct pl_disk *disk, const char *dir);

/** Write or remove the file, unless `*stored` equals `*next`. Waits for the disk. After a failure `*stored` equals none. */
int pl_clock_file_update(const struct pl_disk *disk, const char *dir, const struct pl_clock_file *next,
                         struct pl_clock_file *stored);

#endif
