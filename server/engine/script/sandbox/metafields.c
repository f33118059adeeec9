/* SPDX-License-Identifier: MIT */
#include "engine/script/sandbox/metafields.h"

#include <lauxlib.h>
#include <stdbool.h>

/*
 * Lua's API cannot switch a metamethod off, so this file writes into Lua's memory.
 *
 * Each state has one copy of a short string, and Lua finds a metamethod by the address of its name. Changing a byte of
 * that copy makes the next "__mode" a new string, at an address that Lua does not look for.
 *
 * No script can get the changed string. It stays in the bucket of its former hash, and the lowest bit of the first byte
 * always flips the lowest bit of a hash (luaS_hash in lstring.c). So its new text leads to another bucket.
 *
 * Lua promises none of this, so each state checks the result.
 */
enum { CACHE_SLOTS = 53, STRINGS_PER_SLOT = 2 }; /* STRCACHE_N and STRCACHE_M in llimits.h */

/* The registry has each changed string under the address of its element. */
static const char *const names[PL_METAFIELD_COUNT] = { "__gc", "__mode", "__close" };

static void check(lua_State *L, enum pl_metafield field, bool is_disabled)
{
    if (!is_disabled)
        luaL_error(L,
                   "modules cannot run with this build of Lua, because the sandbox cannot disable %s in it",
                   names[field]);
}

/* Lua's buffers get their metatable, with __gc and __close, when the first one outgrows the C stack. */
static void prepare_buffers(lua_State *L)
{
    luaL_Buffer buffer;

    luaL_buffinitsize(L, &buffer, sizeof buffer);
    luaL_pushresultsize(&buffer, 0);
    lua_pop(L, 1);
}

static void change_name(lua_State *L, enum pl_metafield field)
{
    char *text = (char *)lua_pushstring(L, names[field]);

    text[0] ^= 1;
    check(L, field, lua_pushlstring(L, text, lua_rawlen(L, -1)) != text);
    lua_pop(L, 1);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &names[field]);
}

/* lua_pushstring() first looks in a cache, where it compares only the text. The slot depends on the text's address. */
static void flush_string_cache(lua_State *L)
{
    /* The slot uses only the low 32 bits of the address, which must not wrap within the array. */
    _Alignas(128) char texts[CACHE_SLOTS * STRINGS_PER_SLOT + 1] = { 0 };

    for (int i = 0; i < CACHE_SLOTS * STRINGS_PER_SLOT; i++) {
        texts[i] = (char)(0x80 + i / CACHE_SLOTS);
        lua_pushstring(L, &texts[i]);
        lua_pop(L, 1);
    }
}

/* ---- trying the fields as a script would ------------------------------------------------------------- */

static int mark_metatable(lua_State *L)
{
    lua_getmetatable(L, 1);
    lua_pushboolean(L, true);
    lua_rawseti(L, -2, 1);
    return 0;
}

static int close_argument(lua_State *L)
{
    lua_toclose(L, 1);
    return 0;
}

static void push_object(lua_State *L, int metatable)
{
    lua_newtable(L);
    lua_pushvalue(L, metatable);
    lua_setmetatable(L, -2);
}

static void try_fields(lua_State *L)
{
    int metatable = lua_gettop(L) + 1, object = metatable + 1;

    lua_createtable(L, 1, PL_METAFIELD_COUNT);
    lua_pushcfunction(L, mark_metatable);
    lua_setfield(L, metatable, "__gc");
    lua_pushcfunction(L, mark_metatable);
    lua_setfield(L, metatable, "__close");
    lua_pushliteral(L, "v");
    lua_setfield(L, metatable, "__mode");

    push_object(L, metatable);
    lua_newtable(L);
    lua_rawseti(L, object, 1);
    push_object(L, metatable);
    lua_pop(L, 1);
    lua_gc(L, LUA_GCCOLLECT);
    check(L, PL_METAFIELD_GC, lua_rawlen(L, metatable) == 0);
    check(L, PL_METAFIELD_MODE, lua_rawlen(L, object) == 1);

    lua_pushcfunction(L, close_argument);
    lua_pushvalue(L, object);
    check(L, PL_METAFIELD_CLOSE, lua_pcall(L, 1, 0, 0) != LUA_OK);
    lua_settop(L, metatable - 1);
}

void pl_metafields_disable(lua_State *L)
{
    prepare_buffers(L);
    for (enum pl_metafield field = 0; field < PL_METAFIELD_COUNT; field++)
        change_name(L, field);
    flush_string_cache(L);
    try_fields(L);
}

void pl_metafields_set(lua_State *L, enum pl_metafield field)
{
    if (lua_rawgetp(L, LUA_REGISTRYINDEX, &names[field]) == LUA_TNIL) {
        lua_pop(L, 1);
        lua_pushstring(L, names[field]);
    }
    lua_insert(L, -2);
    lua_rawset(L, -3);
}
