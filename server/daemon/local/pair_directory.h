/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOCAL_PAIR_DIRECTORY_H
#define PL_DAEMON_LOCAL_PAIR_DIRECTORY_H

#include "storage/disk/disk.h"

/**
 * Which data directory belongs to which pair of access key and region. The client chooses both, so neither may be part of a path.
 * The directory's name is a hash, and its file `pair` holds the key's ID, a slash and the region.
 */

enum { PL_LOCAL_PAIR_BYTES_MAX = 256, PL_PAIR_DIRECTORY_NAME_BYTES = 33 /* with the final zero */ };

void pl_pair_directory_name(struct pl_bytes pair, char out[PL_PAIR_DIRECTORY_NAME_BYTES]);

/** Write the file `pair` in the existing directory at `path`. Waits for the disk. */
int pl_pair_directory_label(const char *path, struct pl_bytes pair, struct pl_reason *why);

/**
 * Add the pairs that have a directory in `folder` to `pairs`, which the caller frees. A directory is left out if its file is missing
 * or does not match its name.
 */
int pl_pair_directory_list(const char *folder, struct pl_names *pairs, struct pl_reason *why);

#endif
