/* SPDX-License-Identifier: MIT */
#include "engine/script/diagnostics/review.h"

#include "engine/script/modules/source.h"
#include "engine/script/script_modules.h"
#include "model/expr/mistakes.h"
#include "model/signature.h"

#include <stdlib.h>

enum { NESTING_MAX = 200 }; /* Lua's own limit */

struct review {
    const struct pl_script *script;
    const struct pl_script_module *module;
    const struct pl_lua_file *file; /* the module's, or one that it may require */
    struct pl_findings *mistakes, *notes;
};

static uint32_t line_of(const struct review *r, struct pl_bytes token)
{
    return pl_source_line_at(r->file->text, (size_t)(token.data - r->file->text.data));
}

static void note(const struct review *r, struct pl_bytes token, const char *message)
{
    pl_findings_add(r->notes, 0, r->file->name, line_of(r, token), message);
}

/* ---- conditions ------------------------------------------------------------------------------------- */

/* Append the text of a string literal. False for any other token, and for escapes other than those of quotes. */
static bool read_string(struct pl_bytes token, struct pl_buf *out)
{
    if (token.len >= 4 && pl_bytes_has_prefix(token, pl_str("[["))) {
        pl_buf_append(out, token.data + 2, token.len - 4);
        return true;
    }
    if (token.len < 2 || strchr("\"'", token.data[0]) == NULL)
        return false;
    for (size_t i = 1; i < token.len - 1; i++) {
        if (token.data[i] == '\\' && strchr("\"'", token.data[++i]) == NULL)
            return false;
        pl_buf_append_byte(out, (uint8_t)token.data[i]);
    }
    return true;
}

/* The text does not show which table a condition is for. */
static bool is_attribute_of_any_table(void *script, struct pl_bytes name)
{
    struct pl_script_module each;

    for (uint32_t i = 0; pl_script_module(script, i, &each); i++)
        if (each.module->table != NULL && pl_table_knows_attribute(each.module->table, name))
            return true;
    return false;
}

static int find_wrong_conditions(const struct review *r)
{
    struct pl_buf text = { 0 };
    struct pl_reason mistake;
    int rc = 0;

    for (struct pl_source_scan s = pl_source_scan_begin(r->file->text); rc >= 0 && pl_source_scan_next(&s);) {
        pl_buf_clear(&text);
        if (!pl_source_is_among(s.token, " condition filter ") || !pl_source_take(&s, PL_TOKENS(" = ")) ||
            !pl_source_scan_next(&s) || pl_source_is_among(s.after, " .. ") || !read_string(s.token, &text))
            continue;
        rc = pl_buf_status(&text);
        if (rc == 0)
            rc = pl_condition_find_mistake(
                pl_buf_view(&text),
                (struct pl_bare_name_test){ is_attribute_of_any_table, (void *)r->script }, &mistake);
        if (rc == PL_CONDITION_MISTAKE)
            pl_findings_add(r->mistakes, 0, r->file->name, line_of(r, s.token), mistake.text);
    }
    pl_buf_deinit(&text);
    return rc < 0 ? rc : 0;
}

/* ---- refusals --------------------------------------------------------------------------------------- */

static void find_checked_writes(const struct review *r)
{
    struct constructor {
        struct pl_bytes check; /* its field that makes a write a checked one */
        bool has_on_failure;
    } open[NESTING_MAX] = { 0 }, *inner = open;

    for (struct pl_source_scan s = pl_source_scan_begin(r->file->text); pl_source_scan_next(&s);) {
        if (pl_source_is_among(s.token, " { ") && inner + 1 < open + NESTING_MAX) {
            *++inner = (struct constructor){ 0 };
        } else if (pl_source_is_among(s.token, " } ") && inner > open) {
            if (inner->check.len > 0 && !inner->has_on_failure)
                note(r, inner->check,
                     "if this write is refused, its function fails: add on_failure = \"RETURN\" if it should "
                     "go on");
            inner--;
        } else if (pl_source_is_among(s.after, " = ") && pl_source_is_among(s.before, " { , ; ")) {
            if (pl_source_is_among(s.token, " condition returns ") ||
                (pl_source_is_among(s.token, " capacity ") && inner->check.len == 0))
                inner->check = s.token;
            inner->has_on_failure |= pl_source_is_among(s.token, " on_failure ");
        }
    }
}

