/* SPDX-License-Identifier: MIT */
#include "engine/script/diagnostics/hints.h"

#include "engine/script/library/stand_ins.h"
#include "engine/script/modules/require.h"
#include "engine/script/modules/source.h"
#include "engine/script/sandbox/variables.h"

#include <lauxlib.h>
#include <stdlib.h>

enum { LEVELS_MAX = 50 };

#define HINT_OF_FOLDER "the sandbox lacks it, but a library in " PL_ROCKS_FOLDER " gets a stand-in"
#define HINT_OF_LOAD   "the sandbox cannot load code, except with require"

/* Libraries keep functions in local variables, so the name is all that shows where one came from. */
static const struct {
    const char *names, *hint;
} left_out[] = {
    { " close flush input lines open output popen read seek setvbuf tmpfile write ",
      "the sandbox has no files, so io is only a stand-in" },
    { " execute exit remove rename setlocale tmpname ", "the sandbox leaves this function of os out" },
    { " gethook getinfo getlocal getmetatable getregistry getupvalue getuservalue sethook setlocal "
      "setmetatable "
      "setupvalue setuservalue upvalueid upvaluejoin ",
      "in the sandbox, debug is only a stand-in" },
    { " loadlib preload searchers searchpath ", "in the sandbox, package is only a stand-in" },
    { " create isyieldable resume running status wrap yield ", "the sandbox has no coroutines" },
    { " dofile load loadfile loadstring ", HINT_OF_LOAD },
};

/* Where an error was raised. */
struct origin {
    const struct pl_lua_file *file; /* NULL: unknown, as in EVAL */
    struct pl_bytes line;
};

static struct pl_bytes line_of(struct pl_bytes text, long number)
{
    const char *end;

    while ((end = memchr(text.data, '\n', text.len)) != NULL && number-- > 1)
        text = pl_bytes(end + 1, text.len - (size_t)(end + 1 - text.data));
    return end != NULL ? pl_bytes(text.data, (size_t)(end - text.data)) : text;
}

/* The stack of a file that failed to load is gone, so only the message tells. Lua shortens a long name to "..." and its end. */
static struct origin find_origin(lua_State *L, const char *message)
{
    const struct pl_lua_files *files = pl_require_files(L);
    bool is_short = strncmp(message, "...", 3) == 0;
    const char *name = is_short ? message + 3 : message;
    size_t len = strcspn(name, ":");

    for (uint32_t i = 0; files != NULL && name[len] == ':' && i < files->count; i++) {
        const struct pl_lua_file *file = &files->all[i];
        size_t full = strlen(file->name);

        if ((is_short ? full > len : full == len) && memcmp(file->name + full - len, name, len) == 0)
            return (struct origin){ file, line_of(file->text, strtol(name + len + 1, NULL, 10)) };
    }
    return (struct origin){ .line = pl_str("") };
}

static bool is_in_rock(struct origin origin)
{
    return origin.file != NULL && origin.file->is_rock;
}

static bool mentions(struct origin origin, const char *text)
{
    return memmem(origin.line.data, origin.line.len, text, strlen(text)) != NULL;
}

/* If the argument of a call is a string of several lines, Lua 5.4.7 reports the last of them. This adds the others. */
static struct pl_bytes lines_of_call(struct origin origin)
{
    const char *start = origin.line.data, *end = start + origin.line.len;

    for (struct pl_source_scan s = pl_source_scan_begin(origin.file->text); pl_source_scan_next(&s);)
        if (s.token.data < start && s.token.data + s.token.len > start)
            start = s.token.data;
    while (start > origin.file->text.data && start[-1] != '\n')
        start--;
    return pl_bytes(start, (size_t)(end - start));
}

/* Portable code calls (loadstring or load), or keeps that in a variable. `name` is empty if Lua's message has none. */
static bool calls_load(struct origin origin, struct pl_bytes name)
{
    struct pl_bytes text = name.len > 0 ? origin.file->text : lines_of_call(origin);
    bool is_value = name.len == 0; /* the token is in the called expression, or begins the value of `name` */

    for (struct pl_source_scan s = pl_source_scan_begin(text); pl_source_scan_next(&s);) {
        if (is_value && pl_source_is_among(s.token, " load loadstring "))
            return true;
        if (name.len > 0 && !pl_source_is_among(s.token, " = ( _G . "))
            is_value = pl_bytes_equal(s.token, name) && pl_source_is_among(s.after, " = ") &&
                       !pl_source_is_among(s.before, " , ");
    }
    return false;
}

/* Data has names such as `status` and `input` too, but is not called. */
static const char *hint_for_rock(struct origin origin, struct pl_bytes name, const char *message)
{
    if (strstr(message, "attempt to call") == NULL && !mentions(origin, "package."))
        return NULL;
    for (size_t i = 0; i < sizeof left_out / sizeof left_out[0]; i++)
        if (pl_source_is_among(name, left_out[i].names))
            return left_out[i].hint;
    return calls_load(origin, name) ? HINT_OF_LOAD : NULL;
}

static const char *hint_for_own_file(struct origin origin, struct pl_bytes name, bool is_global)
{
    if (pl_source_is_among(name, " randomseed "))
        return "the server seeds the generator, so leave this call out";
    if (pl_source_is_among(name, " getenv "))
        return HINT_OF_FOLDER;
    if (!is_global && !mentions(origin, "_G."))
        return NULL;
    if (pl_source_is_among(name, " collectgarbage coroutine debug io package warn "))
        return HINT_OF_FOLDER;
    return pl_source_is_among(name, " dofile load loadfile ") ? HINT_OF_LOAD : NULL;
}

