/* SPDX-License-Identifier: MIT */
#include "engine/script/diagnostics/lint.h"

#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/diagnostics/edition.h"
#include "engine/script/modules/source.h"
#include "engine/script/sandbox/environment.h"
#include "engine/script/sandbox/sandbox.h"

#include <lauxlib.h>
#include <stdarg.h>
#include <stdio.h>

enum { WARNINGS_MAX = 10, PARAMETERS_MAX = 3, NAME_SHOWN_MAX = 64 };

struct lint {
    lua_State *L;
    const struct pl_lua_file *file;
    struct pl_script_log *log;
    int definition; /* its stack index */
    uint32_t warning_count;
    bool raises; /* the first warning is an error of the edition */
};

__attribute__((format(printf, 4, 5))) static void warn(struct lint *lint, const char *file, uint32_t line,
                                                       const char *format, ...)
{
    char message[PL_REASON_MAX];
    struct pl_reason text;
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    pl_reason_set(&text, 0, "%s:%u: %s", file, (unsigned)line, message);
    if (lint->raises)
        pl_edition_raise(lint->L, text.text, "", "");
    if (lint->warning_count++ < WARNINGS_MAX)
        pl_diagnostics_log(lint->log, text.text);
}

/* Push a field of the value at `index`, which need not be a table. Returns its type. */
static int push_field(lua_State *L, int index, const char *name)
{
    if (!lua_istable(L, index)) {
        lua_pushnil(L);
        return LUA_TNIL;
    }
    index = lua_absindex(L, index);
    lua_pushstring(L, name);
    return lua_rawget(L, index);
}

static bool has_field(const struct lint *lint, const char *name)
{
    bool has = push_field(lint->L, lint->definition, name) != LUA_TNIL;

    lua_pop(lint->L, 1);
    return has;
}

/* ---- functions -------------------------------------------------------------------------------------- */

/* The function `field` of each member of `collection`. Without a field it is the member, and without a collection the module's. */
static const struct signature {
    const char *collection, *field;
    const char *shown;
    const char *parameters[PARAMETERS_MAX]; /* the usual names of each, as for pl_source_is_among() */
    bool needs_result;
} signatures[] = {
    { NULL, "before_write", "before_write(old, new)", { " old ", " new item " }, false },
    { "conditions", NULL, "a condition(old, new, args)", { " old ", " new ", " args " }, true },
    { "indexes", "project", "project(item)", { " item " }, true },
    { "triggers", "filter", "filter(record)", { " record " }, true },
    { "triggers", "run", "run(records, db)", { " records ", " db " }, false },
    { "triggers", "deliver", "deliver(record, db, http)", { " record ", " db ", " http " }, false },
    { "procedures", NULL, "a procedure(db, args)", { " db ", " args " }, false },
    { "migrations", "run", "run(item)", { " item " }, false },
    { "jobs", "run", "run(db, http, due)", { " db ", " http ", " due " }, false },
};

static bool is_misplaced(const struct signature *signature, int place, const char *name)
{
    if (place >= PARAMETERS_MAX || signature->parameters[place] == NULL)
        return name[0] != '_';
    for (int i = 0; i < PARAMETERS_MAX && signature->parameters[i] != NULL; i++)
        if (i != place && pl_source_is_among(pl_str(name), signature->parameters[i]))
            return true;
    return false;
}

/* Only for a function in the module's own text. Other code on the same lines may hide the mistake. */
static bool never_returns(const struct lint *lint, const lua_Debug *function)
{
    struct pl_bytes text = lint->file->text;
    int line = 1;

    if (strcmp(function->source + 1, lint->file->name) != 0 || memchr(text.data, '\r', text.len) != NULL)
        return false;
    for (size_t at = 0; at < text.len && line <= function->lastlinedefined; line += text.data[at++] == '\n')
        if (line >= function->linedefined &&
            pl_bytes_has_prefix(pl_bytes(text.data + at, text.len - at), pl_str("return")))
            return false;
    return true;
}

