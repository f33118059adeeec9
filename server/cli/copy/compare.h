/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_COPY_COMPARE_H
#define PL_CLI_COPY_COMPARE_H

#include "cli/copy/copy.h"

/** --verify and --repair. Numbers are compared by value and sets without order, and an expired item counts as absent. */

/** "missing", "extra" or "changed". NULL: the row's two items are equal. */
const char *pl_copy_compare_row(const struct pl_copy_table *table, const struct pl_copy_row *row);

/** `item` is JSON, or empty. */
struct pl_copy_digest pl_copy_digest_of(const struct pl_copy_table *table, struct pl_bytes item);

/**
 * Scan the next pages of one side, and look their keys up on the other. Keys that differ are read again, and are then
 * reported, or repaired if `repairs`. It can wait for five seconds.
 */
int pl_copy_compare_pages(struct pl_copy_table *table, enum pl_copy_side side, bool repairs,
                          struct pl_reason *why);

/**
 * Scan the source, and then the target unless a difference was found. The differences are reported. The segments must be at
 * their beginning, and are left there.
 */
int pl_copy_compare_all(struct pl_copy_table *table, struct pl_reason *why);

/** Make a slice of keys equal in the target, after saving the items that this replaces. It overwrites `rows`. */
int pl_copy_compare_refresh(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count,
                            struct pl_reason *why);

#endif
