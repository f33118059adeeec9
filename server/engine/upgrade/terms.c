/* SPDX-License-Identifier: MIT */
#include "engine/upgrade/terms.h"

#include "engine/catalog/schema.h"

#define NAME(bytes) (int)(bytes).len, (bytes).data

static bool has_computed_index(const struct pl_table *table)
{
    for (uint32_t i = 0; i < table->index_count; i++)
        if (table->indexes[i].projection == PL_PROJECT_FUNCTION)
            return true;
    return false;
}

/* The next table from `*at` on whose entries may have come from the old function. NULL: there is none. */
static const struct pl_table *find_outdated(const struct pl_catalog *catalog, struct pl_script *script,
                                            uint32_t *at)
{
    while (script != NULL && *at < pl_script_table_count(script)) {
        const struct pl_table *definition = pl_script_definition(script, (*at)++), *table;

        if (!has_computed_index(definition) ||
            !pl_table_script_may_use_terms(pl_script_table(script, definition->name)))
            continue;
        table = pl_tables_find(catalog->tables, definition->name);
        if (table != NULL && table->origin.fill_id == 0 && !pl_catalog_has_current_terms(catalog, table->id))
            return table;
    }
    return NULL;
}

bool pl_upgrade_has_old_terms(const struct pl_catalog *catalog, struct pl_script *script)
{
    uint32_t at = 0;

    return find_outdated(catalog, script, &at) != NULL;
}

/* A unique index has counted the old terms, so it does not know an item's new value until the rebuild reaches that item. */
static void log_renewal(const struct pl_logger *logger, const struct pl_table *table)
{
    pl_log(logger, PL_LOG_INFO, "indexes are rebuilt after an upgrade",
           "table %.*s: its module may use perilune.terms, whose results have changed", NAME(table->name));
}

int pl_upgrade_renew_terms(struct pl_script *script, const struct pl_logger *logger, uint32_t first_new_id,
                           struct pl_catalog *next, struct pl_buf *change)
{
    const struct pl_table *table;
    uint32_t at = 0;
    int rc = 0;

    while (rc >= 0 && (table = find_outdated(next, script, &at)) != NULL) {
        uint32_t id = table->id;

        rc = pl_schema_rebuild_computed(next, table, first_new_id, false, change);
        if (rc == 1)
            log_renewal(logger, pl_tables_find_id(next->tables, id));
        if (rc >= 0)
            rc = pl_catalog_set_current_terms(next, id, change);
    }
    return rc;
}
