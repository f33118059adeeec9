/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_FORMAT_FILE_H
#define PL_CLI_FORMAT_FILE_H

#include "base/folder.h"

#include <stdio.h>

/** Files and folders of the person who runs a command. Every failure has a sentence that names the path. */

/** True if `path` (may be NULL) ends with `extension`, such as ".csv", in any letter case. A final ".gz" is ignored. */
bool pl_path_has_extension(const char *path, const char *extension);

/** True for a folder, and for a regular file that has a name of its own. `path` may be NULL. */
bool pl_path_can_be_read_again(const char *path);

bool pl_folder_has(const char *folder, const char *name);
/** Count the subfolders of `parent` that contain `name`. If there are any, `found` receives the path of one. */
unsigned pl_folder_search(const char *parent, const char *name, char found[PATH_MAX]);

/**
 * Follow symbolic links to the name under which a regular file exists or can be created. False: `path` cannot be
 * replaced by renaming, because it is a device, a pipe or an open descriptor such as /dev/stdout.
 */
bool pl_file_resolve(const char *path, char out[PATH_MAX]);

/** Append all of a file. PL_ENOTFOUND; PL_ELIMIT: it has more than `bytes_max`. */
int pl_file_read(const char *path, size_t bytes_max, struct pl_buf *out, struct pl_reason *why);

/** $TMPDIR, or else /var/tmp, which is not in memory. */
const char *pl_temporary_folder(void);
/** A file without a name in that folder. The caller closes it. */
int pl_file_open_temporary(FILE **out, struct pl_reason *why);
/** A new, private folder in the same place. The caller removes it. */
int pl_folder_make_temporary(char out[PATH_MAX], struct pl_reason *why);
/** As pl_file_failed(), for such a file. */
int pl_file_temporary_failed(struct pl_reason *why);

#endif
