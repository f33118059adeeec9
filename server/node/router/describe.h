/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_ROUTER_DESCRIBE_H
#define PL_NODE_ROUTER_DESCRIBE_H

#include "model/operation.h"
#include "model/tables.h"

struct pl_description {
    const struct pl_table *table;
    const struct pl_keyspace_size *sizes; /* as many as pl_describe_count_sizes() says */
    struct pl_bytes migration_error;      /* empty: there is none, or it is not known here */
    bool is_incomplete;                   /* they lack a group that could not be reached */
    bool lacks_space;                     /* its restore waits for that */
    /** How far the backfill of the expiries has come. May be NULL. */
    struct pl_fill_progress (*filled)(void *state, uint32_t id);
    void *state;
    int64_t now_ms; /* of the wall clock */
};

/** The sizes begin with the table, its indexes, and the counters of its unfinished migration (engine/execute/migration_record.h), if any. */
static inline uint32_t pl_describe_first_shared(const struct pl_table *table)
{
    return 1 + table->index_count + (pl_table_migration_id(table) != 0);
}

/** In a table with a unique index, the number of shared values of each index follows. */
static inline uint32_t pl_describe_first_progress(const struct pl_table *table)
{
    return pl_describe_first_shared(table) +
           (pl_table_has_claims(table) || pl_table_has_unique_index(table) ? table->index_count : 0);
}

/** The progress of each index's backfill comes last, as `items` in this order, so that a ring adds it up too. 0.7.0 sends none. */
enum pl_describe_progress {
    PL_ITEMS_DONE,
    PL_ITEMS_READ,
    PL_GROUPS_SORTING,
    PL_GROUPS_STORING,
    PL_PROGRESS_SIZES
};

static inline uint32_t pl_describe_count_sizes(const struct pl_table *table)
{
    return pl_describe_first_progress(table) + PL_PROGRESS_SIZES * table->index_count;
}

/**
 * DESCRIBE's reply: the definition in the form of model/table.h, and the state of the table:
 *
 *     { "table": ..., (the definition) "id": 7, "state": "active", "created_ms": ...,
 *       "items": 12, "size_bytes": 3456,
 *       "index_state": { "ByUser": { "state": "active" | "backfilling", "items": 12, "size_bytes": 900 } },
 *       "migration_state": { "cents": { "state": "running" | "stopped" | "finished", "items_done": 7 } },
 *       "ttl_state": { "state": "on" | "filling" } }
 *
 * While the entries of an index are sorted, it has "phase": "sorting" | "storing", and "items_read".
 * An index that is rebuilt in place is "backfilling" with "readable": true. One whose function has stopped its fill is "stopped".
 * A unique one with shared values has the state "duplicates", and adds "readable": true and their number as "duplicate_values".
 * Incomplete sizes add "counts_incomplete": true. For model/recovery.h there are, where they apply:
 *
 *       "recovery": { "earliest_ms": ..., "latest_ms": ... },
 *       "restored_from": { "table": "Orders", "at_ms": ..., "backup": 12 },     (no "backup" if none was named)
 *       "backup": { as in the list below }
 *
 * Until a restore is complete the state is "restoring", and "items" shows its progress. One that is paused has
 * "waits_for": "disk space". Appended to `out`; PL_ENOMEM.
 */
int pl_describe_table(const struct pl_description *description, struct pl_buf *out);

/** TABLES: { "tables": ["A","B"] }. */
int pl_describe_tables(const struct pl_tables *tables, struct pl_buf *out);

/**
 * BACKUPS, by id. Those of all tables if `table_name` is empty. Only system backups have the last two members.
 * PL_ENOTABLE: there is neither a table nor a backup of a table with that name.
 *
 *     { "backups": [ { "id": 12, "name": "nightly", "table": "Orders", "type": "user" | "system",
 *                      "state": "creating" | "available", "created_ms": ..., "expires_ms": ..., "earliest_ms": ... } ] }
 */
int pl_describe_backups(const struct pl_tables *tables, struct pl_bytes table_name, struct pl_buf *out);

#endif
