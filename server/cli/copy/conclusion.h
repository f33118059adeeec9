/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_COPY_CONCLUSION_H
#define PL_CLI_COPY_CONCLUSION_H

#include "cli/copy/copy.h"

/**
 * The last step before a table's result is reported. If the copy has reason to doubt the target, this compares all items,
 * and writes nothing. `must_compare` stays set unless they are equal. Then it describes both sides once more, and
 * warns of what the copy has not carried over.
 */
int pl_copy_conclude(struct pl_copy_table *table, struct pl_reason *why);

#endif
