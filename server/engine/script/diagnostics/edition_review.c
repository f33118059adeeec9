/* SPDX-License-Identifier: MIT */
#include "engine/script/diagnostics/edition_review.h"

#include "engine/script/modules/source.h"

#include <stdlib.h>

enum { NESTING_MAX = 200 }; /* Lua's own limit */

struct review {
    const struct pl_script_module *of;
    struct pl_logger logger;
    bool has_background_work; /* triggers or jobs */
    bool keeps_results;       /* it has an index with a version, or an unfinished migration */
    bool *is_reviewed;        /* for each file */
};

static bool function_has_line(const struct review *r, int reference, const struct pl_lua_file *file, int line)
{
    lua_State *L = pl_sandbox_state(r->of->sandbox);
    lua_Debug function;

    if (lua_rawgeti(L, LUA_REGISTRYINDEX, reference) != LUA_TFUNCTION) {
        lua_pop(L, 1);
        return false;
    }
    lua_getinfo(L, ">S", &function);
    /* Its first line may have other functions too. */
    return strcmp(function.source + 1, file->name) == 0 && line > function.linedefined &&
           line <= function.lastlinedefined;
}

static bool is_in_procedure(const struct review *r, const struct pl_lua_file *file, int line)
{
    const struct pl_routines *routines = &r->of->module->routines;

    for (uint32_t i = 0; r->of->sandbox != NULL && i < routines->count; i++)
        if (routines->all[i].kind == PL_ROUTINE_PROCEDURE &&
            function_has_line(r, routines->all[i].function, file, line))
            return true;
    return false;
}

static void warn(const struct review *r, const struct pl_lua_file *file, const char *at, const char *message)
{
    int line = (int)pl_source_line_at(file->text, (size_t)(at - file->text.data));

    if (!is_in_procedure(r, file, line))
        pl_log(&r->logger, PL_LOG_WARN, "the edition changes what a line does", "%s:%d: %s", file->name, line,
               message);
}

static void find_checked_writes(const struct review *r, const struct pl_lua_file *file)
{
    struct constructor {
        const char *check; /* its field that makes a write a checked one, or NULL */
        bool has_on_failure;
    } open[NESTING_MAX] = { 0 }, *inner = open;

    for (struct pl_source_scan s = pl_source_scan_begin(file->text); pl_source_scan_next(&s);) {
        if (pl_source_is_among(s.token, " { ") && inner + 1 < open + NESTING_MAX) {
            *++inner = (struct constructor){ 0 };
        } else if (pl_source_is_among(s.token, " } ") && inner > open) {
            if (inner->check != NULL && !inner->has_on_failure)
                warn(r, file, inner->check,
                     "if this write is refused, a trigger or job now fails: add on_failure = \"RETURN\" if "
                     "it should go on");
            inner--;
        } else if (pl_source_is_among(s.after, " = ") && pl_source_is_among(s.before, " { , ; . ")) {
            if (pl_source_is_among(s.token, " condition returns capacity "))
                inner->check = s.token.data;
            inner->has_on_failure |= pl_source_is_among(s.token, " on_failure ");
        }
    }
}

/* The scan stands at the name of a function that is called. */
static bool passes_on_failure(struct pl_source_scan s)
{
    int depth = 0;

    do {
        if (!pl_source_scan_next(&s))
            return false;
        depth += pl_source_is_among(s.token, " ( ") - pl_source_is_among(s.token, " ) ");
    } while (depth > 0 && !pl_source_is_among(s.token, " on_failure "));
    return depth > 0;
}

static void find_calls(const struct review *r, const struct pl_lua_file *file)
{
    for (struct pl_source_scan s = pl_source_scan_begin(file->text); pl_source_scan_next(&s);)
        if (pl_source_is_among(s.before, " : ") && pl_source_is_among(s.token, " call ") &&
            !passes_on_failure(s))
            warn(r, file, s.token.data,
                 "if this call is refused, a job or webhook now fails: add on_failure = \"RETURN\" if it "
                 "should go on");
}

/* The scan stands at the dot after `os`. A format that begins with "!" is in UTC already. */
static bool uses_local_time(struct pl_source_scan s)
{
    if (!pl_source_is_among(s.after, " date time ") || !pl_source_scan_next(&s))
        return false;
    if (pl_source_is_among(s.after, " ( "))
        pl_source_scan_next(&s);
    return !pl_source_is_among(s.after, " ) ") && (s.after.len < 2 || s.after.data[1] != '!');
}

static void find_local_time(const struct review *r, const struct pl_lua_file *file)
{
    for (struct pl_source_scan s = pl_source_scan_begin(file->text); pl_source_scan_next(&s);)
        if (pl_source_is_among(s.before, " os ") && pl_source_is_among(s.token, " . ") && uses_local_time(s))
            warn(r, file, s.token.data,
                 "os.date and os.time now use UTC, but an index with a version or an unfinished migration "
                 "keeps its earlier "
                 "results: if a server had another zone, change the version, or let the migration finish "
                 "first");
}

static void review_file(const struct review *r, const struct pl_lua_file *file)
{
    if (file == NULL || file->is_rock || r->is_reviewed[file - r->of->files->all])
        return;
    r->is_reviewed[file - r->of->files->all] = true;
    if (r->has_background_work) {
        find_checked_writes(r, file);
        find_calls(r, file);
    }
    if (r->keeps_results)
        find_local_time(r, file);
    for (struct pl_bytes names = file->required_names, name; pl_lua_file_take_name(&names, &name);)
        review_file(r, pl_lua_files_find(r->of->files, NULL, name));
}

int pl_edition_review(const struct pl_script_module *module, const struct pl_table *table,
                      const struct pl_logger *logger)
{
    struct review r = { .of = module,
                        .logger = pl_logger_without_quota(logger),
                        .has_background_work = table != NULL && table->trigger_count > 0,
                        .keeps_results = table != NULL && pl_table_migration_id(table) != 0,
                        .is_reviewed = calloc(module->files->count, sizeof(bool)) };

    if (r.is_reviewed == NULL)
        return PL_ENOMEM;
    for (uint32_t i = 0; i < module->module->routines.count; i++)
        r.has_background_work |= module->module->routines.all[i].kind == PL_ROUTINE_JOB;
    for (uint32_t i = 0; table != NULL && i < table->index_count; i++)
        r.keeps_results |= table->indexes[i].version != 0;
    review_file(&r, module->file);
    free(r.is_reviewed);
    return 0;
}