/* The scan stands at the name of a function that is called. */
static bool passes(struct pl_source_scan s, const char *option)
{
    struct pl_source_scan end = s;

    pl_source_skip_arguments(&end);
    while (s.at < end.at && pl_source_scan_next(&s))
        if (pl_source_is_among(s.token, option))
            return true;
    return false;
}

static void find_calls(const struct review *r)
{
    for (struct pl_source_scan s = pl_source_scan_begin(r->file->text); pl_source_scan_next(&s);)
        if (pl_source_is_among(s.before, " : ") && pl_source_is_among(s.token, " call ") &&
            !passes(s, " on_failure "))
            note(
                r, s.token,
                "if this call is refused, its job or webhook fails: add on_failure = \"RETURN\" if it should "
                "go on");
}

/* ---- the reads of triggers -------------------------------------------------------------------------- */

static bool function_has_line(const struct review *r, int reference, int line)
{
    lua_State *L = pl_sandbox_state(r->module->sandbox);
    lua_Debug function;

    if (lua_rawgeti(L, LUA_REGISTRYINDEX, reference) != LUA_TFUNCTION) {
        lua_pop(L, 1);
        return false;
    }
    lua_getinfo(L, ">S", &function);
    return strcmp(function.source + 1, r->file->name) == 0 && line >= function.linedefined &&
           line <= function.lastlinedefined;
}

/* A line outside of all routines and triggers is in a function that any of them may call. */
static bool may_run_in_trigger(const struct review *r, int line)
{
    const struct pl_module *module = r->module->module;
    bool has_run = false, is_elsewhere = false;

    for (uint32_t i = 0; module->table != NULL && i < module->table->trigger_count; i++) {
        bool is_run = !module->table->triggers[i].deliver && !module->table->triggers[i].is_lambda;

        if (is_run && function_has_line(r, module->runs[i], line))
            return true;
        has_run |= is_run;
        is_elsewhere |= function_has_line(r, module->runs[i], line);
    }
    for (uint32_t i = 0; i < module->routines.count; i++)
        is_elsewhere |= function_has_line(r, module->routines.all[i].function, line);
    return has_run && !is_elsewhere;
}

/* `source` is "Table" or "Table/Index". An index that no module defines may be global. */
static bool may_be_global_index(const struct review *r, struct pl_bytes source)
{
    const char *slash = memchr(source.data, '/', source.len);
    size_t len = slash == NULL ? 0 : (size_t)(slash - source.data);

    for (uint32_t i = 0; slash != NULL && i < pl_script_table_count(r->script); i++) {
        const struct pl_table *table = pl_script_definition(r->script, i);
        const struct pl_index *index = pl_table_index(table, pl_bytes(slash + 1, source.len - len - 1));

        if (index != NULL && pl_bytes_equal(table->name, pl_bytes(source.data, len)))
            return !pl_index_is_local(index);
    }
    return slash != NULL;
}

/* The scan stands at the name of a method. */
static bool is_unvalidated_read(const struct review *r, struct pl_source_scan s)
{
    bool is_count = pl_source_is_among(s.token, " count ");
    struct pl_bytes source;

    if (pl_source_is_among(s.token, " scan scan_page search "))
        return true;
    if (!(is_count || pl_source_is_among(s.token, " query query_page ")) ||
        !pl_source_take(&s, PL_TOKENS(" ( ")) || !pl_source_scan_next(&s) ||
        !pl_source_unquote(s.token, &source))
        return false;
    return may_be_global_index(r, source) || (is_count && (pl_source_take(&s, PL_TOKENS(" ) ")) ||
                                                           pl_source_take(&s, PL_TOKENS(" , ", " nil "))));
}