/* A rock that has this global variable, or else one that may supply it through a metatable, as `require "pl"` does. */
static const struct pl_lua_file *find_owner(lua_State *L, const struct pl_lua_file *user,
                                            struct pl_bytes name)
{
    const struct pl_lua_files *files = pl_require_files(L);
    const struct pl_lua_file *owner = NULL;
    int top = lua_gettop(L);

    for (const struct pl_lua_file *file = files->all; file < files->all + files->count; file++) {
        if (!file->is_rock || file == user || !pl_variables_push_globals(L, file))
            continue;
        lua_pushlstring(L, name.data, name.len);
        if (lua_rawget(L, top + 1) != LUA_TNIL || (owner == NULL && lua_getmetatable(L, top + 1)))
            owner = file;
        lua_settop(L, top);
    }
    return owner;
}

static const char *hint_for_nil(lua_State *L, const char *message, struct pl_bytes name, bool is_global)
{
    struct origin origin = find_origin(L, message);
    const char *hint = is_in_rock(origin) ? hint_for_rock(origin, name, message)
                                          : hint_for_own_file(origin, name, is_global);
    const struct pl_lua_file *owner;

    if (hint != NULL || !is_global || origin.file == NULL ||
        (owner = find_owner(L, origin.file, name)) == NULL)
        return hint;
    return lua_pushfstring(L,
                           "the global variables of %s are not visible in other files, so require the file "
                           "that returns this value",
                           owner->name);
}

/* The line does not tell: Lua reports the assignment of a function at its `end`. */
static bool asks_for_metatable_of_strings(struct origin origin)
{
    struct pl_bytes source = origin.file != NULL ? origin.file->text : pl_str(""), text;

    for (struct pl_source_scan s = pl_source_scan_begin(source); pl_source_scan_next(&s);)
        if (pl_source_is_among(s.before, " getmetatable ") &&
            pl_source_unquote(pl_source_is_among(s.token, " ( ") ? s.after : s.token, &text))
            return true;
    return false;
}

const char *pl_hints_find(lua_State *L, const char *message)
{
    const char *variable = strstr(message, " a nil value (");
    const char *quote = variable != NULL ? strchr(variable, '\'') : NULL;

    if (strstr(message, HINT_OF_LOAD) != NULL)
        return NULL; /* the error was caught, and raised again */
    if (quote != NULL)
        return hint_for_nil(L, message, pl_bytes(quote + 1, strcspn(quote + 1, "'")),
                            strstr(message, "(global '") != NULL);
    if (strstr(message, "attempt to call a nil value") != NULL && is_in_rock(find_origin(L, message)))
        return hint_for_rock(find_origin(L, message), pl_str(""), message);
    if (strstr(message, "index a boolean value") != NULL &&
        asks_for_metatable_of_strings(find_origin(L, message)))
        return "the metatable of strings is protected, but you can add functions to string";
    return pl_stand_ins_have_library(pl_require_missing_name(message)) ? HINT_OF_FOLDER : NULL;
}

const char *pl_hints_for_global(lua_State *L, const char *name)
{
    luaL_where(L, 1);
    return hint_for_nil(L, lua_tostring(L, -1), pl_str(name), true);
}

void pl_hints_explain_caught(lua_State *L, int level)
{
    int error = lua_gettop(L);
    const char *message = lua_type(L, error) == LUA_TSTRING ? lua_tostring(L, error) : "";
    const char *call = strstr(message, "attempt to call a nil value"), *quote, *hint;
    struct origin origin;

    if (call == NULL || strstr(call, HINT_OF_LOAD) != NULL)
        return;
    luaL_where(L, level); /* the message of pcall(load, text) has no position */
    origin = find_origin(L, call == message ? lua_tostring(L, -1) : message);
    lua_settop(L, error);
    if (!is_in_rock(origin))
        return;
    pl_sandbox_charge(L, origin.file->text.len);
    quote = strchr(call, '\'');
    hint = hint_for_rock(origin, quote != NULL ? pl_bytes(quote + 1, strcspn(quote + 1, "'")) : pl_str(""),
                         call);
    if (hint == NULL || strcmp(hint, HINT_OF_LOAD) != 0)
        return;
    lua_pushfstring(L, "%s: %s", message, hint);
    lua_replace(L, error);
}

int pl_hints_add_caller(lua_State *L)
{
    lua_Debug frame;

    if (lua_type(L, 1) != LUA_TSTRING || pl_sandbox_has_ended(L) ||
        !is_in_rock(find_origin(L, lua_tostring(L, 1))))
        return 1;
    for (int level = 1; level < LEVELS_MAX && lua_getstack(L, level, &frame); level++)
        if (lua_getinfo(L, "Sl", &frame) != 0 && frame.currentline > 0 &&
            !pl_bytes_has_prefix(pl_str(frame.source), pl_str("@" PL_ROCKS_FOLDER "/"))) {
            lua_pushfstring(L, "%s (called from %s:%d)", lua_tostring(L, 1), frame.short_src,
                            frame.currentline);
            break;
        }
    return 1;
}
