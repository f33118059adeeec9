/* SPDX-License-Identifier: MIT */
#include "engine/script/diagnostics/lint.h"

#include "engine/script/diagnostics/diagnostics.h"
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

    return pl_source_is_among(pl_str(name), " all keys_only ") ||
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

/* ---- the text --------------------------------------------------------------------------------------- */

static void warn_at_token(struct lint *lint, struct pl_bytes token, const char *before, const char *after)
{
    if (lint->warning_count < WARNINGS_MAX)
        warn(lint, lint->file->name,
             pl_source_line_at(lint->file->text, (size_t)(token.data - lint->file->text.data)), "%s%.*s%s",
             before, (int)(token.len < NAME_SHOWN_MAX ? token.len : NAME_SHOWN_MAX), token.data, after);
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

/* In a constructor outside of functions, a variable whose name has not occurred before is nil, so its field is absent. */
static void check_constructors(struct lint *lint)
{
    lua_State *L = lint->L;
    int known = lua_gettop(L) + 1, open = 0;

    pl_environment_push(L);
    for (struct pl_source_scan s = pl_source_scan_begin(lint->file->text);
         pl_source_scan_next(&s) && !pl_source_is_among(s.token, " _G _ENV ");) {
        bool is_inside = s.depth == 0 && open > 0;

        open += pl_source_is_among(s.token, " { ") - pl_source_is_among(s.token, " } ");
        if (pl_source_is_name(s.token) && !(is_inside && pl_source_is_among(s.after, " = ")) &&
            add_name(L, known, s.token) && is_inside && pl_source_is_among(s.before, " = { , ") &&
            pl_source_is_among(s.after, " , ; } "))
            warn_at_token(lint, s.token, "the variable ",
                          " is nil here: define it above, or put it in quotes");
    }
    lua_settop(L, known - 1);
}

/* For functions that a trigger calls. An item's own attribute `event` can have any value, so only the usual names of a record count. */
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

static bool is_compared_with_numeral(struct pl_source_scan s)
{
    return pl_source_take(&s, PL_TOKENS(" == ~= ")) && s.after.len > 0 && s.after.data[0] >= '0' &&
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
        if (pl_source_take(s, PL_TOKENS(" = ")) &&
            !(pl_source_scan_next(s) && pl_bytes_equal(s->token, variable) &&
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

        if (!pl_source_take(&use, PL_TOKENS(" perilune ", " . ", " decimal number ")))
            continue;
        pl_source_skip_arguments(&use);
        if (is_compared_with_numeral(use) ||
            (s.depth > 0 && pl_source_is_among(s.token, " = ") && !pl_source_is_among(use.after, " : , } ") &&
             find_comparison(&use, s.before)))
            warn_at_token(lint, use.after,
                          "a decimal never equals a plain number: write perilune.decimal on both sides of ",
                          "");
        pl_sandbox_charge(lint->L, use.at - s.at);
    }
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
    check_constructors(&lint);
    check_decimals(&lint);
    if (has_field(&lint, "triggers"))
        check_event_names(&lint);
}
