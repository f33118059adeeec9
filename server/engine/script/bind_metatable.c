/* SPDX-License-Identifier: MIT */
#include "engine/script/bind_metatable.h"

#include "engine/script/bind_record.h"
#include "engine/script/bind_value.h"
#include "engine/script/diagnostics.h"
#include "engine/script/globals.h"
#include "engine/script/sandbox.h"

#include <lauxlib.h>

/* The upvalues of setmetatable. They save the search for these strings. */
enum field_name { GC_NAME = 1, MODE_NAME, CALL_NAME };

enum { CALL_STEPS_MAX = 100 };

static bool seems_plain(lua_State *L, int index)
{
    return pl_record_is_guarded(L, index) || pl_table_is_list_or_map(L, index);
}

static int push_field(lua_State *L, int metatable, enum field_name name)
{
    lua_pushvalue(L, lua_upvalueindex((int)name));
    return lua_rawget(L, metatable);
}

/* Whether the new metatable would make a cycle. Lua follows __call from table to table, and runs no hook meanwhile. */
static bool would_call_itself(lua_State *L)
{
    int metatable = 2;

    for (int i = 0; i < CALL_STEPS_MAX && push_field(L, metatable, CALL_NAME) == LUA_TTABLE; i++) {
        if (lua_rawequal(L, -1, 1))
            return true;
        if (!lua_getmetatable(L, -1))
            break;
        metatable = 3;
        lua_replace(L, metatable);
        lua_settop(L, metatable);
    }
    return false;
}

static void check_fields(lua_State *L)
{
    pl_globals_reveal(L, 2);
    if (would_call_itself(L))
        luaL_error(L, "setmetatable: '__call' leads back to the table itself, so a call would never end");
    if (push_field(L, 2, GC_NAME) != LUA_TNIL)
        pl_diagnostics_warn(L, "__gc has no effect in a module: the function is never called", "", "");
    if (push_field(L, 2, MODE_NAME) != LUA_TNIL && pl_sandbox_note_weak_table(L))
        pl_diagnostics_warn(L, "__mode has no effect in a module: a weak table keeps its entries", "", "");
}

static int set_metatable(lua_State *L)
{
    int type = lua_type(L, 2);

    luaL_checktype(L, 1, LUA_TTABLE);
    luaL_argexpected(L, type == LUA_TTABLE || type == LUA_TNIL, 2, "nil or table");
    if (lua_getmetatable(L, 1)) {
        pl_globals_reveal(L, 1);
        if (luaL_getmetafield(L, 1, "__metatable") != LUA_TNIL && !seems_plain(L, 1))
            return luaL_error(L, "cannot change a protected metatable");
    }
    if (type == LUA_TTABLE)
        check_fields(L);
    lua_settop(L, 2);
    lua_setmetatable(L, 1);
    return 1;
}

static int get_metatable(lua_State *L)
{
    luaL_checkany(L, 1);
    if (!lua_getmetatable(L, 1) || seems_plain(L, 1) || pl_globals_are_hidden(L, 1))
        lua_pushnil(L);
    else
        luaL_getmetafield(L, 1, "__metatable");
    return 1;
}

void pl_bind_metatable_open(lua_State *L, int globals)
{
    lua_pushliteral(L, "__gc");
    lua_pushliteral(L, "__mode");
    lua_pushliteral(L, "__call");
    lua_pushcclosure(L, set_metatable, 3);
    lua_setfield(L, globals, "setmetatable");
    lua_pushcfunction(L, get_metatable);
    lua_setfield(L, globals, "getmetatable");
}
