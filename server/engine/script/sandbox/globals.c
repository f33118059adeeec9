/* SPDX-License-Identifier: MIT */
#include "engine/script/sandbox/globals.h"

#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/diagnostics/hints.h"
#include "engine/script/diagnostics/rules.h"
#include "engine/script/modules/source.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/sandbox/variables.h"

#include <lauxlib.h>

/*
 * Lua calls __newindex only for a key that a table lacks. So the globals that a file's functions may assign are moved
 * to a second table behind __index. Then every assignment is noticed, and a call without one costs nothing:
 *
 *     globals   pairs, string, helper ... ─ __index, __newindex ─▸ variables   count, user    saved   count
 *
 * A file that gets hold of the table itself, through _G or _ENV, may assign any name. So all its globals are moved, which
 * makes them *hidden*, and rawget and rawset follow them. If a script gives that table a metatable, uses it as one or
 * walks it, the move would show. Such a table is an ordinary one, and is compared with the saved values after every call.
 */

/* In the registry, under these addresses. */
static const char added_key;   /* table of globals ─▸ its file, until it is frozen */
static const char changed_key; /* variables ─▸ saved values, if this call has assigned one */
static const char exposed_key; /* table of globals ─▸ saved values */
static const char hidden_key;  /* in the metatable of hidden globals: their saved values */
static const char counts_key;  /* those saved values ─▸ their number */

static void push_registry_table(lua_State *L, const char *key)
{
    if (lua_rawgetp(L, LUA_REGISTRYINDEX, key) == LUA_TTABLE)
        return;
    lua_pop(L, 1);
    lua_newtable(L);
    lua_pushvalue(L, -1);
    lua_rawsetp(L, LUA_REGISTRYINDEX, key);
}

/* ---- restoring -------------------------------------------------------------------------------------- */

/* Give each key of the table `keys` the value in `to` that it has in `from`. If `keys` is `to`, no key is added. */
static void copy_values(lua_State *L, int keys, int from, int to)
{
    for (lua_pushnil(L); lua_next(L, keys) != 0;) {
        lua_pop(L, 1);
        lua_pushvalue(L, -1);
        lua_pushvalue(L, -1);
        lua_rawget(L, from);
        lua_rawset(L, to);
    }
}

/* The table is at index 2, and its saved values at 3. */
static void copy_back(lua_State *L)
{
    copy_values(L, 2, 3, 2);
    copy_values(L, 3, 3, 2);
}

/* As copy_back(). Most calls change nothing, and one pass that only reads finds that out. */
static bool is_unchanged(lua_State *L)
{
    enum { COUNTS = 4, COUNT, KEY, VALUE, SAVED };
    lua_Integer left;

    push_registry_table(L, &counts_key);
    lua_pushvalue(L, 3);
    lua_rawget(L, COUNTS);
    left = lua_tointeger(L, COUNT);
    for (lua_pushnil(L); lua_next(L, 2) != 0; lua_settop(L, KEY), left--) {
        lua_pushvalue(L, KEY);
        if ((lua_rawget(L, 3) == LUA_TNUMBER && lua_isinteger(L, VALUE) != lua_isinteger(L, SAVED)) ||
            !lua_rawequal(L, VALUE, SAVED))
            return false;
    }
    return left == 0;
}

static int restore(lua_State *L)
{
    lua_settop(L, 0);
    push_registry_table(L, &changed_key);
    for (lua_pushnil(L); lua_next(L, 1) != 0; lua_settop(L, 2)) {
        copy_back(L);
        lua_pushvalue(L, 2);
        lua_pushnil(L);
        lua_rawset(L, 1);
    }
    lua_settop(L, 0);
    push_registry_table(L, &exposed_key);
    for (lua_pushnil(L); lua_next(L, 1) != 0; lua_settop(L, 2)) {
        if (!is_unchanged(L))
            copy_back(L);
        pl_sandbox_defer(L, restore);
    }
    return 0;
}

