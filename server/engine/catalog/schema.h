/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_CATALOG_SCHEMA_H
#define PL_ENGINE_CATALOG_SCHEMA_H

#include "engine/catalog/catalog.h"

/**
 * Creates, alters and drops tables: compares a definition with the present table. An altered table keeps its
 * id and its data. An index whose keys or projection change becomes a new index, which is filled in the
 * background, and the old one becomes garbage. If only its function changes, it is rebuilt in place. A unique
 * index that keeps its keys is refilled in place (pl_index_is_refilling()), so that it never accepts a duplicate.
 *
 * All functions work on a copy of the catalog and append effects to `change`. After a failure the caller
 * frees both.
 */

/** PL_EINUSE when the name is taken. Every index is ACTIVE at once, because there are no items yet. */
int pl_schema_create(struct pl_catalog *catalog, const struct pl_table *definition, uint64_t code_hash,
                     int64_t now_ms, struct pl_buf *change, struct pl_reason *why);

/**
 * Make `current` what `definition` says. PL_EINVALID, with the field, for a change that would lose data, such
 * as other keys. `code_hash` is that of the module whose functions the definition names. When it differs from
 * the last one, indexes with a project function and no version are rebuilt. Appends nothing when nothing differs.
 */
int pl_schema_alter(struct pl_catalog *catalog, const struct pl_table *current,
                    const struct pl_table *definition, uint64_t code_hash, int64_t now_ms,
                    struct pl_buf *change, struct pl_reason *why);

/** PL_EINVALID if `definition` changes the table's keys. `has_items` only selects the message. */
int pl_schema_check_keys(const struct pl_table *current, const struct pl_table *definition, bool has_items,
                         struct pl_reason *why);

/** Create the table, or alter it when it exists. It keeps its `recovery_days` if `definition` does not mention them. */
int pl_schema_create_or_alter(struct pl_catalog *catalog, const struct pl_table *definition,
                              uint64_t code_hash, int64_t now_ms, struct pl_buf *change,
                              struct pl_reason *why);

/** Drop the table without any check. */
int pl_schema_discard(struct pl_catalog *catalog, const struct pl_table *table, int64_t now_ms,
                      struct pl_buf *change);

/** PL_EINVALID when the table is protected. One that has other regions only begins to leave them. */
int pl_schema_drop(struct pl_catalog *catalog, const struct pl_table *table, int64_t now_ms,
                   struct pl_buf *change, struct pl_reason *why);

/** Record that the work with this id (pl_index_fill_id(), `expiry_id`, `versions_id` or `origin.fill_id`) is complete. */
int pl_schema_activate(struct pl_catalog *catalog, const struct pl_table *table, uint32_t id,
                       struct pl_buf *change);

/**
 * Replace every global index with an empty one that is to be filled. With `refills`, local indexes and expiries are
 * filled again too. They keep their entries, except for a local index that has ever been rebuilt. PL_ENOMEM.
 */
int pl_schema_rebuild_indexes(struct pl_catalog *catalog, bool refills, struct pl_buf *change);

/**
 * Rebuild the table's computed indexes, except those whose backfill or rebuild has an id from `first_new_id` on, and with
 * `skips_versioned` those that have a version. Returns 1 if it rebuilds any, which may free `table`. PL_ENOMEM.
 */
int pl_schema_rebuild_computed(struct pl_catalog *catalog, const struct pl_table *table,
                               uint32_t first_new_id, bool skips_versioned, struct pl_buf *change);

/** Apply ALTER's patch (RFC 7396: null removes) to the table's definition. `out` has one reference. */
int pl_schema_patch(const struct pl_table *table, struct pl_bytes patch, struct pl_table **out,
                    struct pl_reason *why);

/** `same` says whether both tables would be stored as the same bytes. PL_ENOMEM. */
int pl_schema_compare(const struct pl_table *a, const struct pl_table *b, bool *same);

/** Give a table that nobody has seen yet its own copy of `global`, which may be NULL. Fails as pl_global_decode(). */
int pl_schema_copy_global(struct pl_table *table, const struct pl_global *global);

/** Read CREATE's definition, which may have no functions: those come from modules. */
int pl_schema_parse(struct pl_bytes text, struct pl_table **out, struct pl_reason *why);

/** The index with this pl_index_unfinished_fill_id(), and its table. NULL: there is none. */
const struct pl_index *pl_schema_find_fill(const struct pl_catalog *catalog, uint32_t fill_id,
                                           const struct pl_table **table);

/** Let a backfill that is PL_FILL_IS_STOPPED begin again, under a new id. Its entries stay. PL_ENOTFOUND: it is not stopped. */
[[nodiscard]] int pl_schema_resume_fill(struct pl_catalog *catalog, uint32_t fill_id, struct pl_buf *change);

/** A backfill has met an item for which its function fails, or else duplicates. PL_ENOTFOUND: no such work is under way. */
int pl_schema_stop_fill(struct pl_catalog *catalog, uint32_t fill_id, struct pl_buf *change);

#endif
