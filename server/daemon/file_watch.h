/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_FILE_WATCH_H
#define PL_DAEMON_FILE_WATCH_H

#include <stdbool.h>
#include <stdint.h>

/** Notices that a file, or a pair of files that belong together, was written or replaced. Symbolic links are followed. */
struct pl_file_watch {
    const char *paths[2];
    uint64_t reported_hash, seen_hash; /* of the files' metadata */
    uint64_t seen_ms;                  /* when `seen_hash` last changed */
};

/** Call this before the files are read. The paths are borrowed, and may be NULL. */
void pl_file_watch_init(struct pl_file_watch *watch, const char *path, const char *other_path);

/** True once for each change, when the files have stayed the same for a second. `now_ms` is monotonic. */
bool pl_file_watch_poll(struct pl_file_watch *watch, uint64_t now_ms);

#endif
