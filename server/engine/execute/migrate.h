/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_MIGRATE_H
#define PL_ENGINE_EXECUTE_MIGRATE_H

#include "engine/execute/writer.h"
#include "model/tables.h"

/**
 * Passes single items through their table's unfinished migrations, exactly once. An item is *pending* until a cursor or a mark
 * says otherwise (engine/execute/migration_record.h). The walk (engine/maintenance/migration.h) and every request that touches
 * a pending item migrate it first, in a change of its own:
 *
 *     request ─▸ pending? ─▸ run the functions ─▸ append: the item, and its mark ─▸ the request is evaluated as usual
 *
 * A request that may create an item marks its key first, so new items are never pending. A transaction across groups does this when
 * it is prepared, so only one that was prepared before the migration began can hold a write lock on a pending item.
 *
 * An item passes all its pending migrations at once and is written once, so before_write sees only the newest shape. Therefore
 * only the newest migration gets marks and cursors, and those of earlier ones only say where an item begins.
 *
 * The failures of all functions here:
 *
 *     PL_EREJECTED   a function or a check of the write has failed for this item, which stays pending
 *     PL_ESCRIPT     the table's module is not loaded
 *     PL_ECONFLICT   a transaction from before the migration has locked the item, or any has locked the unique values that it needs
 *     PL_EFULL, PL_ETHROUGHPUT (the queue of a global index is full), PL_ENOMEM, PL_EIO, PL_ECORRUPT
 */

/** Whether the module lists this migration with `raw = true`. The catalog does not store that. */
bool pl_migrate_is_raw(const struct pl_table_script *module, struct pl_bytes name);

/** The index of the first of the table's migrations that the item at `place` has not passed, or `migration_count`. */
int pl_migrate_find_pending(const struct pl_write_view *view, const struct pl_table *table,
                            const struct pl_place *place, uint32_t *out);

/**
 * Put the effects of migrating the item into `writer->evaluator->change`, which stays empty if nothing changes. Returns 1 if there is a
 * pending item, and otherwise 0. The caller must add a mark or a cursor to the change, and append it.
 */
int pl_migrate_evaluate(struct pl_writer *writer, const struct pl_table *table, const struct pl_place *place,
                        struct pl_reason *why);

/** Migrate the item, if it is pending, and append the change. With `may_create` an absent item is marked too. */
int pl_migrate_item(struct pl_writer *writer, const struct pl_table *table, const struct pl_place *place,
                    bool may_create, struct pl_reason *why);

/**
 * Call this before a single write of `op->plan.table` is evaluated. Returns 1 for a PUT that replaces an item for which the migration
 * fails: add its mark to the PUT's own change. A failure is the `rc` for the reply, which has its message.
 */
int pl_migrate_for_write(struct pl_writer *writer, struct pl_operation *op);

/** The same for the `count` parts of a transaction or dry run `op`, and for the entries of its read set. Never returns 1. */
int pl_migrate_for_transaction(struct pl_writer *writer, const struct pl_tables *tables,
                               struct pl_operation *op, const struct pl_operation *parts, uint32_t count,
                               struct pl_bytes reads);

/**
 * A commit without writes whose read set has this seed only asks for those items to be migrated. It is a *slice*, which stops
 * 10 ms after its first migrated item, so that other writes do not wait. Its sender repeats it until it is no longer unfinished.
 *
 * The seed is the mark because it travels to other groups in all releases. A node of 0.5.0 just migrates the whole set.
 */
#define PL_MIGRATION_SLICE_SEED UINT64_C(0x6d69677261746521)

/** True if this is the reply of a slice that has migrated some of its items, but not all. */
bool pl_migrate_is_unfinished(const struct pl_reply *reply);

/**
 * True if this group has seen the unfinished migrations change an item's keys in the table's index at `position`. A function can
 * only be judged by its results, so the first call for each version of the table migrates a few pending items.
 */
bool pl_migrate_changes_keys(struct pl_writer *writer, const struct pl_table *table, uint32_t position);

/** What the unfinished migrations do to a sample of the table's items. Begin with zeroes, and free the buffers. */
struct pl_migration_trial {
    /** Items of any group, each as length u32 ▸ bytes, for when this group has too few. None may have passed the migrations. */
    struct pl_bytes others;
    /** Gets each item before and after the migrations, which are good during the call. A failure ends the trial. */
    int (*visit)(struct pl_migration_trial *trial, struct pl_item old, struct pl_item new, bool is_own);

    uint32_t tried, changed;     /* of the pending items */
    uint64_t rekeyed_indexes;    /* as in a table */
    bool is_exhausted;           /* the sample had room for more items */
    struct pl_buf before, after; /* JSON of the first item that changes */
    struct pl_reason error;      /* of the first item that fails, which ends the trial; empty: none has */
};

/**
 * Try up to 100 items, for up to 100 ms, and store nothing. `table` and `writer->script` need not be loaded yet, and the table
 * need not have migrations. Failures of the buffers show in pl_buf_status().
 */
int pl_migrate_try(struct pl_writer *writer, const struct pl_table *table, struct pl_migration_trial *trial);

/**
 * Let `trial->visit` see the stored items that have these keys, as they will be after the migrations, and store nothing. It stops
 * early when a slice's time is over. Any failure ends it, and so does an absent item, with PL_ENOTFOUND.
 */
int pl_migrate_foresee(struct pl_writer *writer, const struct pl_table *table, const struct pl_item *keys,
                       uint32_t count, struct pl_migration_trial *trial);

#endif