/* The value is on top of the stack. */
static void check_function(struct lint *lint, const struct signature *signature)
{
    lua_State *L = lint->L;
    lua_Debug function;
    const char *name;

    if (!lua_isfunction(L, -1) || lua_iscfunction(L, -1))
        return;
    lua_pushvalue(L, -1);
    lua_getinfo(L, ">S", &function);
    for (int place = 0; (name = lua_getlocal(L, NULL, place + 1)) != NULL; place++) {
        bool is_self = place == 0 && strcmp(name, "self") == 0;

        if (!is_self && !is_misplaced(signature, place, name))
            continue;
        warn(lint, function.short_src, (uint32_t)function.linedefined,
             "parameter %d is named %s, but the function is called as %s: %s", place + 1, name,
             signature->shown, is_self ? "define it with a dot instead of a colon" : "check its parameters");
        return;
    }
    if (signature->needs_result && never_returns(lint, &function))
        warn(lint, function.short_src, (uint32_t)function.linedefined,
             "%s has no return statement, so it accepts nothing: return its result", signature->shown);
}

static void check_functions(struct lint *lint, const struct signature *signature)
{
    lua_State *L = lint->L;
    int top = lua_gettop(L), collection = top + 1;

    if (signature->collection == NULL) {
        push_field(L, lint->definition, signature->field);
        check_function(lint, signature);
    } else if (push_field(L, lint->definition, signature->collection) == LUA_TTABLE) {
        for (lua_pushnil(L); lua_next(L, collection) != 0; lua_settop(L, collection + 1)) {
            if (signature->field != NULL)
                push_field(L, -1, signature->field);
            check_function(lint, signature);
            pl_sandbox_charge(L, signature->needs_result ? lint->file->text.len : 0);
        }
    }
    lua_settop(L, top);
}

/* ---- fields ----------------------------------------------------------------------------------------- */

static bool looks_like_more_than_a_name(const char *name)
{
    const char *colon = strrchr(name, ':');

    return strchr(name, ',') != NULL || pl_source_is_among(pl_str(name), " all keys_only ") ||
           (colon != NULL && pl_source_is_among(pl_str(colon), " :S :N :B "));
}

static void check_projected_names(struct lint *lint)
{
    lua_State *L = lint->L;
    int top = lua_gettop(L), indexes = top + 1, names = indexes + 3;

    if (push_field(L, lint->definition, "indexes") == LUA_TTABLE)
        for (lua_pushnil(L); lua_next(L, indexes) != 0; lua_settop(L, indexes + 1)) {
            if (push_field(L, -1, "project") != LUA_TTABLE || lua_type(L, indexes + 1) != LUA_TSTRING)
                continue;
            for (lua_Integer i = 1; lua_rawgeti(L, names, i) == LUA_TSTRING; i++, lua_settop(L, names)) {
                const char *name = lua_tostring(L, -1), *path;

                if (!looks_like_more_than_a_name(name) || lint->warning_count >= WARNINGS_MAX)
                    continue;
                path = lua_pushfstring(L, "indexes.%s.project", lua_tostring(L, indexes + 1));
                warn(lint, lint->file->name, pl_source_line_of_field(lint->file->text, pl_str(path)),
                     "%s names one attribute \"%s\": write \"all\", \"keys_only\" or a list such as { \"A\", "
                     "\"B\" }",
                     path, name);
            }
        }
    lua_settop(L, top);
}

static void check_ttl(struct lint *lint)
{
    const char *name =
        push_field(lint->L, lint->definition, "ttl") == LUA_TSTRING ? lua_tostring(lint->L, -1) : "";

    if (name[0] >= '0' && name[0] <= '9')
        warn(lint, lint->file->name, pl_source_line_of_field(lint->file->text, pl_str("ttl")),
             "ttl names the attribute \"%s\", because it takes no duration: name the attribute that holds "
             "the expiry time",
             name);
    lua_pop(lint->L, 1);
}

static bool is_other_key_than_number(const struct pl_key_attribute *key, struct pl_bytes name)
{
    return pl_bytes_equal(key->name, name) && key->type != PL_TYPE_N;
}

