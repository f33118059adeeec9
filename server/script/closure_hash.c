/* SPDX-License-Identifier: MIT */
#include "script/closure_hash.h"

#include "script/bind_number.h"
#include "script/bind_value.h"

#include <lauxlib.h>
#include <xxhash.h>

enum { DEPTH_MAX = 8 };

/*
 * The order of a table's fields differs between runs. So a hash must not depend on what was visited before: cycles
 * end at DEPTH_MAX, and a table for each depth, from `known` on in the stack, remembers the hashes of that depth.
 */
static uint64_t hash_value(lua_State *L, int known, int depth);

static uint64_t mix(uint64_t hash, uint64_t more)
{
    return XXH3_64bits_withSeed(&more, sizeof more, hash);
}

static int hash_code(lua_State *L, const void *bytes, size_t len, void *state)
{
    uint64_t *hash = state;

    (void)L;
    *hash = XXH3_64bits_withSeed(bytes, len, *hash);
    return 0;
}

static uint64_t hash_function(lua_State *L, int known, int depth)
{
    uint64_t hash = 0;

    if (lua_iscfunction(L, -1))
        return hash;
    lua_dump(L, hash_code, &hash, true);
    for (int i = 1; lua_getupvalue(L, -1, i) != NULL; i++)
        hash = mix(hash, hash_value(L, known, depth + 1));
    return hash;
}

static uint64_t hash_table(lua_State *L, int known, int depth)
{
    uint64_t sum = 0;
    bool is_globals;

    lua_pushglobaltable(L);
    is_globals = lua_rawequal(L, -1, -2);
    lua_pop(L, 1);
    if (is_globals)
        return sum;
    for (lua_pushnil(L); lua_next(L, -2) != 0;) {
        uint64_t value = hash_value(L, known, depth + 1);

        lua_pushvalue(L, -1);
        sum += mix(hash_value(L, known, depth + 1), value);
    }
    return sum;
}

static uint64_t hash_object(lua_State *L, int known, int depth)
{
    uint64_t hash;

    if (depth == DEPTH_MAX)
        return 0;
    luaL_checkstack(L, 8, NULL);
    if (lua_rawgetp(L, known + depth, lua_topointer(L, -1)) != LUA_TNIL) {
        hash = (uint64_t)lua_tointeger(L, -1);
        lua_pop(L, 1);
        return hash;
    }
    lua_pop(L, 1);
    hash = lua_istable(L, -1) ? hash_table(L, known, depth) : hash_function(L, known, depth);
    lua_pushinteger(L, (lua_Integer)hash);
    lua_rawsetp(L, known + depth, lua_topointer(L, -2));
    return hash;
}

/* Pops the value. */
static uint64_t hash_value(lua_State *L, int known, int depth)
{
    int top = lua_gettop(L), type = lua_type(L, top);
    uint8_t encoded[PL_NUMBER_ENCODED_MAX];
    struct pl_bytes bytes = pl_str("");
    uint64_t hash = lua_toboolean(L, top);
    struct pl_number number;

    if (type == LUA_TTABLE || type == LUA_TFUNCTION)
        hash = hash_object(L, known, depth);
    else if (type == LUA_TSTRING)
        bytes.data = lua_tolstring(L, top, &bytes.len);
    else if (pl_number_is(L, top) && pl_number_read(L, top, &number, NULL) == 0)
        bytes = pl_bytes(encoded, pl_number_encode(&number, encoded));
    else
        pl_binary_is(L, top, &bytes);
    hash = XXH3_64bits_withSeed(bytes.data, bytes.len, mix(hash, (uint64_t)type));
    lua_settop(L, top - 1);
    return hash;
}

uint64_t pl_closure_hash(lua_State *L, int index)
{
    int known = lua_gettop(L) + 1;
    uint64_t hash;

    index = lua_absindex(L, index);
    luaL_checkstack(L, DEPTH_MAX + 8, NULL);
    for (int depth = 0; depth < DEPTH_MAX; depth++)
        lua_newtable(L);
    lua_pushvalue(L, index);
    hash = hash_value(L, known, 0);
    lua_settop(L, known - 1);
    return hash;
}
