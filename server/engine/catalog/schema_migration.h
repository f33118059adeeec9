/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_CATALOG_SCHEMA_MIGRATION_H
#define PL_ENGINE_CATALOG_SCHEMA_MIGRATION_H

#include "engine/catalog/catalog.h"

/** A table's list of migrations in the catalog. It only grows, so a name never runs twice. Changes fail as those of schema.h. */

/**
 * Give `table`, the next version of `current`, all migrations of that, and begin those that are new in its own list. Its history and
 * regions must be set. PL_EINVALID: the list lacks an unfinished one, or the table is global.
 */
int pl_schema_carry_over_migrations(struct pl_catalog *catalog, const struct pl_table *current,
                                    struct pl_table *table, int64_t now_ms, struct pl_buf *change,
                                    struct pl_reason *why);

/**
 * PL_EINVALID if a module's `table` may have given a finished migration of `current` another name, lists a new one before an older one,
 * or lacks the function of one that must run.
 */
int pl_schema_check_migrations(const struct pl_table *current, const struct pl_table *table,
                               struct pl_reason *why);

/** True if a module has `listed` with another function than the one that `current` has finished. */
bool pl_schema_migration_was_edited(const struct pl_table *current, const struct pl_migration *listed);

/** PL_EINVALID if a module's `table` lacks the newest migration of `current`, which is finished, as after a rollback. */
[[nodiscard]] int pl_schema_check_rollback(const struct pl_table *current, const struct pl_table *table,
                                           struct pl_reason *why);

/** True if the index would be filled from items of the old shape: it came with an unfinished migration, or has a new function. */
bool pl_schema_index_follows_migration(const struct pl_table *table, const struct pl_index *index);

/** PL_EINVALID if the change from `current` to `table` lets a migration overlap with the fill of a unique global index. */
int pl_schema_check_overlap(const struct pl_table *current, const struct pl_table *table,
                            struct pl_reason *why);

/** pl_index_fill_id(), but 0 while the index waits for a migration. */
uint32_t pl_schema_due_fill_id(const struct pl_table *table, const struct pl_index *index);

/** A dropped table's backup keeps the progress of its unfinished migrations. Their `ended_ms` is then the time of the drop. */
void pl_schema_suspend_migrations(struct pl_table *backup, int64_t now_ms);
bool pl_schema_has_suspended_migrations(const struct pl_table *backup);

/** Make those unfinished in `target` too, which lists the same migrations. The restore marks the items that have passed them. */
void pl_schema_resume_migrations(struct pl_catalog *catalog, const struct pl_table *backup,
                                 struct pl_table *target, struct pl_buf *change);

/** Make the progress of the table's unfinished migrations garbage. */
int pl_schema_discard_migrations(struct pl_catalog *catalog, const struct pl_table *table,
                                 struct pl_buf *change);

/** All items have passed all migrations, by writes whose times in the history are `ended_ms` at most. `table` may be freed. */
int pl_schema_finish_migrations(struct pl_catalog *catalog, const struct pl_table *table, int64_t ended_ms,
                                struct pl_buf *change);

/** PL_EINUSE if the table has an unfinished migration. The message ends with "so it cannot `action`". */
int pl_schema_check_migrated(const struct pl_table *table, const char *action, struct pl_reason *why);

/** How many migrations the table had finished at `at_ms`. PL_ERESTORETIME if one was running then. */
int pl_schema_count_migrations_at(const struct pl_table *table, int64_t at_ms, uint32_t *out,
                                  struct pl_reason *why);

#endif
