/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TRANSFER_DIRECTORY_H
#define PL_CLI_TRANSFER_DIRECTORY_H

#include "base/error.h"

/**
 * A data directory at rest, served to this process alone over a pair of sockets. So every command is a client of
 * the line protocol, wherever the data is. Triggers, expiry and the trimming of streams are left to the next server,
 * which has the settings for them.
 */
struct pl_directory;
struct pl_shard;

struct pl_directory_options {
    const char *path, *scripts; /* outlive the directory */
    bool writes;
    bool fills_indexes; /* that a command adds, and any others */
    const char
        *filled_table; /* into which the command could write directly (directory_fill.h); may be NULL */
    const char *const *companions; /* directories of other nodes of its cluster, which BACKUP reads too */
    size_t companion_count;
    struct pl_rescue
        *rescue; /* serve what is readable of damaged stores (storage/store/rescue.h); may be NULL */
};

/** The caller closes `fd`, its connection, before the directory. */
int pl_directory_open(const struct pl_directory_options *options, struct pl_directory **out, int *fd,
                      struct pl_reason *why);

/** True if `filled_table` can be written directly. False for NULL. */
bool pl_directory_can_fill(const struct pl_directory *directory);

/** Then close the connection, and call this. The shard is the caller's until the directory is closed. */
struct pl_shard *pl_directory_stop_serving(struct pl_directory *directory);

/** True for too few directories of a cluster, whose other nodes may have acknowledged later writes. False for NULL. */
bool pl_directory_may_lack_writes(const struct pl_directory *directory);

/** NULL is allowed. */
void pl_directory_close(struct pl_directory *directory);

/** Open a directory and close it, to see that a server can. */
int pl_directory_try(const char *path, struct pl_reason *why);

/**
 * Open a directory, run CHECK, which its connection cannot take, and close it. The empty buffer `faults` gets the report, unless the
 * directory is sound.
 */
int pl_directory_check(const char *path, struct pl_buf *faults, struct pl_reason *why);

#endif
