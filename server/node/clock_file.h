/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_CLOCK_FILE_H
#define PL_NODE_CLOCK_FILE_H

#include "base/trusted_clock.h"
#include "storage/disk/disk.h"

/**
 * DIR/clock carries doubt about the clock over a restart. It exists only while there is such doubt, and older releases ignore it.
 *
 *     nodes differ u8 ▸ regions differ u8 ▸ stepped_to_ms u64        (little-endian)
 */

/** A file that exists but cannot be read counts as a step, which ends like any other. */
struct pl_clock_suspicion pl_clock_file_read(const struct pl_disk *disk, const char *dir);

/** Write or remove the file, unless `*stored` equals `suspicion`. Waits for the disk. After a failure `*stored` equals none. */
int pl_clock_file_update(const struct pl_disk *disk, const char *dir, struct pl_clock_suspicion suspicion,
                         struct pl_clock_suspicion *stored);

#endif
