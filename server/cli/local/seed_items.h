/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_LOCAL_SEED_ITEMS_H
#define PL_CLI_LOCAL_SEED_ITEMS_H

#include "daemon/local/seed.h"

/**
 * Add a call for each row of a file or folder that `perilune import` can read. `source` names the part to read of a file that
 * has several tables, whose other parts the caller reads too. If it is NULL, what is left out is logged. Each error message
 * names the file.
 */
int pl_seed_items_add(struct pl_local_seed *seed, const char *path, const struct pl_table *table,
                      const char *source, struct pl_reason *why);

#endif
