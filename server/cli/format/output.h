/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_FORMAT_OUTPUT_H
#define PL_CLI_FORMAT_OUTPUT_H

#include "cli/format/file.h"

/**
 * A file that appears, durable, when it is complete; until then it is PATH.unfinished. A symbolic link is
 * followed. Standard output, pipes and devices are written to directly, and a terminal gets control characters
 * escaped. A name that ends in .gz is compressed.
 */
struct pl_output {
    struct pl_buf pending; /* the caller appends here, and calls pl_output_drain() */
    const char *name;
    char staging[PATH_MAX]; /* empty: written directly */
    char target[PATH_MAX];  /* what `staging` is renamed to */
    bool is_terminal;
    int fd;
    struct gzFile_s *gzip;
};

/** `path` is kept; NULL: standard output. */
int pl_output_open(struct pl_output *output, const char *path, struct pl_reason *why);

/** Write what is pending, once that is worth a system call. */
int pl_output_drain(struct pl_output *output, struct pl_reason *why);

/** If `rc` is 0, complete the file. Otherwise remove it. Returns the first failure. */
int pl_output_close(struct pl_output *output, int rc, struct pl_reason *why);

/** Open, write and close the file `name` in `folder`. */
int pl_output_write_file(const char *folder, const char *name, struct pl_bytes text, struct pl_reason *why);

#endif
