/* SPDX-License-Identifier: MIT */
#include "engine/script/bind_refusal.h"

#include "engine/script/sentence.h"

#include <lauxlib.h>

static const char metatable_key; /* in the registry; looking up a name could need memory */

bool pl_refusal_read(lua_State *L, int index, struct pl_reason *why)
{
    bool is_refusal;

    if (lua_type(L, index) != LUA_TUSERDATA || !lua_getmetatable(L, index))
        return false;
    lua_rawgetp(L, LUA_REGISTRYINDEX, &metatable_key);
    is_refusal = lua_rawequal(L, -1, -2);
    lua_pop(L, 2);
    if (is_refusal && why != NULL)
        pl_sentence_set(why, PL_EREJECTED, pl_bytes(lua_touserdata(L, index), lua_rawlen(L, index)));
    return is_refusal;
}

static int to_string(lua_State *L)
{
    luaL_argexpected(L, pl_refusal_read(L, 1, NULL), 1, "refusal");
    lua_pushlstring(L, lua_touserdata(L, 1), lua_rawlen(L, 1));
    return 1;
}

/* Other errors are strings, so scripts join what pcall returns without asking for its type. */
static int concatenate(lua_State *L)
{
    for (int i = 1; i <= 2; i++)
        if (pl_refusal_read(L, i, NULL))
            lua_pushlstring(L, lua_touserdata(L, i), lua_rawlen(L, i));
        else
            lua_pushvalue(L, i);
    lua_concat(L, 2);
    return 1;
}

static void push_metatable(lua_State *L)
{
    if (lua_rawgetp(L, LUA_REGISTRYINDEX, &metatable_key) != LUA_TNIL)
        return;
    lua_pop(L, 1);
    lua_createtable(L, 0, 3);
    lua_pushcfunction(L, concatenate);
    lua_setfield(L, -2, "__concat");
    lua_pushcfunction(L, to_string);
    lua_setfield(L, -2, "__tostring");
    lua_pushboolean(L, false);
    lua_setfield(L, -2, "__metatable");
    lua_pushvalue(L, -1);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &metatable_key);
}

int pl_refusal_raise(lua_State *L)
{
    size_t len;
    const char *message = luaL_checklstring(L, 1, &len);

    memcpy(lua_newuserdatauv(L, len, 0), message, len);
    push_metatable(L);
    lua_setmetatable(L, -2);
    return lua_error(L);
}
