/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_CATALOG_SCHEMA_ATTACH_H
#define PL_ENGINE_CATALOG_SCHEMA_ATTACH_H

#include "engine/catalog/catalog.h"

/**
 * A module with `attach = true` gives a table `before_write`, conditions and triggers. The rest of the definition stays with
 * requests, which can alter and drop the table. The catalog has both parts as one table, so a server that lacks the module
 * still knows that it must not write without it.
 *
 * As in schema.h, these functions work on a copy of the catalog, and append effects to `change`.
 */

struct pl_script;

/** PL_EINVALID if the table has a computed index or an unfinished migration, which need a module that defines it. */
int pl_schema_check_attachable(const struct pl_table *table, struct pl_reason *why);

/** A copy of `table` with the functions of `functions` instead of its own. Without any, it has no module. PL_ENOMEM. */
int pl_schema_with_functions(const struct pl_table *table, const struct pl_table *functions,
                             struct pl_table **out);

/** Give the table of that name the functions of `definition`. Does nothing if there is no such table. */
int pl_schema_attach(struct pl_catalog *catalog, const struct pl_table *definition, uint64_t code_hash,
                     int64_t now_ms, struct pl_buf *change, struct pl_reason *why);

/** Attach the modules of `script`, which may be NULL, to tables that have just been created or renamed. */
int pl_schema_attach_waiting(struct pl_catalog *catalog, struct pl_script *script, int64_t now_ms,
                             struct pl_buf *change, struct pl_reason *why);

#endif
