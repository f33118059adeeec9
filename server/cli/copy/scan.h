/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_COPY_SCAN_H
#define PL_CLI_COPY_SCAN_H

#include "cli/copy/items.h"

/**
 * Steps of a table's parallel scan. Each advances the segments, and has passed all rows that it has read to `consume` when it
 * succeeds. So their positions can be saved after any step.
 */

/** Read the next page of each unfinished segment. */
int pl_copy_scan_pages(struct pl_copy_table *table, enum pl_copy_side side, pl_copy_rows_fn consume,
                       struct pl_reason *why);

/**
 * Read pages of the source for about a second, each while the one before is consumed. If many items come in an order that would be
 * slow for the target, it reads for up to a minute, and then sorts them.
 */
int pl_copy_scan_ahead(struct pl_copy_table *table, pl_copy_rows_fn consume, struct pl_reason *why);

/** Put all segments back to their beginning. */
void pl_copy_scan_rewind(struct pl_copy_table *table);
bool pl_copy_scan_is_complete(const struct pl_copy_table *table);

#endif
