/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TRANSFER_IMPORT_STATE_H
#define PL_CLI_TRANSFER_IMPORT_STATE_H

#include "cli/format/file.h"
#include "cli/transfer/transfer.h"

/**
 * What an import keeps in files: the rejected rows, and how far it is. Progress counts only rows that are
 * acknowledged or rejected. It is taken up only by an import of the same, unchanged file, with the same options,
 * into the same table. A pipe cannot be recognized, so it has none.
 */
struct pl_import_state {
    uint64_t row_count, rejected_count, deleted_count, replaced_count;
    uint64_t deferred_count; /* of `row_count`: rows whose outcome is not known yet */
    struct pl_buf header;    /* of a CSV file; the caller sets it, and it is kept with each rejected row */
    char rejected_path[PATH_MAX];
    char progress_path[PATH_MAX]; /* empty: none is kept */

    uint64_t fingerprint, rejected_bytes, saved_ms;
    FILE *rejected; /* NULL until a row is */
    struct pl_buf line;
};

/** `table_identity` tells the table from others of its name. The counts are those of an import that broke off. */
int pl_import_state_open(struct pl_import_state *state, const struct pl_transfer *transfer,
                         uint64_t table_identity, struct pl_reason *why);

/** Count the next row. Progress is saved a few times a second. */
int pl_import_state_add(struct pl_import_state *state, const struct pl_row *row, struct pl_reason *why);

/**
 * Count the next row, and later its outcome. No progress is saved in between, so that an import which is killed
 * meanwhile reads the row again.
 */
void pl_import_state_defer(struct pl_import_state *state);
int pl_import_state_add_deferred(struct pl_import_state *state, const struct pl_row *row,
                                 struct pl_reason *why);

/** If `rc` is 0 the import is at its end, and its progress is removed. Otherwise that is saved. Returns the first failure. */
int pl_import_state_close(struct pl_import_state *state, int rc, struct pl_reason *why);

#endif
