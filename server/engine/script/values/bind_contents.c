/* SPDX-License-Identifier: MIT */
#include "engine/script/values/bind_contents.h"

#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/diagnostics/edition.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_copy.h"
#include "engine/script/values/bind_record.h"

#include <lauxlib.h>

enum { STACK_SLOTS = 12, EXAMINED_FIELDS_MAX = 32, ENTRY_CHARGE_BYTES = 64 };

/* LUA_TNIL if there is no such field. Leaves the stack as it is. */
static int type_of_metafield(lua_State *L, int index, const char *name)
{
    int type = luaL_getmetafield(L, index, name);

    if (type != LUA_TNIL)
        lua_pop(L, 1);
    return type;
}

/* ---- inherited fields ------------------------------------------------------------------------------- */

static int get_field(lua_State *L)
{
    lua_gettable(L, 1);
    return 1;
}

/* Pushes the field's value. False: __index has raised, and its error is pushed instead. */
static bool push_field(lua_State *L, int table, const char *name)
{
    int status;

    lua_pushcfunction(L, get_field);
    lua_pushvalue(L, table);
    lua_pushstring(L, name);
    status = lua_pcall(L, 2, 1, 0);
    if (status == LUA_ERRMEM)
        pl_sandbox_fail_memory(L);
    pl_sandbox_check(L);
    return status == LUA_OK;
}

int pl_contents_try_field(lua_State *L, int index, const char *name)
{
    if (!push_field(L, lua_absindex(L, index), name)) {
        lua_pop(L, 1);
        lua_pushnil(L);
    }
    return lua_type(L, -1);
}

void pl_contents_push_own(lua_State *L, int index)
{
    index = lua_absindex(L, index);
    lua_newtable(L);
    for (lua_pushnil(L); lua_next(L, index) != 0; lua_rawset(L, -4)) {
        pl_sandbox_charge(L, ENTRY_CHARGE_BYTES);
        lua_pushvalue(L, -2);
        lua_insert(L, -2);
    }
}

/* A failure to compute a condition must not make a write unconditional, so only a strict table's error means "absent". */
static int push_inherited(lua_State *L, int table, const char *name)
{
    if (push_field(L, table, name))
        return lua_type(L, -1);
    if (!push_field(L, table, "no such field"))
        return LUA_TNIL;
    lua_pop(L, 1);
    return lua_error(L);
}

bool pl_contents_inherit(lua_State *L, int index, const char *const *names)
{
    int copy = lua_gettop(L) + 1;
    bool has_inherited = false, has_method = false;

    index = lua_absindex(L, index);
    luaL_checkstack(L, STACK_SLOTS, NULL);
    pl_copy_if_view(L, index);
    if (!lua_istable(L, index) || type_of_metafield(L, index, "__index") == LUA_TNIL ||
        pl_record_is_guarded(L, index))
        return false;
    pl_contents_push_own(L, index);
    for (; *names != NULL; names++, lua_settop(L, copy)) {
        int type = lua_getfield(L, copy, *names) == LUA_TNIL ? push_inherited(L, index, *names) : LUA_TNIL;

        if (type == LUA_TFUNCTION) {
            has_method = true;
        } else if (type != LUA_TNIL) {
            lua_setfield(L, copy, *names);
            has_inherited = true;
        }
    }
    if (has_inherited || has_method)
        lua_copy(L, copy, index);
    lua_pop(L, 1);
    return has_inherited;
}

/* ---- hidden contents -------------------------------------------------------------------------------- */

static bool is_empty(lua_State *L, int table)
{
    lua_pushnil(L);
    if (lua_next(L, table) == 0)
        return true;
    lua_pop(L, 2);
    return false;
}

/* A class has methods, and fields of its library such as __index and _name. */
static bool has_data(lua_State *L, int table)
{
    lua_pushnil(L);
    for (int i = 0; i < EXAMINED_FIELDS_MAX && lua_next(L, table) != 0; i++, lua_pop(L, 1))
        if (!lua_isfunction(L, -1) && (lua_type(L, -2) != LUA_TSTRING || lua_tostring(L, -2)[0] != '_'))
            return true;
    return false;
}

/* The table is empty, and its __index is on top of the stack. */
static bool seems_to_have_contents(lua_State *L, int table)
{
    if (lua_istable(L, -1))
        return has_data(L, lua_gettop(L));
    return !lua_isnil(L, -1) && !pl_record_is_guarded(L, table) &&
           (type_of_metafield(L, table, "__pairs") != LUA_TNIL ||
            type_of_metafield(L, table, "__len") != LUA_TNIL);
}

bool pl_contents_are_hidden(lua_State *L, int index)
{
    int top = lua_gettop(L);
    bool are_hidden = false;

    if (!lua_istable(L, index) || !lua_getmetatable(L, index))
        return false;
    lua_pop(L, 1);
    index = lua_absindex(L, index);
    luaL_checkstack(L, STACK_SLOTS, NULL);
    if (is_empty(L, index)) {
        if (luaL_getmetafield(L, index, "__index") == LUA_TNIL)
            lua_pushnil(L);
        are_hidden = type_of_metafield(L, index, "__pairs") != LUA_TNIL &&
                     type_of_metafield(L, index, "__newindex") != LUA_TNIL &&
                     !(lua_istable(L, -1) && is_empty(L, top + 1));
        if (!are_hidden && seems_to_have_contents(L, index) && !pl_edition_is_in_rock(L))
            pl_diagnostics_warn_caller(L, "a table without fields of its own counts as empty, whatever its "
                                          "metatable shows: copy the contents into a plain table first");
    }
    lua_settop(L, top);
    return are_hidden;
}

void pl_contents_check(lua_State *L, int index, const char *what)
{
    if (!lua_getmetatable(L, index))
        return;
    lua_pop(L, 1);
    pl_copy_if_view(L, index);
    if (pl_contents_are_hidden(L, index))
        luaL_error(L, "%s: " PL_CONTENTS_HIDDEN, what);
}
