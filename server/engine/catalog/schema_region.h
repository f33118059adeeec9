/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_CATALOG_SCHEMA_REGION_H
#define PL_ENGINE_CATALOG_SCHEMA_REGION_H

#include "engine/catalog/catalog.h"
#include "model/operation.h"

/* Changes of a table's global state. As in schema.h, they work on a copy of the catalog, and append effects to `change`. */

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

/**
 * PL_EINVALID if a table's `regions` gains a name that is neither `own` nor in `list`, the value of --regions, which may be
 * NULL. Names that it had before pass, so a server still starts after a region was taken out of its flags.
 */
int pl_schema_check_regions(const struct pl_tables *before, const struct pl_tables *after,
                            struct pl_bytes own, const char *list, struct pl_reason *why);

#endif
