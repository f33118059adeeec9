/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_GATEWAY_FILES_H
#define PL_DAEMON_GATEWAY_FILES_H

#include "base/error.h"

/**
 * The files that the gateway serves: the JavaScript client under /perilune/, and those of --gateway-files. They are all in
 * memory, so no request reaches the file system. A set never changes, and any thread may use it.
 */
struct pl_public_files;

struct pl_public_file {
    char *path; /* decoded, from its first slash on */
    struct pl_bytes bytes;
    const char *type;
    char tag[20]; /* for ETag, with its quotes */
};

enum { PL_PUBLIC_FILES_MB_MAX = 64, PL_PUBLIC_FILES_COUNT_MAX = 100000 };

/**
 * Read all of `folder`, which may be NULL. Hidden files, and links that lead to one or out of the folder, are left out. This waits
 * for the disk. PL_ECONFIG: it is too large, or something cannot be read. PL_ENOMEM.
 */
[[nodiscard]] int pl_public_files_read(const char *folder, struct pl_public_files **out,
                                       struct pl_reason *why);

struct pl_public_files *pl_public_files_ref(struct pl_public_files *files);
/** NULL is allowed. */
void pl_public_files_unref(struct pl_public_files *files);

/** `path` is as a request has it. One that ends with a slash finds index.html there. NULL: there is no such file. */
const struct pl_public_file *pl_public_files_find(const struct pl_public_files *files, struct pl_bytes path);

/** A hash of the names, sizes and times of the files that would be read. 0: they cannot be listed. */
uint64_t pl_public_files_stamp(const char *folder);

/** Is `path`, which need not exist yet, `folder` or inside it? Links are followed. */
bool pl_public_files_would_expose(const char *folder, const char *path);

/** cmake/client_files.cmake makes the list. Its last element has no path. */
struct pl_client_source {
    const char *path, *text;
};

extern const struct pl_client_source pl_client_sources[];

#endif