/* __newindex of a table of globals. Its upvalues are the variables, their saved values and the file. */
static int assign(lua_State *L)
{
    int variables = lua_upvalueindex(1), saved = lua_upvalueindex(2);

    if (pl_rules_of_run(L)->module == lua_touserdata(L, lua_upvalueindex(3)))
        pl_rules_raise(L, "a call cannot assign the global variable ",
                       lua_isstring(L, 2) ? lua_tostring(L, 2) : "?", ": declare it with local");
    lua_pushvalue(L, 2);
    lua_rawget(L, variables);
    lua_pushvalue(L, 2);
    lua_rawget(L, saved);
    if (lua_rawequal(L, -1, -2)) {
        push_registry_table(L, &changed_key);
        lua_pushvalue(L, variables);
        lua_pushvalue(L, saved);
        lua_rawset(L, -3);
        pl_sandbox_defer(L, restore);
        if (lua_type(L, 2) == LUA_TSTRING)
            pl_diagnostics_warn(L, "the global variable ", lua_tostring(L, 2),
                                " is reset after each call: declare it with local");
    }
    lua_settop(L, 3);
    lua_rawset(L, variables);
    return 0;
}

/* For an __index, with the name at index 2. */
static int refuse_undefined(lua_State *L)
{
    const char *hint;

    if (lua_type(L, 2) != LUA_TSTRING || !pl_rules_is_read_by_lua(L))
        return 0;
    hint = pl_hints_for_global(L, lua_tostring(L, 2));
    return pl_rules_raise(
        L, "the variable ", lua_tostring(L, 2),
        hint != NULL ? lua_pushfstring(L, " is not defined: %s", hint)
                     : " is not defined: check the spelling, or declare it with local above this function");
}

/* __index of the variables of a module's file, which is its upvalue. */
static int read_undefined(lua_State *L)
{
    return pl_rules_of_run(L)->module == lua_touserdata(L, lua_upvalueindex(1)) ? refuse_undefined(L) : 0;
}

/* ---- the globals of a chunk. The upvalue of both metamethods has the names that it has assigned ---- */

static int read_in_chunk(lua_State *L)
{
    lua_pushvalue(L, 2);
    return lua_rawget(L, lua_upvalueindex(1)) == LUA_TNIL ? refuse_undefined(L) : 0;
}

static int assign_in_chunk(lua_State *L)
{
    lua_pushvalue(L, 2);
    lua_pushboolean(L, true);
    lua_rawset(L, lua_upvalueindex(1));
    lua_rawset(L, 1);
    return 0;
}

void pl_globals_guard_chunk(lua_State *L)
{
    static const luaL_Reg methods[] = { { "__index", read_in_chunk },
                                        { "__newindex", assign_in_chunk },
                                        { NULL, NULL } };

    lua_newtable(L);
    lua_newtable(L);
    luaL_setfuncs(L, methods, 1);
    lua_setmetatable(L, -2);
}

/* ---- reading a file's text -------------------------------------------------------------------------- */

static bool is(struct pl_bytes token, const char *text)
{
    return pl_bytes_equal(token, pl_str(text));
}

/* True if the token is followed by `[name] =`. */
static bool has_assigned_index(struct pl_source_scan s)
{
    return is(s.after, "[") && pl_source_scan_next(&s) && pl_source_scan_next(&s) &&
           pl_source_scan_next(&s) && is(s.token, "]") && is(s.after, "=");
}

/* True for `(token, "name")` with a plain name other than _G. */
static bool is_before_other_name(struct pl_source_scan s)
{
    return is(s.before, "(") && is(s.after, ",") && pl_source_scan_next(&s) && pl_source_scan_next(&s) &&
           is(s.after, ")") && s.token.len > 2 && (s.token.data[0] == '"' || s.token.data[0] == '\'') &&
           s.token.data[1] != '_' && s.token.data[1] != '\\';
}

/*
 * `local _ENV = nil` is harmless, and so is `_G.name`, which works like `name`. While the file loads, so are `_G[name] = value` and
 * `rawget(_G, "name")`, with which libraries look for features. Reading a computed name may give the table itself.
 */
