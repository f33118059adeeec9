/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_DISK_DISK_FORK_H
#define PL_STORAGE_DISK_DISK_FORK_H

#include "storage/disk/disk.h"

/**
 * Protects the files of a process from its forked children. A child shares its parent's open files and their locks,
 * but has its own copy of the memory that describes them. So any write by the child would damage the parent's data.
 *
 * In a child, a disk that the parent has bound is *inherited*. It refuses to open, write, rename or remove a file,
 * with PL_EIO. The descriptors that hold its locks are closed during the fork, so a lock ends with the parent.
 */

/** Bind the disk to this process, before a file is opened with it. Copies of the struct are bound too. PL_ENOMEM. */
int pl_disk_bind_to_process(struct pl_disk *disk);

/** True for a bound disk in a child of its process. It makes no system call. */
bool pl_disk_is_inherited(const struct pl_disk *disk);

/* For disk.c, which calls these for the files of a bound disk. */

/** Call this before the file is locked. PL_ENOMEM. */
int pl_disk_fork_add_lock(struct pl_file *file);

/** Call this before the file is closed. If it was added, it is unlocked. */
void pl_disk_fork_remove_lock(struct pl_file *file);

#endif
