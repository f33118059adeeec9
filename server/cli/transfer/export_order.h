/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TRANSFER_EXPORT_ORDER_H
#define PL_CLI_TRANSFER_EXPORT_ORDER_H

#include "cli/format/format.h"

/**
 * Detects incremental S3 exports that are skipped or imported out of order. For each table, a file in
 * $XDG_STATE_HOME/perilune holds the time up to which exports were imported. It is not kept beside the exports,
 * because they may lie in unrelated or read-only folders. A table is identified by its `name` and `created_ms`.
 */

/** PL_EINVALID: `period` does not continue the last import. Prints a warning if that cannot be determined. */
int pl_export_order_check(const struct pl_table *table, const struct pl_export_period *period,
                          struct pl_reason *why);

/** Remember that `period` was imported. Prints a warning if that fails. */
void pl_export_order_record(const struct pl_table *table, const struct pl_export_period *period);

#endif
