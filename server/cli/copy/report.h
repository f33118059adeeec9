/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_COPY_REPORT_H
#define PL_CLI_COPY_REPORT_H

#include "cli/copy/copy.h"

/**
 * What a copy tells its user. Differences go to standard output, and all else to standard error. TARGET.rejected and
 * TARGET.replaced are in the current folder, and are only appended to.
 */

/** Save and count a row that the target has refused, unless only its retry has failed. Any thread may call it. */
int pl_copy_report_rejected(struct pl_copy_table *table, const struct pl_copy_row *row, const char *reason,
                            struct pl_reason *why);
/** Save the row's target item. */
int pl_copy_report_replaced(struct pl_copy_table *table, const struct pl_copy_row *row, const char *reason,
                            struct pl_reason *why);
/** Count a row that differs although --repair has just written it. */
void pl_copy_report_unrepaired(struct pl_copy_table *table, const struct pl_copy_row *row);
/** Make both files durable. */
int pl_copy_report_sync(struct pl_copy_table *table, struct pl_reason *why);
void pl_copy_report_close(struct pl_copy_table *table);

/** Print and count a difference. */
int pl_copy_report_difference(struct pl_copy_table *table, const struct pl_copy_row *row,
                              const char *difference, struct pl_reason *why);

/** Show a bar at a terminal, and otherwise a line every ten seconds. */
void pl_copy_report_progress(struct pl_copy *copy);

/** Print the table's totals, and what to do next. False: something is not copied, or not equal. */
bool pl_copy_report_result(const struct pl_copy_table *table);

#endif
