/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_FENCE_FILE_H
#define PL_NODE_FENCE_FILE_H

#include "model/fence.h"
#include "storage/disk/disk.h"

/**
 * DIR/fence exists while the node's fence is up, and holds the incarnations that are admitted. Older releases ignore it.
 * These functions wait for the disk.
 */
struct pl_fence_file {
    bool exists;
    /* Admitted incarnations are only ever added, so the file's length shows whether it is up to date. */
    size_t bytes;
};

/** Make the next start raise the fence, with no table admitted. Errors of the disk. */
int pl_fence_file_create(const struct pl_disk *disk, const char *dir, struct pl_reason *why);

/** Raise the fence if the file exists. Errors of the disk; PL_ENOMEM. */
int pl_fence_file_load(struct pl_fence_file *stored, const struct pl_disk *disk, const char *dir,
                       struct pl_fence *fence, struct pl_reason *why);

/** Write or remove the file if the fence has changed. After a failure the next call tries again. */
void pl_fence_file_update(struct pl_fence_file *stored, const struct pl_disk *disk, const char *dir,
                          struct pl_fence *fence);

#endif
