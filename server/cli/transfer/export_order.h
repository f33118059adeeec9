/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TRANSFER_EXPORT_ORDER_H
#define PL_CLI_TRANSFER_EXPORT_ORDER_H

#include "cli/format/format.h"

/**
 * Detects incremental S3 exports that are skipped, imported out of order, or of another table. For each table, two files in
 * $XDG_STATE_HOME/perilune hold the time up to which exports were imported, and their source. They are not kept beside the exports,
 * because those may lie in unrelated or read-only folders. A table is identified by its `name` and `created_ms`.
 */

/** PL_EINVALID: `period` does not continue the last import. Prints a warning if that cannot be determined. */
int pl_export_order_check(const struct pl_table *table, const struct pl_export_period *period,
                          struct pl_reason *why);

/** Prints a warning if `period` is a full export that is newer than the last import, because it cannot delete that one's items. */
void pl_export_order_warn_of_deletes(const struct pl_table *table, const struct pl_export_period *period);

/** Remember that `period` was imported. Prints a warning if that fails. */
void pl_export_order_record(const struct pl_table *table, const struct pl_export_period *period);

#endif