/* Declaring the attribute as a number allows any name. */
static void check_ttl_is_number(struct lint *lint, const struct pl_table *table)
{
    struct pl_bytes ttl = table->ttl_attribute;
    const struct pl_declared_type *declared = pl_declared_types_find(table->attributes, ttl);
    bool has_type = ttl.len > 2 && pl_source_is_among(pl_bytes(ttl.data + ttl.len - 2, 2), " :S :N :B ");

    if (declared != NULL && declared->type == PL_TYPE_N)
        return;
    check_ttl(lint);
    if (declared != NULL || has_type || is_other_key_than_number(&table->keys.partition[0], ttl) ||
        is_other_key_than_number(&table->keys.sort[0], ttl))
        warn(lint, lint->file->name, pl_source_line_of_field(lint->file->text, pl_str("ttl")),
             "ttl names the attribute \"%.*s\", so no item would expire: %s", (int)ttl.len, ttl.data,
             has_type ? "leave out the type" : "name one of the type N, with seconds since 1970");
}

static void check_unused_hook(struct lint *lint)
{
    uint32_t line = pl_source_line_of_tokens(lint->file->text, pl_str("function"), pl_str("before_write"));

    if (line == 0 && lint->raises)
        line = pl_source_line_of_tokens(lint->file->text, pl_str("local"), pl_str("before_write"));
    if (line != 0 && has_field(lint, "table") && !has_field(lint, "before_write"))
        warn(lint, lint->file->name, line,
             "before_write is not in the table that the file returns: add before_write = before_write to it");
}

/* ---- the text --------------------------------------------------------------------------------------- */

static void warn_at_token(struct lint *lint, struct pl_bytes token, const char *before, const char *after)
{
    if (lint->warning_count < WARNINGS_MAX)
        warn(lint, lint->file->name,
             pl_source_line_at(lint->file->text, (size_t)(token.data - lint->file->text.data)), "%s%.*s%s",
             before, (int)(token.len < NAME_SHOWN_MAX ? token.len : NAME_SHOWN_MAX), token.data, after);
}

static bool is_name(struct pl_bytes token)
{
    char c = token.data[0];

    return ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_') &&
           !pl_source_is_among(token, " nil true false ");
}

/* False if the table at `set` has the name already. */
static bool add_name(lua_State *L, int set, struct pl_bytes name)
{
    bool is_new;

    lua_pushlstring(L, name.data, name.len);
    lua_pushvalue(L, -1);
    is_new = lua_rawget(L, set) == LUA_TNIL;
    lua_pop(L, 1);
    lua_pushboolean(L, true);
    lua_rawset(L, set);
    return is_new;
}

/*
 * Looks at the table constructors outside of functions. Lua keeps only the last of two equal fields. A variable whose name has not
 * occurred before is nil, so its field is absent. The stack has the names that have occurred, and the fields of each open constructor.
 */
static void check_constructors(struct lint *lint)
{
    lua_State *L = lint->L;
    int known = lua_gettop(L) + 1;
    bool may_compute_globals = false;

    pl_environment_push(L);
    for (struct pl_source_scan s = pl_source_scan_begin(lint->file->text); pl_source_scan_next(&s);) {
        bool is_inside = s.depth == 0 && lua_gettop(L) > known;

        may_compute_globals = may_compute_globals || pl_source_is_among(s.token, " _G _ENV ");
        if (s.depth == 0 && pl_source_is_among(s.token, " { ")) {
            luaL_checkstack(L, 4, NULL);
            lua_newtable(L);
        } else if (is_inside && pl_source_is_among(s.token, " } ")) {
            lua_pop(L, 1);
        } else if (!is_name(s.token)) {
            continue;
        } else if (is_inside && pl_source_is_among(s.after, " = ")) {
            if (!add_name(L, lua_gettop(L), s.token))
                warn_at_token(lint, s.token, "the field ",
                              " is given twice, and only the last one counts: remove or rename one");
        } else if (add_name(L, known, s.token) && is_inside && !may_compute_globals && !lint->raises &&
                   pl_source_is_among(s.before, " = { , ") && pl_source_is_among(s.after, " , ; } ")) {
            warn_at_token(lint, s.token, "the variable ",
                          " is nil here: define it above, or put it in quotes");
        }
    }
    lua_settop(L, known - 1);
}