static bool exposes_globals(struct pl_bytes text)
{
    struct pl_bytes callee = pl_str("");

    for (struct pl_source_scan s = pl_source_scan_begin(text); pl_source_scan_next(&s);) {
        if (is(s.token, "("))
            callee = s.before;
        if ((!is(s.token, "_G") && !is(s.token, "_ENV")) || is(s.after, "="))
            continue;
        if (is(s.after, ".") && !is(s.before, "function"))
            continue;
        if (s.depth > 0 || !(has_assigned_index(s) || (is(callee, "rawget") && is_before_other_name(s))))
            return true;
    }
    return false;
}

/* Moving a global that is never assigned only makes reading it a little slower. */
static void move_assigned(lua_State *L, struct pl_bytes text, int globals, int variables)
{
    for (struct pl_source_scan s = pl_source_scan_begin(text); pl_source_scan_next(&s);) {
        if (s.depth == 0 || !(is(s.after, "=") || is(s.after, ",") || is(s.before, "function")))
            continue;
        lua_pushlstring(L, s.token.data, s.token.len);
        lua_pushvalue(L, -1);
        if (lua_rawget(L, globals) == LUA_TNIL) {
            lua_pop(L, 2);
            continue;
        }
        lua_pushvalue(L, -2);
        lua_pushnil(L);
        lua_rawset(L, globals);
        lua_rawset(L, variables);
    }
}

/* ---- freezing --------------------------------------------------------------------------------------- */

static void push_copy(lua_State *L, int table)
{
    lua_newtable(L);
    copy_values(L, table, table, lua_gettop(L));
}

static void empty(lua_State *L, int table)
{
    for (lua_pushnil(L); lua_next(L, table) != 0;) {
        lua_pop(L, 1);
        lua_pushvalue(L, -1);
        lua_pushnil(L);
        lua_rawset(L, table);
    }
}

static int length_of_hidden(lua_State *L)
{
    pl_globals_reveal(L, 1);
    lua_len(L, 1);
    return 1;
}

static int next_global(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TTABLE);
    lua_settop(L, 2);
    return lua_next(L, 1) != 0 ? 2 : 0;
}

static int pairs_of_hidden(lua_State *L)
{
    pl_globals_reveal(L, 1);
    lua_pushcfunction(L, next_global);
    lua_pushvalue(L, 1);
    return 2;
}

static void watch_reads(lua_State *L, const struct pl_lua_file *file, int variables)
{
    lua_createtable(L, 0, 1);
    lua_pushlightuserdata(L, (void *)file);
    lua_pushcclosure(L, read_undefined, 1);
    lua_setfield(L, -2, "__index");
    lua_setmetatable(L, variables);
}

static void watch_assignments(lua_State *L, const struct pl_lua_file *file, int globals)
{
    static const luaL_Reg revealing[] = { { "__len", length_of_hidden },
                                          { "__pairs", pairs_of_hidden },
                                          { NULL, NULL } };
    int metatable = lua_gettop(L) + 1, variables = metatable + 1;
    bool hides = exposes_globals(file->text);

    /* The way back must exist before a global is moved, because moving can run out of memory. */
    lua_newtable(L);
    lua_newtable(L);
    lua_pushvalue(L, variables);
    lua_setfield(L, metatable, "__index");
    lua_pushboolean(L, false);
    lua_setfield(L, metatable, "__metatable"); /* it leads to the saved values */
    if (hides) {
        copy_values(L, globals, globals, variables);
    } else {
        lua_pushvalue(L, metatable);
        lua_setmetatable(L, globals);
        move_assigned(L, file->text, globals, variables);
    }
    push_copy(L, variables);
    if (hides) {
        lua_pushvalue(L, -1);
        lua_rawsetp(L, metatable, &hidden_key);
    }
    if (file->is_top_level)
        watch_reads(L, file, variables);
    lua_pushlightuserdata(L, (void *)file);
    lua_pushcclosure(L, assign, 3);
    lua_setfield(L, metatable, "__newindex");
    if (hides) {
        luaL_setfuncs(L, revealing, 0);
        empty(L, globals);
    }
    lua_setmetatable(L, globals);
}

