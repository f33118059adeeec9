/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_COPY_DUPLICATES_H
#define PL_CLI_COPY_DUPLICATES_H

#include "cli/copy/copy.h"

/**
 * Writes the rows that a unique index of the target has refused (cli/transfer/swaps.h). The holder of a refused value may be
 * on a later page, or in a later record. It is then copied ahead of its turn, so no row waits beyond the write that it came
 * with, and a saved position is never ahead of the target.
 */

/** Report a row that the target has refused, unless it is a duplicate, which is set aside. Any thread may call it. */
int pl_copy_duplicates_reject(struct pl_copy_table *table, const struct pl_copy_row *row, const char *refusal,
                              struct pl_reason *why);

/**
 * Call this after `rows` were written with the result `rc`. It clears `is_refused` of those that it writes, and reports the
 * others that were set aside. Returns the first failure.
 */
int pl_copy_duplicates_write(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count, int rc,
                             struct pl_reason *why);

#endif
