/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_ARCHIVE_SOURCE_H
#define PL_CLI_ARCHIVE_SOURCE_H

#include "cli/transfer/database.h"
#include "engine/archive/request.h"
#include "model/json/tree.h"

/** The archiver's connection to its database, for the ARCHIVE verb. Set `options`, and zero the rest. */
struct pl_archive_source {
    const struct pl_database_options *options;
    struct pl_database db;
    bool is_open;
    cJSON *reply;       /* the last one; good until the next request */
    struct pl_buf data; /* of that reply, decoded */
};

/**
 * Connect to the next node if there is no connection. PL_EMISMATCH: the addresses now lead to another database or a copy, which
 * the next call accepts.
 */
int pl_archive_source_connect(struct pl_archive_source *source, struct pl_reason *why);

/**
 * What tells the connected database from a copy of its files: the inode in its instance (model/instance.h). The device is left
 * out, because its number can change with a reboot. 0: the database is in memory.
 */
uint64_t pl_archive_source_lineage(const struct pl_archive_source *source);

/** Drop the connection, because its node may be cut off from the others. */
void pl_archive_source_leave_node(struct pl_archive_source *source);

void pl_archive_source_close(struct pl_archive_source *source);

/**
 * Send "ARCHIVE " and the formatted text once. Returns a pl_archive_state or a failure. PL_ECONFIG: the request is not allowed
 * or not understood. Other failures may pass.
 */
int pl_archive_source_ask(struct pl_archive_source *source, struct pl_reason *why, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/** A member of the last reply. 0 if it is missing or no count. */
uint64_t pl_archive_source_number(const struct pl_archive_source *source, const char *name);

#endif
