/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_TABLES_LOAD_H
#define PL_MODEL_TABLES_LOAD_H

#include "model/tables.h"

/**
 * Filling a set that nobody else has seen yet. A copy for each table, as pl_tables_with() makes, would take quadratic time.
 * The set must not have the id yet. Both take a reference to `table`. PL_ENOMEM leaves the contents unchanged.
 */

/** Add a table or a backup. */
int pl_tables_load(struct pl_tables *tables, struct pl_table *table);

int pl_tables_load_closed(struct pl_tables *tables, struct pl_table *table, int64_t closed_ms);

#endif
