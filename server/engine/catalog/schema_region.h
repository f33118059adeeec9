/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_CATALOG_SCHEMA_REGION_H
#define PL_ENGINE_CATALOG_SCHEMA_REGION_H

#include "engine/catalog/catalog.h"
#include "model/operation.h"

/* Changes of a table's global state. As in schema.h, they work on a copy of the catalog, and append effects to `change`. */

/** Whether it is a global table whose first copy is not complete, or was not when the table was detached. */
bool pl_schema_lacks_copy(const struct pl_table *table);

/** PL_EINUSE for such a table, which gives no export, backup or restore. */
int pl_schema_check_copied(const struct pl_table *table, struct pl_reason *why);

/** Set the state of a global table that no other thread has seen yet. */
void pl_schema_detach(struct pl_table *table, bool lacks_copy);

/** Apply a REGION_ALTER (model/region_request.h). A refusal's message goes into the reply of `op`. */
int pl_schema_alter_region(struct pl_catalog *next, struct pl_operation *op, int64_t now_ms,
                           struct pl_buf *change);

/** A client drops a table that has other regions. It is only marked, because they may still lack some of its writes. */
int pl_schema_leave_regions(struct pl_catalog *next, const struct pl_table *table, struct pl_buf *change);

/**
 * Tables from `first_id` on are new. Those whose `regions` has `own` refuse clients from now on, because only an empty table
 * can join.
 */
int pl_schema_await_regions(struct pl_catalog *next, uint32_t first_id, struct pl_bytes own,
                            struct pl_buf *change);

/** PL_EINVALID, with a message about `place`, unless `name` is `own` or in `list`. That is --regions; NULL: all names pass. */
int pl_schema_check_region_name(struct pl_bytes place, struct pl_bytes name, struct pl_bytes own,
                                const char *list, struct pl_reason *why);

/**
 * The same for the names that a table's `regions` and triggers gain. Those that it had before pass, so a server still starts
 * after a region was taken out of its flags.
 */
int pl_schema_check_regions(const struct pl_tables *before, const struct pl_tables *after,
                            struct pl_bytes own, const char *list, struct pl_reason *why);

/** PL_EINVALID if the table would be refused as a global one. */
int pl_schema_check_may_be_global(const struct pl_table *table, struct pl_reason *why);

#endif
