/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_TABLE_PROPERTIES_H
#define PL_MODEL_TABLE_PROPERTIES_H

#include "model/table.h"

/**
 * What a table has that changes how its items are read or written.
 *
 * A shortcut lists the properties that it supports, and leaves other tables to the general path. So a table with a new
 * property takes no shortcut until somebody has checked that the shortcut handles it.
 */
enum pl_table_property {
    PL_TABLE_HAS_TTL = 1 << 0,
    PL_TABLE_HAS_STREAM = 1 << 1,
    PL_TABLE_HAS_TRIGGERS = 1 << 2,
    PL_TABLE_HAS_THROUGHPUT = 1 << 3, /* provisioned, whether or not it is enforced */
    PL_TABLE_HAS_BEFORE_WRITE = 1 << 4,
    PL_TABLE_HAS_CONDITIONS = 1 << 5,
    PL_TABLE_HAS_DECLARED_TYPES = 1 << 6,
    PL_TABLE_HAS_HISTORY = 1 << 7,   /* for point-in-time recovery */
    PL_TABLE_NAMES_REGIONS = 1 << 8, /* so it may become global at any time */
    PL_TABLE_IS_GLOBAL = 1 << 9,
    PL_TABLE_IS_MIGRATING = 1 << 10,
    PL_TABLE_HAS_LOCAL_INDEX = 1 << 11,
    PL_TABLE_HAS_GLOBAL_INDEX = 1 << 12,
    PL_TABLE_HAS_VECTOR_INDEX = 1 << 13,
    PL_TABLE_HAS_COMPUTED_INDEX = 1 << 14,
    PL_TABLE_HAS_UNIQUE_INDEX = 1 << 15, /* a local one */
    PL_TABLE_HAS_CLAIMS = 1 << 16,       /* of a unique global index */
    PL_TABLE_HAS_RANKED_INDEX = 1 << 17,

    PL_TABLE_PROPERTIES_CACHED = 1 << 30, /* no property: it keeps the cache of a plain table from being 0 */
};

/** The set of the table's properties. It is computed once, so the table must no longer change. Any thread. */
uint32_t pl_table_properties(const struct pl_table *table);

static inline bool pl_table_has_only(const struct pl_table *table, uint32_t supported)
{
    return (pl_table_properties(table) & ~supported) == 0;
}

#endif
