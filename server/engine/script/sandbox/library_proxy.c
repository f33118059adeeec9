/* SPDX-License-Identifier: MIT */
#include "engine/script/sandbox/library_proxy.h"

#include "engine/script/modules/foreign_additions.h"
#include "engine/script/sandbox/library_additions.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/sandbox/variables.h"

#include <lauxlib.h>

static const char name_key; /* in the metatable of a proxy: the name of its library, or false */

static bool push_added_values(lua_State *L, int name)
{
    pl_variables_push_additions(L);
    return pl_library_additions_push_values(L, lua_gettop(L), name);
}

/* Its upvalue is the name of the library. */
static int read_addition(lua_State *L)
{
    if (push_added_values(L, lua_upvalueindex(1))) {
        lua_pushvalue(L, 2);
        lua_rawget(L, -2);
    }
    return 1;
}

/* Push the library of the proxy at index 1, and then its name. */
static void push_library(lua_State *L)
{
    luaL_argexpected(L, pl_library_proxy_is(L, 1), 1, "library");
    lua_getmetatable(L, 1);
    lua_getfield(L, -1, "__index");
    lua_rawgetp(L, -2, &name_key);
    lua_remove(L, -3);
}

static int assign(lua_State *L)
{
    enum { KEY = 2, VALUE, LIBRARY, NAME, OWN_VALUE, ADDITIONS };

    push_library(L);
    lua_pushvalue(L, KEY);
    if (lua_rawget(L, LIBRARY) != LUA_TNIL && lua_rawequal(L, OWN_VALUE, VALUE))
        return 0; /* as in: table.unpack = table.unpack or unpack */
    if (!lua_isnil(L, OWN_VALUE) || !lua_toboolean(L, NAME) || lua_type(L, KEY) != LUA_TSTRING)
        return luaL_error(L, "a library cannot be changed");
    /* Lua would not find a metamethod behind the proxy. */
    if (strncmp(lua_tostring(L, KEY), "__", 2) == 0)
        return luaL_error(L, "a library cannot be changed into a metatable: put %s into a table of your own",
                          lua_tostring(L, KEY));
    pl_variables_push_additions(L);
    pl_library_additions_set(L, ADDITIONS, NAME, KEY);
    pl_foreign_additions_note(L, KEY);
    return 0;
}

int pl_library_proxy_next(lua_State *L)
{
    enum { KEY = 2, LIBRARY, NAME };

    lua_settop(L, KEY);
    push_library(L);
    lua_pushvalue(L, KEY);
    if (lua_isnil(L, KEY) || lua_rawget(L, LIBRARY) != LUA_TNIL) {
        lua_pushvalue(L, KEY);
        if (lua_next(L, LIBRARY) != 0)
            return 2;
        lua_pushnil(L);
        lua_replace(L, KEY);
    }
    if (push_added_values(L, NAME)) {
        lua_pushvalue(L, KEY);
        if (lua_next(L, -2) != 0)
            return 2;
    }
    lua_pushnil(L);
    return 1;
}

static int pairs(lua_State *L)
{
    lua_pushcfunction(L, pl_library_proxy_next);
    lua_pushvalue(L, 1);
    return 2;
}

static void push_protected_metatable(lua_State *L, int field_count)
{
    lua_createtable(L, 0, field_count + 1);
    lua_pushboolean(L, false);
    lua_setfield(L, -2, "__metatable");
}

void pl_library_proxy_wrap(lua_State *L, const char *name)
{
    static const luaL_Reg methods[] = { { "__newindex", assign }, { "__pairs", pairs }, { NULL, NULL } };
    int library = lua_gettop(L);

    lua_newtable(L);
    push_protected_metatable(L, 4);
    lua_pushvalue(L, library);
    lua_setfield(L, -2, "__index");
    luaL_setfuncs(L, methods, 0);
    if (name == NULL) {
        lua_pushboolean(L, false);
    } else {
        lua_pushstring(L, name);
        push_protected_metatable(L, 1);
        lua_pushvalue(L, -2);
        lua_pushcclosure(L, read_addition, 1);
        lua_setfield(L, -2, "__index");
        lua_setmetatable(L, library);
    }
    lua_rawsetp(L, -2, &name_key);
    lua_setmetatable(L, -2);
    lua_replace(L, library);
}

bool pl_library_proxy_is(lua_State *L, int index)
{
    bool is;

    if (!lua_getmetatable(L, index))
        return false;
    is = lua_rawgetp(L, -1, &name_key) != LUA_TNIL;
    lua_pop(L, 2);
    return is;
}
