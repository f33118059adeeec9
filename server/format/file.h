/* SPDX-License-Identifier: MIT */
#ifndef PL_FORMAT_FILE_H
#define PL_FORMAT_FILE_H

#include "base/error.h"

#include <limits.h>
#include <stdio.h>

/** Files and folders of the person who runs a command. Every failure has a sentence that names the path. */

/** "cannot VERB PATH: " and what errno says. Returns the failure. */
int pl_file_failed(const char *verb, const char *path, struct pl_reason *why);

/** PL_EINVALID: the path would be too long. */
int pl_path_format(char out[PATH_MAX], struct pl_reason *why, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/** Append all of a file. PL_ENOTFOUND; PL_ELIMIT: it has more than `bytes_max`. */
int pl_file_read(const char *path, size_t bytes_max, struct pl_buf *out, struct pl_reason *why);

/** A file without a name in $TMPDIR, or else in /var/tmp, which is not in memory. The caller closes it. */
int pl_file_open_temporary(FILE **out, struct pl_reason *why);
/** As pl_file_failed(), for such a file. */
int pl_file_temporary_failed(struct pl_reason *why);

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

#endif
