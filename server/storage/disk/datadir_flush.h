/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_DISK_DATADIR_FLUSH_H
#define PL_STORAGE_DISK_DATADIR_FLUSH_H

#include "storage/disk/datadir.h"

/**
 * List a shard in the file `format` as having an unfinished flush, or take it off that list. Releases without staged flushes take the
 * list for an unknown feature, and refuse the directory. Any thread. Waits for the disk, unless the file says so already.
 * After a failure the file has the old list or the new one. PL_ELIMIT: the list is full.
 */
int pl_datadir_set_flushing(struct pl_datadir *dir, uint32_t shard, bool is_flushing, struct pl_reason *why);
bool pl_datadir_is_flushing(struct pl_datadir *dir, uint32_t shard);

#endif
