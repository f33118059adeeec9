/* SPDX-License-Identifier: MIT */
#include "engine/catalog/schema_attach.h"

#include "engine/catalog/schema.h"
#include "engine/script/script.h"

int pl_schema_check_attachable(const struct pl_table *table, struct pl_reason *why)
{
    const char *obstacle = pl_table_migration_id(table) != 0 ? "an unfinished migration" : NULL;

    for (uint32_t i = 0; i < table->index_count; i++)
        if (table->indexes[i].projection == PL_PROJECT_FUNCTION)
            obstacle = "a computed index";
    if (obstacle == NULL)
        return 0;
    return pl_reason_set(why, PL_EINVALID, "attach: %.*s has %s, so its module must define the whole table",
                         (int)table->name.len, table->name.data, obstacle);
}

/* The first copy only borrows the names in `functions`. The second one owns them. */
int pl_schema_with_functions(const struct pl_table *table, const struct pl_table *functions,
                             struct pl_table **out)
{
    struct pl_table *both;
    int rc = pl_table_copy(table, &both);

    if (rc != 0)
        return rc;
    both->has_before_write = functions->has_before_write;
    both->conditions = functions->conditions;
    both->condition_count = functions->condition_count;
    both->triggers = functions->triggers;
    both->trigger_count = functions->trigger_count;
    both->is_attached = both->has_before_write || both->condition_count > 0 || both->trigger_count > 0;
    both->module = both->is_attached ? functions->module : pl_str("");
    rc = pl_table_copy(both, out);
    pl_table_unref(both);
    return rc;
}

int pl_schema_attach(struct pl_catalog *catalog, const struct pl_table *definition, uint64_t code_hash,
                     int64_t now_ms, struct pl_buf *change, struct pl_reason *why)
{
    const struct pl_table *current = pl_tables_find(catalog->tables, definition->name);
    struct pl_table *table;
    int rc;

    if (current == NULL)
        return 0;
    rc = pl_schema_with_functions(current, definition, &table);
    if (rc != 0)
        return rc;
    rc = pl_schema_alter(catalog, current, table, table->is_attached ? code_hash : 0, now_ms, change, why);
    pl_table_unref(table);
    return rc;
}

/* A table that is being restored gets its module when the restore ends (engine/shard/recovery/restores.h). */
int pl_schema_attach_waiting(struct pl_catalog *catalog, struct pl_script *script, int64_t now_ms,
                             struct pl_buf *change, struct pl_reason *why)
{
    uint32_t count = script == NULL ? 0 : pl_script_table_count(script);
    int rc = 0;

    for (uint32_t i = 0; i < count && rc == 0; i++) {
        const struct pl_table *definition = pl_script_definition(script, i);
        const struct pl_table *table =
            definition->is_attached ? pl_tables_find(catalog->tables, definition->name) : NULL;
        const struct pl_table_script *module;

        if (table == NULL || table->module.len > 0 || table->origin.fill_id != 0 ||
            pl_schema_check_attachable(table, NULL) != 0)
            continue;
        module = pl_script_table(script, table->name);
        rc = pl_schema_attach(catalog, definition, pl_table_script_hash(module), now_ms, change, why);
    }
    return rc;
}
