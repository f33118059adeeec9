/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_CATALOG_SCHEMA_RECOVERY_H
#define PL_ENGINE_CATALOG_SCHEMA_RECOVERY_H

#include "engine/catalog/catalog.h"
#include "engine/execute/writer.h"
#include "model/operation.h"

/**
 * The catalog's side of model/recovery.h: histories, backups, and the cuts of restores. The functions work as those of
 * schema.h.
 *
 * A cut is a new version of the source table. Each group has made some writes before it gets that version, and makes the others
 * afterwards. A transaction across groups is prepared under one version in all of them. So the cut is consistent without any
 * clock. For a restore to a time, the same version raises the floor of later writes' times.
 */

/**
 * Carry out a RECOVER. `writer` has a renewed view, and is only read. A time may be `tolerance_ms` in the future,
 * because another node's clock may have offered it.
 */
int pl_schema_recover(struct pl_catalog *catalog, const struct pl_writer *writer, struct pl_operation *op,
                      int64_t tolerance_ms, struct pl_buf *change);

/** True if `after` has a shorter recovery period for a table than `before`, and nothing new to be stored. */
bool pl_schema_shortens_recovery(const struct pl_catalog *before, const struct pl_catalog *after);

/** True if pl_schema_age_recovery() has something to do. */
bool pl_schema_recovery_is_due(const struct pl_tables *tables, int64_t now_ms);

/** Move the start of each history up to its window, and delete the system backups that have expired. */
int pl_schema_age_recovery(struct pl_catalog *catalog, int64_t now_ms, struct pl_buf *change);

/* ---- for schema.c ---- */

/** Give `table`, the next version of `current` (NULL: it is new), its history and origin. */
int pl_schema_carry_over_recovery(struct pl_catalog *catalog, const struct pl_table *current,
                                  struct pl_table *table, int64_t now_ms, struct pl_buf *change);

/** Remove a dropped table from the catalog. Its items and history become garbage, unless they are kept as a backup. */
int pl_schema_discard_items(struct pl_catalog *catalog, const struct pl_table *table, int64_t now_ms,
                            struct pl_buf *change);

/** Delete every backup. What a restore still reads is kept, hidden, until that ends. */
int pl_schema_discard_backups(struct pl_catalog *catalog, struct pl_buf *change);

/** The restore of `origin` is complete or cancelled, and no longer in the catalog. Free what only it has needed. */
int pl_schema_end_restore(struct pl_catalog *catalog, struct pl_table_origin origin, struct pl_buf *change);

/** PL_EINUSE while the table is being restored. */
int pl_schema_check_restored(const struct pl_table *table, struct pl_reason *why);

/** A global table with items begins to rejoin. Its history has a gap without end until pl_schema_end_copy(). */
void pl_schema_begin_copy(struct pl_table_history *history, int64_t now_ms);

/** The first copy of a global table is complete. The times at which it had only a part of its items cannot be restored. */
void pl_schema_end_copy(struct pl_table_history *history, int64_t now_ms);

#endif
