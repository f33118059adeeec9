/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TRANSFER_TRANSFER_H
#define PL_CLI_TRANSFER_TRANSFER_H

#include "cli/format/format.h"
#include "cli/transfer/database.h"

/** What the command line asks for. Texts are NULL where it says nothing. */
struct pl_transfer {
    struct pl_database_options database;
    const char *table, *new_name;
    const char *path;        /* FILE or FOLDER */
    const char *destination; /* DATA of a restore */
    const char *scripts;     /* the Lua modules to add to a backup */
    const char *rejected_path, *progress_path;
    int64_t at_ms; /* of --at */
    enum pl_format format;
    bool is_dry_run, is_raw, allows_any_order;
    bool keeps_existing;       /* --if-absent */
    bool keeps_last_duplicate; /* --duplicates last */
    bool is_trial;             /* the restored directory will not be served, so it needs no advice */
    struct pl_read_options read_options;
};

enum { PL_TRANSFER_LATEST = -1 };

/** The value of --at: "latest", an age such as "10m", or an ISO 8601 time. Returns NULL, or an error message. */
const char *pl_transfer_read_time(const char *text, int64_t *at_ms);

/** A command has written its result, but that lacks data. The command has printed the cause. */
enum { PL_TRANSFER_PARTIAL = 1 };

/* Each reports its progress and its result (progress.h), and returns 0, PL_TRANSFER_PARTIAL, or a failure that the caller prints. */
int pl_transfer_export(const struct pl_transfer *transfer, struct pl_database *db, struct pl_reason *why);
int pl_transfer_import(const struct pl_transfer *transfer, struct pl_database *db, struct pl_reason *why);
int pl_transfer_backup(const struct pl_transfer *transfer, struct pl_database *db, struct pl_reason *why);
/** Opens the directory itself. */
int pl_transfer_salvage(const struct pl_transfer *transfer, struct pl_reason *why);
int pl_transfer_restore_table(const struct pl_transfer *transfer, struct pl_database *db,
                              struct pl_reason *why);
int pl_transfer_restore_time(const struct pl_transfer *transfer, struct pl_database *db,
                             struct pl_reason *why);
int pl_transfer_restore(const struct pl_transfer *transfer, struct pl_reason *why);

/** Writes a backup into `folder`, which exists and is empty. */
typedef int (*pl_transfer_make_fn)(void *state, const char *folder, struct pl_reason *why);

/** Restore a temporary backup, which `make` writes within the destination, instead of that of `path`. */
int pl_transfer_restore_made(const struct pl_transfer *transfer, pl_transfer_make_fn make, void *state,
                             struct pl_reason *why);

#endif
