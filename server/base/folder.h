/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_FOLDER_H
#define PL_BASE_FOLDER_H

#include "base/error.h"

#include <limits.h>

/** Folders outside a data directory, such as that of a backup. The message of every failure names the path. */

/** "cannot VERB PATH: " and what errno says. Returns the failure. */
int pl_file_failed(const char *verb, const char *path, struct pl_reason *why);

/** PL_EINVALID: the path would be too long. */
int pl_path_format(char out[PATH_MAX], struct pl_reason *why, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/** Remove a folder with its contents, as far as that is possible. Links are not followed. False: see errno. */
bool pl_folder_remove(const char *path);

/** Make the name `path` durable. */
int pl_file_sync_name(const char *path, struct pl_reason *why);

/**
 * A folder that is filled completely or not at all. Its files are made in a subfolder and moved up at the
 * end, so FOLDER may be a mount point. What a killed process has left there is removed by the next one.
 */
struct pl_new_folder {
    const char *path;
    char staging[PATH_MAX]; /* where the caller makes the files, and syncs them */
    int fd;                 /* of `path`, locked */
    bool created;
};

/** `path` is kept. PL_EINUSE: it is not empty, or another process is filling it. */
int pl_new_folder_open(struct pl_new_folder *folder, const char *path, struct pl_reason *why);

/** If `rc` is 0, move the files up, `last` after all others. Otherwise remove them. Returns the first failure. */
int pl_new_folder_close(struct pl_new_folder *folder, int rc, const char *last, struct pl_reason *why);

/** True for a regular file that all users of the machine may read or write, so that it must hold no secret. */
bool pl_file_is_open_to_all(const char *path);

#endif
