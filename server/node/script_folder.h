/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_SCRIPT_FOLDER_H
#define PL_NODE_SCRIPT_FOLDER_H

#include "base/error.h"

/**
 * Pack (engine/script/modules/pack.h) the `.lua` files of a `--scripts` directory. If one of them requires a file, those in its
 * subdirectories are packed too, except for symbolic links that lead out of the directory. Names that begin with a
 * dot are ignored. Fails with PL_ECONFIG, PL_EIO or PL_ENOMEM.
 */
int pl_script_folder_pack(const char *path, struct pl_buf *packed, struct pl_reason *why);

/** The time of the newest file of a set that was just packed from `path`, in ms since 1970. */
int64_t pl_script_folder_modified_ms(const char *path, struct pl_bytes packed);

/**
 * If `why` says that require() has not found a file, add what the directory has in its place: a C library, a link that was
 * not followed, or a rock for another version of Lua. A packed set has no trace of these.
 */
void pl_script_folder_explain(const char *path, struct pl_reason *why);

/** Read a file into the empty `text`. Reading stops once `text` is longer than `bytes_max`. */
int pl_script_file_read(const char *path, size_t bytes_max, struct pl_buf *text, struct pl_reason *why);

struct pl_script_settings;

/** Replace `settings` by those of a `--script-settings` file, unless `path` is NULL. PL_ECONFIG or PL_ENOMEM. */
int pl_script_settings_read(struct pl_script_settings *settings, const char *path, struct pl_reason *why);

#endif
