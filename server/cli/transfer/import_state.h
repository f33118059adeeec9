/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TRANSFER_IMPORT_STATE_H
#define PL_CLI_TRANSFER_IMPORT_STATE_H

#include "cli/format/file.h"
#include "cli/transfer/transfer.h"

struct pl_import_counts {
    uint64_t rows, deleted, rejected, rejected_bytes, replaced;
};

/** Rows that are written in another order than the file's (import_sort.h). */
struct pl_import_portion {
    uint64_t end_row;                      /* 0: there is none */
    uint32_t order;                        /* differs for each way of sorting */
    struct pl_import_counts before, saved; /* at its first row, and when an earlier attempt broke off */
};

/**
 * What an import keeps in files: the rejected rows, and how far it is. Progress counts only rows that are
 * acknowledged or rejected. It is taken up only by an import of the same, unchanged file, with the same options,
 * into the same table. A pipe cannot be recognized, so it has none.
 *
 * The first line of the progress has the rows that are done in the file's order. Within a portion, a second line has its end, its
 * order, and the counts so far. An import that cannot sort the same portion again ignores that line, and repeats those rows.
 */
struct pl_import_state {
    struct pl_import_counts counts;
    struct pl_import_portion portion;
    bool is_in_portion;
    bool
        is_tentative; /* the caller sets it while the rows that are done are not durable, so that no progress is saved */
    uint64_t deferred_count; /* of `counts.rows`: rows whose outcome is not known yet */
    struct pl_buf header;    /* of a CSV file; the caller sets it, and it is kept with each rejected row */
    char rejected_path[PATH_MAX];
    char progress_path[PATH_MAX]; /* empty: none is kept */

    uint64_t fingerprint, saved_ms;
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

/** The next rows are those before `end_row`, sorted. Returns how many of them an earlier attempt has done, which are counted now. */
uint64_t pl_import_state_begin_portion(struct pl_import_state *state, uint64_t end_row, uint32_t order);
void pl_import_state_end_portion(struct pl_import_state *state);

/** If `rc` is 0 the import is at its end, and its progress is removed. Otherwise that is saved. Returns the first failure. */
int pl_import_state_close(struct pl_import_state *state, int rc, struct pl_reason *why);

#endif