static void find_reads_of_triggers(const struct review *r)
{
    for (struct pl_source_scan s = pl_source_scan_begin(r->file->text); pl_source_scan_next(&s);)
        if (pl_source_is_among(s.before, " : ") && is_unvalidated_read(r, s) && !passes(s, " unvalidated ") &&
            may_run_in_trigger(r, (int)line_of(r, s.token)))
            note(r, s.token,
                 "a trigger that makes this read fails if it also writes: add unvalidated = true if the read "
                 "may be out of date");
}

/* ---- results and time ------------------------------------------------------------------------------- */

static bool limits_fields(const struct pl_value_type *type)
{
    if (type == NULL)
        return false;
    for (uint32_t i = 0; i < type->field_count; i++)
        if (limits_fields(&type->fields[i]))
            return true;
    return type->of != NULL ? limits_fields(type->of) : type->fields != NULL;
}

static void find_declared_results(const struct review *r)
{
    const struct pl_routines *routines = &r->module->module->routines;
    const struct pl_lua_file *file = r->module->file;
    struct pl_reason path, message;

    for (const struct pl_routine *routine = routines->all; routine < routines->all + routines->count;
         routine++) {
        if (routine->signature == NULL || !limits_fields(routine->signature->result))
            continue;
        pl_reason_set(&path, 0, "procedures.%s.result", routine->name);
        pl_reason_set(&message, 0, "%s fails if its result has a field that fields lacks: declare each one",
                      routine->name);
        pl_findings_add(r->notes, 0, file->name, pl_source_line_of_field(file->text, pl_str(path.text)),
                        message.text);
    }
}

/* A format that begins with "!" has always been in UTC. */
static void find_local_time(const struct review *r)
{
    for (struct pl_source_scan s = pl_source_scan_begin(r->file->text); pl_source_scan_next(&s);) {
        if (!pl_source_is_among(s.token, " os ") || !pl_source_take(&s, PL_TOKENS(" . ", " date time ")))
            continue;
        pl_source_take(&s, PL_TOKENS(" ( "));
        if (!pl_source_is_among(s.after, " ) ") && (s.after.len < 2 || s.after.data[1] != '!'))
            note(r, s.token, "os.date and os.time use UTC: use perilune.time for another zone");
    }
}

static int review_module(struct review *r)
{
    const struct pl_lua_files *files = r->module->files;
    bool *is_required = calloc(files->count, sizeof *is_required);
    int rc =
        is_required == NULL ? PL_ENOMEM : pl_lua_files_mark_required(files, r->module->file, is_required);

    for (uint32_t i = 0; rc == 0 && i < files->count; i++) {
        r->file = &files->all[i];
        if (!is_required[i] || r->file->problem != NULL ||
            pl_bytes_has_prefix(pl_str(r->file->name), pl_str("lua_modules/")))
            continue;
        rc = find_wrong_conditions(r);
        find_checked_writes(r);
        find_calls(r);
        find_reads_of_triggers(r);
        find_local_time(r);
    }
    if (r->module->module->routines.count > 0)
        find_declared_results(r);
    free(is_required);
    return rc;
}

int pl_script_review(const struct pl_script *script, struct pl_findings *mistakes, struct pl_findings *notes)
{
    struct pl_script_module module;
    struct review r = { .script = script, .module = &module, .mistakes = mistakes, .notes = notes };
    int rc = 0;

    for (uint32_t i = 0; rc == 0 && pl_script_module(script, i, &module); i++)
        rc = review_module(&r);
    if (rc == 0)
        rc = pl_buf_status(&mistakes->all);
    return rc != 0 ? rc : pl_buf_status(&notes->all);
}
