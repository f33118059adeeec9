/* SPDX-License-Identifier: MIT */
#include "engine/script/diagnostics/repairs.h"

#include "engine/script/diagnostics/log_recent.h"
#include "engine/script/modules/compile.h"
#include "engine/script/script_modules.h"
#include "model/tables.h"

#include <stdlib.h>

/* True if the file has such lines. */
static bool log_lines(const struct pl_logger *logger, const struct pl_lua_file *file)
{
    struct pl_buf lines = { 0 };
    bool is_repaired;

    pl_compile_list_repairs(file->text, &lines);
    is_repaired = lines.len > 0;
    if (is_repaired)
        pl_log(logger, PL_LOG_INFO, "repaired code that Lua compiles wrongly",
               "%s: releases before 0.6.0 could use the wrong table in t[a < b], in these lines: %.*s",
               file->name, (int)lines.len, lines.data);
    pl_buf_deinit(&lines);
    return is_repaired;
}

/* The first repaired file that the module may use, or NULL. Without memory for the search, it may use any. */
static const struct pl_lua_file *find_repaired(const struct pl_script_module *module)
{
    const struct pl_lua_files *files = module->files;
    bool *is_used = calloc(files->count, sizeof *is_used);
    bool is_known = is_used != NULL && pl_lua_files_mark_required(files, module->file, is_used) == 0;
    const struct pl_lua_file *found = NULL;

    for (uint32_t i = 0; found == NULL && i < files->count; i++)
        if (files->all[i].is_repaired && (!is_known || is_used[i]))
            found = &files->all[i];
    free(is_used);
    return found;
}

static void log_indexes(const struct pl_logger *logger, const struct pl_script_module *module,
                        const struct pl_table *table, uint32_t first_new_id)
{
    const struct pl_lua_file *repaired = find_repaired(module);

    for (uint32_t i = 0; repaired != NULL && i < table->index_count; i++) {
        const struct pl_index *index = &table->indexes[i];

        if (index->projection == PL_PROJECT_FUNCTION && index->id < first_new_id &&
            index->rebuild_id < first_new_id)
            pl_log(
                logger, PL_LOG_WARN, "an index may have entries from miscompiled code",
                "table %.*s, index %.*s: releases before 0.6.0 ran %s wrongly. Ignore this if the index was "
                "built or rebuilt after the upgrade. To end this warning, put the comparison of each t[a < "
                "b] "
                "into a local variable. To rebuild the index, %s %s, and reload",
                (int)table->name.len, table->name.data, (int)index->name.len, index->name.data,
                repaired->name, index->version != 0 ? "raise its version in" : "add a comment to",
                module->file->name);
    }
}

void pl_repairs_find(struct pl_lua_files *files, struct pl_script_log *log)
{
    for (uint32_t i = 0; log != NULL && i < files->count; i++) {
        struct pl_lua_file *file = &files->all[i];

        if ((file->is_top_level || file->is_required) && file->problem == NULL)
            file->is_repaired = log_lines(pl_script_log_logger(log), file);
    }
}

static bool has_repairs(const struct pl_lua_files *files)
{
    for (uint32_t i = 0; i < files->count; i++)
        if (files->all[i].is_repaired)
            return true;
    return false;
}

void pl_repairs_log_indexes(const struct pl_script *script, const struct pl_tables *tables,
                            uint32_t first_new_id, const struct pl_logger *logger)
{
    struct pl_script_module module;

    if (!pl_script_module(script, 0, &module) || !has_repairs(module.files))
        return;
    for (uint32_t i = 0; pl_script_module(script, i, &module); i++) {
        const struct pl_table *definition = module.module->table;
        const struct pl_table *table = definition != NULL ? pl_tables_find(tables, definition->name) : NULL;

        if (table != NULL)
            log_indexes(logger, &module, table, first_new_id);
    }
}
