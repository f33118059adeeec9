/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_COPY_DEFINITION_H
#define PL_CLI_COPY_DEFINITION_H

#include "cli/copy/copy.h"

/** Compares the definitions of the source and the target, as they were last described. */

/** Warn of each difference in the indexes, the time to live and Perilune's own fields, unless the last call has. */
void pl_copy_definition_compare(struct pl_copy_table *table);

/** True if the target is known to have a before_write function. */
bool pl_copy_definition_rewrites_items(const struct pl_copy_table *table);

#endif
