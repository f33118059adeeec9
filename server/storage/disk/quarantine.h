/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_DISK_QUARANTINE_H
#define PL_STORAGE_DISK_QUARANTINE_H

#include "storage/disk/datadir.h"

/**
 * Keeps the files of a damaged cluster member in DIR/damaged while a new replica is built in DIR.
 *
 * `format` moves first, so the old member cannot start again with a part of its files. After a crash
 * pl_quarantine_resume() moves the rest. In all functions `path` is DIR; they wait for the disk and fail as disk.h says.
 */

/** The folder in DIR for files that are kept until a person deletes them. Each of its subfolders is a data directory. */
#define PL_QUARANTINE_REMOVED "removed"

/**
 * Could the files be set aside? PL_EINUSE: an earlier rebuild has not finished. PL_EFULL: a second copy does not fit.
 * PL_ECONFIG: the journal or the store is a link or a mount point. Changes nothing.
 */
int pl_quarantine_check(const struct pl_disk *disk, const char *path, struct pl_reason *why);

/** Check, and set the files aside. PL_ELOCKED: the directory is open. */
int pl_quarantine_begin(const struct pl_disk *disk, const char *path, struct pl_reason *why);

/**
 * Call this before a member's directory is opened. Completes an interrupted move or deletion. `former` gets the
 * identity of the files that are set aside, or zeroes if there are none.
 */
int pl_quarantine_resume(const struct pl_disk *disk, const char *path, struct pl_datadir_facts *former,
                         struct pl_reason *why);

/** Delete the files that are set aside. The directory may be open. */
int pl_quarantine_discard(const struct pl_disk *disk, const char *path, struct pl_reason *why);

/** False only if the files that are set aside certainly include no store and no journal. */
bool pl_quarantine_has_replica(const struct pl_disk *disk, const char *path);

/** Move the files that are set aside to DIR/removed/N, with the first N that is free. The directory may be open. */
int pl_quarantine_retain(const struct pl_disk *disk, const char *path, struct pl_reason *why);

/** Delete the files of a member that has no data, so that the directory counts as new. It must be closed. */
int pl_quarantine_erase(const struct pl_disk *disk, const char *path, struct pl_reason *why);

#endif
