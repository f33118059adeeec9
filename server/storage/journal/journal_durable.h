/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_JOURNAL_JOURNAL_DURABLE_H
#define PL_STORAGE_JOURNAL_JOURNAL_DURABLE_H

#include "storage/journal/journal_segment.h"

/**
 * The file `durable` lies beside the segments, and holds a position up to which the journal has been synced.
 * Without it, the loss of the last records or of the last segment would look like a write that a crash
 * interrupted.
 *
 *     0 the journal's identity   8 position   16 checksum, XXH3-64 over the 16 before      (u64, little-endian)
 *
 * The file is written after each sync of the journal, before the writes are acknowledged. So it is current
 * after the process was killed. It is synced less often, because that takes as long as the journal's own sync.
 * After a power loss it can therefore be behind the journal, but never ahead.
 *
 * Older versions ignore the file. That only leaves it further behind, unless they cut a damaged journal.
 */

/** What the file says. Both are 0 if it is missing, incomplete or damaged. */
struct pl_journal_durable_facts {
    uint64_t identity;
    uint64_t position;
};

/** The open file, which one thread uses at a time. Zeroed memory is a closed file. */
struct pl_journal_durable_file {
    struct pl_file *file; /* NULL: nothing is recorded */
    uint64_t written;     /* the position that was last written */
    uint64_t synced;      /* the position that was last synced */
};

/** Fails only with PL_ENOMEM, or if the file exists and cannot be read. */
int pl_journal_durable_read(const struct pl_journal_files *files, struct pl_journal_durable_facts *facts,
                            struct pl_reason *why);

/**
 * Open or create the file. The caller syncs its name. A disk that is in memory, read-only or too full for a
 * new file is no failure: `durable` then stays closed, and each write with `must_sync` tries again.
 */
int pl_journal_durable_open(const struct pl_journal_files *files, struct pl_journal_durable_file *durable,
                            struct pl_reason *why);

/**
 * Record that the journal has been synced up to `position`. With `must_sync`, wait until the disk has the
 * file too. A full disk is no failure, because deletes must go on: the next call tries again.
 */
int pl_journal_durable_write(const struct pl_journal_files *files, struct pl_journal_durable_file *durable,
                             uint64_t position, bool must_sync, struct pl_reason *why);

/** Sync the file if possible, and close it. */
void pl_journal_durable_close(const struct pl_journal_files *files, struct pl_journal_durable_file *durable);

/** Remove the file durably, when the journal is cut on purpose. A missing file counts as removed. */
int pl_journal_durable_remove(const struct pl_journal_files *files, struct pl_reason *why);

#endif
