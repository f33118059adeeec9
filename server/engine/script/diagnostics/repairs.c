/* SPDX-License-Identifier: MIT */
#include "engine/script/diagnostics/repairs.h"

#include "engine/script/diagnostics/log_recent.h"
#include "engine/script/modules/compile.h"
#include "engine/script/script_modules.h"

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
static const struct pl_lua_file *find_repaired(const struct pl_script_module *module, const bool *is_repaired)
{
    const struct pl_lua_files *files = module->files;
    bool *is_used = calloc(files->count, sizeof *is_used);
    bool is_known = is_used != NULL && pl_lua_files_mark_required(files, module->file, is_used) == 0;
    const struct pl_lua_file *found = NULL;

    for (uint32_t i = 0; found == NULL && i < files->count; i++)
        if (is_repaired[i] && (!is_known || is_used[i]))
            found = &files->all[i];
    free(is_used);
    return found;
}

static void log_indexes(const struct pl_logger *logger, const struct pl_script_module *module,
                        const struct pl_lua_file *repaired)
{
    const struct pl_table *table = module->module->table;

    for (uint32_t i = 0; i < table->index_count; i++) {
        const struct pl_index *index = &table->indexes[i];

        if (index->projection == PL_PROJECT_FUNCTION)
            pl_log(logger, PL_LOG_WARN, "an index may have entries from miscompiled code",
                   "table %.*s, index %.*s: releases before 0.6.0 ran %s wrongly. If one of them has written "
                   "entries, rebuild the index: %s %s, and reload",
                   (int)table->name.len, table->name.data, (int)index->name.len, index->name.data,
                   repaired->name, index->version != 0 ? "raise its version in" : "add a comment to",
                   module->file->name);
    }
}

void pl_repairs_log(const struct pl_script *script, const struct pl_lua_files *files,
                    struct pl_script_log *log)
{
    bool *is_repaired = log != NULL && files->count > 0 ? calloc(files->count, sizeof *is_repaired) : NULL;
    bool has_repairs = false;
    struct pl_script_module module;

    if (is_repaired == NULL)
        return;
    for (uint32_t i = 0; i < files->count; i++) {
        const struct pl_lua_file *file = &files->all[i];

        if ((file->is_top_level || file->is_required) && file->problem == NULL)
            is_repaired[i] = log_lines(pl_script_log_logger(log), file);
        has_repairs |= is_repaired[i];
    }
    for (uint32_t i = 0; has_repairs && pl_script_module(script, i, &module); i++) {
        const struct pl_lua_file *repaired = find_repaired(&module, is_repaired);

        if (repaired != NULL && module.module->table != NULL)
            log_indexes(pl_script_log_logger(log), &module, repaired);
    }
    free(is_repaired);
}
