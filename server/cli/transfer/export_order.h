/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TRANSFER_EXPORT_ORDER_H
#define PL_CLI_TRANSFER_EXPORT_ORDER_H

#include "cli/format/format.h"

/**
 * Detects S3 exports that are skipped, imported out of order, or of another table. For each table, two files in
 * $XDG_STATE_HOME/perilune hold the time up to which exports were imported, and their source. They are not kept beside the exports,
 * because those may lie in unrelated or read-only folders. A table is identified by its `name` and `created_ms`.
 */

enum pl_export_target {
    PL_EXPORT_INTO_EMPTY,
    PL_EXPORT_RESUMED, /* the table has items, but an earlier attempt of this import has passed the check */
    PL_EXPORT_INTO_ITEMS,
};

/** PL_EINVALID: `period` does not continue the last import, or it could overwrite newer items or leave deleted ones. */
int pl_export_order_check(const struct pl_table *table, const struct pl_export_period *period,
                          enum pl_export_target target, struct pl_reason *why);

/** Remember that `period` was imported. Prints a warning if that fails. */
void pl_export_order_record(const struct pl_table *table, const struct pl_export_period *period);

#endif
