/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TRANSFER_IMPORT_SWAPS_H
#define PL_CLI_TRANSFER_IMPORT_SWAPS_H

#include "cli/transfer/database.h"
#include "cli/transfer/import_state.h"
#include "cli/transfer/swaps.h"

/** The rows of an import that a unique index has refused: see swaps.h. Set the members before `swaps`, and zero it. */
struct pl_import_swaps {
    struct pl_database *db;
    const struct pl_table *table;
    struct pl_import_state *state; /* counts the rows */
    bool is_raw;

    struct pl_swaps swaps;
};

/** Use this in place of pl_import_state_add(). A row that the database has answered must have its `item`. */
int pl_import_swaps_add(struct pl_import_swaps *import, const struct pl_row *row, struct pl_reason *why);

/**
 * If `rc` is 0, write the rows that were set aside. No reply may be outstanding then. Those that remain are rejected,
 * and all memory is freed. Returns the first failure.
 */
int pl_import_swaps_flush(struct pl_import_swaps *import, int rc, struct pl_reason *why);

#endif
