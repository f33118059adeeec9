/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_DISK_DISK_MEMORY_H
#define PL_STORAGE_DISK_DISK_MEMORY_H

#include "storage/disk/disk.h"

/**
 * A disk whose files are anonymous memory (memfd_create). Any thread may use it. The files end with the disk, or with the process.
 *
 * LMDB opens its files by name. So while the database is being opened, its folders exist in a temporary directory, with
 * links to the store. No data is written there.
 */
struct pl_disk_memory;

/** PL_ENOMEM; PL_EIO: there is no place for a temporary directory. */
int pl_disk_memory_new(struct pl_disk_memory **out, struct pl_reason *why);
/** NULL is allowed. */
void pl_disk_memory_free(struct pl_disk_memory *memory);

/** The disk's functions, and the path to use for a data directory. Both last as long as `memory`. */
struct pl_disk pl_disk_memory_functions(struct pl_disk_memory *memory);
const char *pl_disk_memory_path(const struct pl_disk_memory *memory);

bool pl_disk_is_memory(const struct pl_disk *disk);

/** Remove the temporary directory. No store can be opened afterwards. */
void pl_disk_memory_hide(struct pl_disk_memory *memory);

/** By how many bytes a file in memory that has `file_bytes` may still grow. Any thread. */
uint64_t pl_disk_memory_room(uint64_t file_bytes);

/**
 * From now on, the room in this process is the memory that is really free, less a reserve for requests and deletes. That is
 * for a server. A program that embeds a database may fill its memory with other things, and its small puts must still work.
 */
void pl_disk_memory_keep_reserve(void);

#endif