/* An item's own attribute `event` can have any value, so only the usual names of a record count. */
static void check_event_names(struct lint *lint)
{
    struct pl_bytes owner = pl_str("");

    for (struct pl_source_scan s = pl_source_scan_begin(lint->file->text); pl_source_scan_next(&s);) {
        if (pl_source_is_among(s.token, " . "))
            owner = s.before;
        else if (pl_source_is_among(s.token, " event ") && !pl_source_is_among(s.before, " . "))
            owner = pl_str("");
        if (pl_source_is_among(s.token, " == ~= ") && pl_source_is_among(s.before, " event ") &&
            s.after.len > 2 && pl_source_is_among(owner, " r rec record ") &&
            strchr("\"'", s.after.data[0]) != NULL &&
            pl_source_is_among(pl_bytes(s.after.data + 1, s.after.len - 2),
                               " INSERT MODIFY REMOVE put create update delete "))
            warn_at_token(lint, s.after, "a record's event is never ",
                          ": compare it with \"insert\", \"modify\" or \"remove\"");
    }
}

/* Advance over the next tokens if they match `pattern`, whose elements are as for pl_source_is_among(), or "" for any name. */
static bool take_tokens(struct pl_source_scan *scan, const char *const *pattern)
{
    struct pl_source_scan s = *scan;

    for (; *pattern != NULL; pattern++)
        if (!pl_source_scan_next(&s) ||
            !(**pattern == '\0' ? is_name(s.token) : pl_source_is_among(s.token, *pattern)))
            return false;
    *scan = s;
    return true;
}

#define TOKENS(...)      ((const char *const[]){ __VA_ARGS__, NULL })
#define CALL_OF_ITERATOR " db tx ", " : ", " query scan "

/* Advance from a function's name to the end of its arguments. */
static void skip_arguments(struct pl_source_scan *s)
{
    for (int open = 0; pl_source_scan_next(s);) {
        open += pl_source_is_among(s->token, " ( ") - pl_source_is_among(s->token, " ) ");
        if (open <= 0)
            return;
    }
}

/* As in ipairs(db:query(...)().Tags), which walks a part of the first item. */
static bool is_iterator_called(struct pl_source_scan s)
{
    skip_arguments(&s);
    return pl_source_is_among(s.after, " ( ");
}

static void check_loops(struct lint *lint)
{
    for (struct pl_source_scan s = pl_source_scan_begin(lint->file->text); pl_source_scan_next(&s);)
        if ((pl_source_is_among(s.token, " for ") &&
             take_tokens(&s, TOKENS("", " , ", "", " in ", CALL_OF_ITERATOR))) ||
            (pl_source_is_among(s.token, " ipairs pairs ") &&
             take_tokens(&s, TOKENS(" ( ", CALL_OF_ITERATOR)) && !is_iterator_called(s)))
            warn_at_token(lint, s.token, "a ",
                          " is an iterator that gives only items: write for item in db:query(...) do");
}

static bool is_compared_with_numeral(struct pl_source_scan s)
{
    return take_tokens(&s, TOKENS(" == ~= ")) && s.after.len > 0 && s.after.data[0] >= '0' &&
           s.after.data[0] <= '9';
}

/* Advance to where the rest of the block compares `variable` with a numeral. A new value that is not calculated from it ends the search. */
static bool find_comparison(struct pl_source_scan *s, struct pl_bytes variable)
{
    for (uint32_t depth = s->depth; pl_source_scan_next(s) && s->depth >= depth;) {
        if (!pl_bytes_equal(s->token, variable) || pl_source_is_among(s->before, " . : "))
            continue;
        if (is_compared_with_numeral(*s))
            return true;
        if (take_tokens(s, TOKENS(" = ")) && !(pl_source_scan_next(s) && pl_bytes_equal(s->token, variable) &&
                                               pl_source_is_among(s->after, " + - * ")))
            return false;
    }
    return false;
}

