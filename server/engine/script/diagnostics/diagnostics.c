/* SPDX-License-Identifier: MIT */
#include "engine/script/diagnostics/diagnostics.h"

#include "engine/script/db/call_options.h"
#include "engine/script/diagnostics/hints.h"
#include "engine/script/diagnostics/log_recent.h"
#include "engine/script/diagnostics/rules.h"
#include "engine/script/library/bind_json.h"
#include "engine/script/program.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_contents.h"
#include "engine/script/values/bind_item.h"
#include "engine/script/values/bind_record.h"

#include <lauxlib.h>
#include <stdio.h>

#define NULL_HINT "the value is null (perilune.null)"

enum { LEVELS_MAX = 20, WARNINGS_MAX = 256 };

/* In the registry. The warnings that were logged are keys of a table, which has their number at index 1. */
static const char outlet_key, warned_key;

/* The next line of Lua code on the call stack, from `*level` outwards. */
static bool find_line(lua_State *L, int *level, lua_Debug *out)
{
    while (*level < LEVELS_MAX && lua_getstack(L, (*level)++, out))
        if (lua_getinfo(L, "Sl", out) != 0 && out->currentline > 0)
            return true;
    return false;
}

/* ---- warnings --------------------------------------------------------------------------------------- */

void pl_diagnostics_open(lua_State *L, const struct pl_log_outlet *outlet)
{
    lua_pushlightuserdata(L, (void *)outlet);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &outlet_key);
}

void pl_diagnostics_log(struct pl_script_log *log, const char *text)
{
    pl_script_log_failure(log, PL_LOG_WARN, "a script has a likely mistake", pl_str(""), pl_str("Lua"), text);
}

static struct pl_log_outlet find_outlet(lua_State *L)
{
    const struct pl_log_outlet *outlet;

    if (pl_sandbox_of(L) == NULL)
        return (struct pl_log_outlet){ .log = pl_program_running_log(L) };
    lua_rawgetp(L, LUA_REGISTRYINDEX, &outlet_key);
    outlet = lua_touserdata(L, -1);
    lua_pop(L, 1);
    return outlet == NULL ? (struct pl_log_outlet){ 0 } : *outlet;
}

struct pl_script_log *pl_diagnostics_find_log(lua_State *L)
{
    return find_outlet(L).log;
}

/* A script can compute names, so the table begins again when it is full. */
static bool is_first_warning(lua_State *L, const char *text)
{
    int top = lua_gettop(L);
    lua_Integer count = WARNINGS_MAX;

    if (lua_rawgetp(L, LUA_REGISTRYINDEX, &warned_key) == LUA_TTABLE) {
        if (lua_getfield(L, top + 1, text) != LUA_TNIL) {
            lua_settop(L, top);
            return false;
        }
        lua_rawgeti(L, top + 1, 1);
        count = lua_tointeger(L, -1);
    }
    if (count == WARNINGS_MAX) {
        count = 0;
        lua_newtable(L);
        lua_copy(L, -1, top + 1);
        lua_rawsetp(L, LUA_REGISTRYINDEX, &warned_key);
    }
    lua_pushinteger(L, count + 1);
    lua_rawseti(L, top + 1, 1);
    lua_pushboolean(L, true);
    lua_setfield(L, top + 1, text);
    lua_settop(L, top);
    return true;
}

static void warn_once(lua_State *L, const char *text)
{
    struct pl_log_outlet outlet = find_outlet(L);

    if ((outlet.log == NULL && outlet.printed == NULL) || !is_first_warning(L, text))
        return;
    if (outlet.printed == NULL)
        pl_diagnostics_log(outlet.log, text);
    else if (outlet.printed->len + sizeof PL_PRINTED_WARNING + strlen(text) < PL_PRINTED_BYTES_MAX)
        pl_buf_append_format(outlet.printed, PL_PRINTED_WARNING "%s\n", text);
}

void pl_diagnostics_warn(lua_State *L, const char *before, const char *name, const char *after)
{
    struct pl_reason text;
    lua_Debug line;
    int level = 1;

    if (!find_line(L, &level, &line))
        return;
    pl_reason_set(&text, 0, "%s:%d: %s%s%s", line.short_src, line.currentline, before, name, after);
    warn_once(L, text.text);
}

void pl_diagnostics_warn_at(lua_State *L, const char *position, const char *message)
{
    struct pl_reason text;

    pl_reason_set(&text, 0, "%s: %s", position, message);
    warn_once(L, text.text);
}

void pl_diagnostics_warn_caller(lua_State *L, const char *message)
{
    struct pl_reason text;
    lua_Debug line;
    int level = 1;

    if (pl_sandbox_of(L) != NULL || pl_program_running_clock(L) != NULL) {
        pl_diagnostics_warn(L, message, "", "");
    } else if (find_line(L, &level, &line)) {
        pl_reason_set(&text, 0, "%s:%d: %s", line.short_src, line.currentline, message);
        if (is_first_warning(L, text.text))
            (void)fprintf(stderr, "perilune: warning: %s\n", text.text);
    }
}

/* Leaves values on the stack. */
static bool has_option(lua_State *L, int table, const char *name)
{
    int type;

    /* A page or record would report the absent name as a mistake. */
    lua_pushstring(L, name);
    type = pl_record_is_guarded(L, table) ? lua_rawget(L, table) : pl_contents_try_field(L, table, name);
    return type != LUA_TNIL && type != LUA_TFUNCTION;
}

/* The first option that the table or view has, or NULL. */
static const char *find_option(lua_State *L, int table)
{
#define OPTION_WORD(name, word) word,
    static const char *const words[] = { PL_LUA_OPTION_MAP(OPTION_WORD) };
#undef OPTION_WORD
    int top = lua_gettop(L);

    for (int i = 0; i < PL_LUA_PUT; i++, lua_settop(L, top))
        if (has_option(L, table, words[i]))
            return words[i];
    return NULL;
}

