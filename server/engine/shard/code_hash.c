/* SPDX-License-Identifier: MIT */
#include "engine/shard/code_hash.h"

#include "engine/catalog/schema.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/internal.h"
#include "engine/shard/modules.h"

#define NAME(bytes) (int)(bytes).len, (bytes).data

bool pl_code_hash_matches(const struct pl_table_script *module, uint64_t stored)
{
    return stored == pl_table_script_hash(module) || stored == pl_table_script_full_hash(module);
}

/* True if `module` differs from the loaded one only in the other modules that it follows. */
static bool has_foreign_edit(const struct pl_shard *shard, const struct pl_table_script *module)
{
    struct pl_script *script = shard->member && !pl_shard_has_modules(shard) ? NULL : pl_shard_script(shard);
    const struct pl_table_script *loaded =
        script != NULL ? pl_script_table(script, pl_table_script_definition(module)->name) : NULL;

    return loaded != NULL && pl_table_script_hash(loaded) == pl_table_script_hash(module) &&
           pl_table_script_full_hash(loaded) != pl_table_script_full_hash(module);
}

bool pl_code_hash_has_changed(const struct pl_shard *shard, const struct pl_table_script *module,
                              const struct pl_table *current)
{
    return !pl_code_hash_matches(module, pl_catalog_code(pl_shard_catalog(shard), current->id)) ||
           has_foreign_edit(shard, module);
}

uint64_t pl_code_hash_choose(const struct pl_shard *shard, const struct pl_table_script *module,
                             const struct pl_catalog *next)
{
    const struct pl_table *table = pl_tables_find(next->tables, pl_table_script_definition(module)->name);
    uint64_t own = pl_table_script_hash(module), full = pl_table_script_full_hash(module);
    uint64_t stored = table != NULL ? pl_catalog_code(next, table->id) : 0;

    return stored == own && !has_foreign_edit(shard, module) ? own : full;
}

int pl_code_hash_follow_edit(const struct pl_shard *shard, const struct pl_table_script *module,
                             struct pl_catalog *next, struct pl_buf *change)
{
    const struct pl_table *table = pl_tables_find(next->tables, pl_table_script_definition(module)->name);
    int rc;

    if (table == NULL || !has_foreign_edit(shard, module))
        return 0;
    rc = pl_schema_rebuild_computed(next, table, pl_shard_catalog(shard)->next_id, true, change);
    return rc < 0 ? rc : 0;
}

/* An index with a version follows no edit, so it cannot have missed one. */
static void log_indexes(const struct pl_table *table, const struct pl_logger *logger)
{
    for (const struct pl_index *index = table->indexes; index < table->indexes + table->index_count; index++)
        if (index->projection == PL_PROJECT_FUNCTION && index->version == 0)
            pl_log(logger, PL_LOG_WARN, "an index may have missed an edit of another module",
                   "table %.*s, index %.*s: its module names a field that another module adds to a standard "
                   "library. Rebuild the index once: add a comment to %.*s, and reload",
                   NAME(table->name), NAME(index->name), NAME(table->module));
}

void pl_code_hash_log_outdated(struct pl_script *script, const struct pl_catalog *catalog,
                               const struct pl_logger *logger)
{
    for (uint32_t i = 0; i < pl_script_table_count(script); i++) {
        const struct pl_table *table = pl_tables_find(catalog->tables, pl_script_definition(script, i)->name);
        const struct pl_table_script *module = table != NULL ? pl_script_table(script, table->name) : NULL;

        if (module != NULL && pl_table_script_full_hash(module) != pl_table_script_hash(module) &&
            pl_catalog_code(catalog, table->id) == pl_table_script_hash(module))
            log_indexes(table, logger);
    }
}
