/* SPDX-License-Identifier: MIT */
#include "engine/upgrade/base.h"

#include "engine/catalog/schema.h"

pl_feature_set pl_upgrade_missing_features(const struct pl_catalog *catalog, pl_feature_set of_directory)
{
    return (PL_FEATURES_BASE | (of_directory & PL_FEATURE_NEWEST)) & ~catalog->features;
}

/* A table that is being restored gets its module when the restore ends. */
static bool lacks_rules(const struct pl_table *table, const struct pl_table *definition)
{
    if (table == NULL || table->origin.fill_id != 0 || !pl_bytes_equal(table->module, definition->module))
        return false;
    return table->has_before_write != definition->has_before_write ||
           table->condition_count != definition->condition_count;
}

int pl_upgrade_add_inherited_rules(struct pl_script *script, int64_t now_ms, struct pl_catalog *next,
                                   struct pl_buf *change, struct pl_reason *why)
{
    uint32_t count = script == NULL ? 0 : pl_script_table_count(script);
    int rc = 0;

    for (uint32_t i = 0; i < count && rc == 0; i++) {
        const struct pl_table *definition = pl_script_definition(script, i);
        const struct pl_table *table = pl_tables_find(next->tables, definition->name);

        if (lacks_rules(table, definition))
            rc = pl_schema_create_or_alter(next, definition, pl_catalog_code(next, table->id), now_ms, change,
                                           why);
    }
    return rc;
}
