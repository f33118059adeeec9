/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_COPY_COMPARE_H
#define PL_CLI_COPY_COMPARE_H

#include "cli/copy/copy.h"

/** --verify and --repair. Numbers are compared by value and sets without order, and an expired item counts as absent. */

/** Look scanned rows up on the other side. The keys of those that differ become the table's suspects. */
int pl_copy_compare_scanned(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count,
                            struct pl_reason *why);

/** Read the suspects again on both sides, and report or repair those that still differ. It can wait for five seconds. */
int pl_copy_compare_suspects(struct pl_copy_table *table, struct pl_reason *why);

/** Make a slice of keys equal in the target, after saving the items that this replaces. It overwrites `rows`. */
int pl_copy_compare_refresh(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count,
                            struct pl_reason *why);

#endif
