/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOCAL_DATABASE_H
#define PL_DAEMON_LOCAL_DATABASE_H

#include "node/node.h"

/** A node together with the memory that holds its files, if they are not on a disk. Zeroed memory is a closed one. */
struct pl_local_database {
    struct pl_node *node;
    struct pl_disk_memory *memory; /* NULL: the files are on a disk */
    char *path;                    /* NULL in memory */
};

/**
 * Open the data directory at `path`, or a new database in memory if `path` is NULL. The path and the disk of `options` are
 * not used. It fails as pl_node_open() does, and then leaves `database` closed.
 */
int pl_local_database_open(struct pl_local_database *database, struct pl_node_options options,
                           const char *path, struct pl_reason *why);

/** As pl_node_close(). A database in memory loses its data. */
void pl_local_database_close(struct pl_local_database *database);

#endif