/* Lua calls no metamethod when it compares a userdata with a number, so this mistake cannot be noticed at run time. */
static void check_decimals(struct lint *lint)
{
    for (struct pl_source_scan s = pl_source_scan_begin(lint->file->text); pl_source_scan_next(&s);) {
        struct pl_source_scan use = s;

        if (!take_tokens(&use, TOKENS(" perilune ", " . ", " decimal number ")))
            continue;
        skip_arguments(&use);
        if (is_compared_with_numeral(use) ||
            (s.depth > 0 && pl_source_is_among(s.token, " = ") && !pl_source_is_among(use.after, " : , } ") &&
             find_comparison(&use, s.before)))
            warn_at_token(lint, use.after,
                          "a decimal never equals a plain number: write perilune.decimal on both sides of ",
                          "");
        pl_sandbox_charge(lint->L, use.at - s.at);
    }
}

/* True if the rest of the block assigns to a field of `variable`, and never uses the variable as a whole. */
static bool is_changed_in_vain(struct pl_source_scan s, struct pl_bytes variable, bool is_local)
{
    uint32_t depth = is_local ? s.depth : 1;
    bool is_changed = false;

    while (pl_source_scan_next(&s) && s.depth >= depth) {
        if (!pl_bytes_equal(s.token, variable) || pl_source_is_among(s.before, " . "))
            continue;
        if (!pl_source_is_among(s.after, " . [ "))
            return false;
        is_changed = take_tokens(&s, TOKENS(" . ", "", " = ")) || is_changed;
    }
    return is_changed;
}

/* A hook that returns true stores `new`, and not the copy that it has changed. */
static void check_copies(struct lint *lint)
{
    for (struct pl_source_scan s = pl_source_scan_begin(lint->file->text); pl_source_scan_next(&s);) {
        struct pl_bytes variable = s.token;
        bool is_local = pl_source_is_among(s.before, " local ");

        if (s.depth == 0 || !(is_local || pl_source_is_among(variable, " new ")) ||
            pl_source_is_among(s.before, " . { , ") ||
            !take_tokens(&s, TOKENS(" = ", " perilune ", " . ", " copy ", " ( ", " new ", " ) ")))
            continue;
        pl_sandbox_charge(lint->L, lint->file->text.len - s.at);
        if (is_changed_in_vain(s, variable, is_local))
            warn_at_token(lint, variable, "the changes to the copy ", " are not stored: return the copy");
    }
}

void pl_lint_edition(lua_State *L, const struct pl_lua_file *file, const struct pl_table *table)
{
    struct lint lint = { .L = L, .file = file, .definition = lua_gettop(L), .raises = true };

    luaL_checkstack(L, 10, NULL);
    if (table != NULL && table->ttl_attribute.len > 0)
        check_ttl_is_number(&lint, table);
    check_unused_hook(&lint);
    check_constructors(&lint);
    check_loops(&lint);
}

void pl_lint_module(lua_State *L, const struct pl_lua_file *file)
{
    struct lint lint = {
        .L = L, .file = file, .log = pl_diagnostics_find_log(L), .definition = lua_gettop(L)
    };

    if (lint.log == NULL)
        return;
    luaL_checkstack(L, 10, NULL);
    if (!has_field(&lint, "table") && !has_field(&lint, "procedures") && !has_field(&lint, "jobs"))
        return; /* shared code */
    for (size_t i = 0; i < sizeof signatures / sizeof signatures[0]; i++)
        check_functions(&lint, &signatures[i]);
    check_projected_names(&lint);
    check_ttl(&lint);
    check_unused_hook(&lint);
    check_constructors(&lint);
    check_loops(&lint);
    check_decimals(&lint);
    if (has_field(&lint, "before_write"))
        check_copies(&lint);
    if (has_field(&lint, "triggers"))
        check_event_names(&lint);
}