/* It may be a further result of a call, as in db:get(name, key, assert(options, "message")). Leaves values on the stack. */
static void check_surplus(lua_State *L, int arg)
{
    const char *option =
        lua_istable(L, arg) || pl_item_view_test(L, arg) != NULL ? find_option(L, arg) : NULL;

    if (option != NULL && !pl_rules_is_in_rock(L))
        pl_rules_raise(L, "too many arguments: the option ", option,
                       " would be ignored, so check the place of the options");
    lua_pushnil(L);
    if (lua_istable(L, arg) && lua_next(L, arg) != 0)
        pl_diagnostics_warn_caller(
            L, "too many arguments: a table is ignored, so check the place of the options");
}

void pl_diagnostics_drop_surplus(lua_State *L, int count)
{
    for (int arg = lua_gettop(L); arg > count; arg--) {
        check_surplus(L, arg);
        lua_settop(L, arg - 1);
    }
}

/* ---- errors ----------------------------------------------------------------------------------------- */

void *pl_diagnostics_check_self(lua_State *L, int arg, const char *type)
{
    void *self = luaL_testudata(L, arg, type);

    if (self == NULL)
        luaL_argerror(L, arg,
                      lua_pushfstring(L, "%s expected, got %s: call it with a colon, as in db:get(...)", type,
                                      lua_isnone(L, arg) ? "no value" : luaL_typename(L, arg)));
    return self;
}

static bool has_position(const char *message)
{
    for (const char *colon = strchr(message, ':'); colon != NULL; colon = strchr(colon + 1, ':')) {
        size_t digits = strspn(colon + 1, "0123456789");

        if (digits > 0 && colon[1 + digits] == ':' && colon[2 + digits] == ' ')
            return true;
    }
    return false;
}

/* error(message, 0) asks for a message without a position. */
static bool is_raised_by_error(lua_State *L)
{
    lua_Debug raiser;

    return lua_getstack(L, 1, &raiser) && lua_getinfo(L, "n", &raiser) != 0 && raiser.name != NULL &&
           strcmp(raiser.name, "error") == 0;
}

static int encode(lua_State *L)
{
    pl_lua_json_encode(L, 1);
    return 1;
}

static void push_contents(lua_State *L)
{
    const char *text =
        lua_pushfstring(L, "the function raised an error that is a %s, not a string", luaL_typename(L, 1));

    lua_pushcfunction(L, encode);
    lua_pushvalue(L, 1);
    if (lua_pcall(L, 1, 1, 0) == LUA_OK && !lua_isnil(L, 1))
        lua_pushfstring(L, "%s: %s", text, lua_tostring(L, -1));
    else
        lua_pop(L, 1);
}

/* A numeric `for` asks no metamethod. A stored number can be a decimal although the script has only written floats. */
static bool is_about_decimal_in_loop(const char *message)
{
    return strstr(message, "'for' ") != NULL && strstr(message, "got perilune.decimal)") != NULL;
}

/* Null is the only light userdata that a script gets. Lua calls it so only where it checks an argument. */
static bool is_about_null(const char *message)
{
    return strstr(message, "light userdata") != NULL && strstr(message, NULL_HINT) == NULL;
}

/* NULL: there is nothing to add. */
static const char *hint_for(lua_State *L, const char *message)
{
    bool is_sandbox = pl_sandbox_of(L) != NULL;

    if (is_about_decimal_in_loop(message))
        return is_sandbox ? "convert it with tonumber or math.floor"
                          : "convert it with tonumber(tostring(d))";
    if (is_about_null(message))
        return NULL_HINT;
    if (is_sandbox && strstr(message, "got a non-closable value") != NULL)
        return "modules cannot use __close, so clean up after a pcall";
    return is_sandbox ? pl_hints_find(L, message) : NULL;
}

void pl_diagnostics_describe_error(lua_State *L, struct pl_traceback *out)
{
    bool is_text = lua_type(L, 1) == LUA_TSTRING;
    int level = 1, lines = 0;
    const char *hint;
    size_t len = 0;
    lua_Debug line;

    pl_rules_note_error(L);
    out->position[0] = '\0';
    for (; len < sizeof out->calls && find_line(L, &level, &line); lines++) {
        if (lines == 0 && (!is_text || (!has_position(lua_tostring(L, 1)) && !is_raised_by_error(L))))
            snprintf(out->position, sizeof out->position, "%s:%d: ", line.short_src, line.currentline);
        len += (size_t)snprintf(out->calls + len, sizeof out->calls - len, "%s%s:%d",
                                lines == 0   ? ""
                                : lines == 1 ? ": called from "
                                             : ", from ",
                                line.short_src, line.currentline);
    }
    if (lines < 2)
        out->calls[0] = '\0';
    lua_settop(L, 1);
    if (pl_sandbox_has_ended(L))
        return;
    if (!is_text)
        push_contents(L);
    else if ((hint = hint_for(L, lua_tostring(L, 1))) != NULL)
        lua_pushfstring(L, "%s: %s", lua_tostring(L, 1), hint);
}

void pl_diagnostics_log_traceback(struct pl_script_log *log, const char *function,
                                  const struct pl_traceback *traceback, const struct pl_reason *error)
{
    struct pl_reason both;

    if (traceback->calls[0] == '\0')
        return;
    pl_reason_set(&both, 0, "%s: %s", traceback->calls, pl_reason_text(error, PL_ESCRIPT));
    pl_script_log_traceback(log, function, both.text);
}