/* The saved values are on top of the stack, and are popped. */
static void compare_after_calls(lua_State *L, int globals)
{
    int saved = lua_gettop(L);
    lua_Integer count = 0;

    for (lua_pushnil(L); lua_next(L, saved) != 0; lua_pop(L, 1))
        count++;
    push_registry_table(L, &counts_key);
    lua_pushvalue(L, saved);
    lua_pushinteger(L, count);
    lua_rawset(L, -3);
    push_registry_table(L, &exposed_key);
    lua_pushvalue(L, globals);
    lua_pushvalue(L, saved);
    lua_rawset(L, -3);
    lua_settop(L, saved - 1);
    pl_sandbox_defer(L, restore);
}

bool pl_globals_are_hidden(lua_State *L, int index)
{
    bool are_hidden;

    if (!lua_istable(L, index) || !lua_getmetatable(L, index))
        return false;
    are_hidden = lua_rawgetp(L, -1, &hidden_key) != LUA_TNIL;
    lua_pop(L, 2);
    return are_hidden;
}

void pl_globals_reveal(lua_State *L, int index)
{
    int top, metatable, variables;

    if (!pl_globals_are_hidden(L, index))
        return;
    luaL_checkstack(L, 12, NULL);
    pl_variables_demand_load(L);
    top = lua_gettop(L);
    metatable = top + 1;
    variables = top + 2;
    lua_getmetatable(L, index);
    lua_getfield(L, metatable, "__index");
    lua_rawgetp(L, metatable, &hidden_key);
    compare_after_calls(L, index); /* first, because the next step can run out of memory */
    copy_values(L, variables, variables, index);
    lua_pushnil(L);
    lua_setmetatable(L, index);
    lua_settop(L, top);
}

void pl_globals_add(lua_State *L, const struct pl_lua_file *file)
{
    push_registry_table(L, &added_key);
    lua_insert(L, -2);
    lua_pushlightuserdata(L, (void *)file);
    lua_rawset(L, -3);
    lua_pop(L, 1);
}

/* As after `__index = _ENV`. Lua would not find a metamethod that was moved. */
static bool may_be_metatable(lua_State *L, int globals)
{
    for (lua_pushnil(L); lua_next(L, globals) != 0; lua_pop(L, 1))
        if (lua_type(L, -2) == LUA_TSTRING && strncmp(lua_tostring(L, -2), "__", 2) == 0) {
            lua_pop(L, 2);
            return true;
        }
    return false;
}

void pl_globals_freeze(lua_State *L)
{
    int top = lua_gettop(L), added = top + 3, globals = added + 1;

    luaL_checkstack(L, 16, NULL);
    push_registry_table(L, &exposed_key);
    push_registry_table(L, &changed_key);
    push_registry_table(L, &added_key);
    for (lua_pushnil(L); lua_next(L, added) != 0; lua_settop(L, globals)) {
        const struct pl_lua_file *file = lua_touserdata(L, -1);

        if (lua_getmetatable(L, globals) || (may_be_metatable(L, globals) && exposes_globals(file->text))) {
            push_copy(L, globals);
            compare_after_calls(L, globals);
        } else {
            watch_assignments(L, file, globals);
        }
        lua_pushvalue(L, globals);
        lua_pushnil(L);
        lua_rawset(L, added);
    }
    lua_settop(L, top);
}

/* Remove the key on top of the stack from the registry's table, and replace it by the value that it had. */
static void take_entry(lua_State *L, const char *table_key)
{
    push_registry_table(L, table_key);
    lua_pushvalue(L, -2);
    lua_rawget(L, -2);
    lua_rotate(L, -3, -1); /* table, value, key */
    lua_pushnil(L);
    lua_rawset(L, -4);
    lua_remove(L, -2);
}

void pl_globals_remove(lua_State *L)
{
    take_entry(L, &exposed_key);
    if (!lua_isnil(L, -1))
        take_entry(L, &counts_key);
    lua_pop(L, 1);
}
