/* SPDX-License-Identifier: MIT */
#include "engine/script/library/rock_math.h"

#include "engine/script/modules/require.h"
#include "engine/script/sandbox/library_proxy.h"
#include "engine/script/sandbox/sandbox.h"

#include <lauxlib.h>
#include <lualib.h>

/* The upvalues of both functions. Lua's own functions expect their generator in the first. */
enum { GENERATOR = 1, STOCK_RANDOM, STOCK_RANDOMSEED, SEED, UPVALUE_COUNT = SEED };

struct seed {
    bool is_from_system;
    uint64_t call;                  /* in which a script has set it */
    const struct pl_lua_file *file; /* that was loading then, or NULL */
};

static const char library_key; /* in the registry */

static void push_system_seed(lua_State *L)
{
    struct pl_random random = pl_random_system();

    lua_pushinteger(L, (lua_Integer)pl_random_next(&random));
    lua_pushinteger(L, (lua_Integer)pl_random_next(&random));
}

static bool has_expired(lua_State *L, const struct seed *seed)
{
    return seed->call != pl_sandbox_loan(pl_sandbox_of(L))->call ||
           (seed->file != NULL && !pl_require_is_running(L, seed->file));
}

static int draw(lua_State *L)
{
    struct seed *seed = lua_touserdata(L, lua_upvalueindex(SEED));

    if (!seed->is_from_system && has_expired(L, seed)) {
        lua_pushvalue(L, lua_upvalueindex(STOCK_RANDOMSEED));
        push_system_seed(L);
        lua_call(L, 2, 0);
        seed->is_from_system = true;
    }
    pl_sandbox_note_draw(L, PL_DRAW_RANDOM);
    return lua_tocfunction(L, lua_upvalueindex(STOCK_RANDOM))(L);
}

static int set_seed(lua_State *L)
{
    struct seed *seed = lua_touserdata(L, lua_upvalueindex(SEED));
    int count;

    if (lua_isnone(L, 1)) { /* Lua's own would return an address */
        pl_sandbox_note_draw(L, PL_DRAW_RANDOM);
        push_system_seed(L);
    }
    count = lua_tocfunction(L, lua_upvalueindex(STOCK_RANDOMSEED))(L);
    *seed =
        (struct seed){ .call = pl_sandbox_loan(pl_sandbox_of(L))->call, .file = pl_require_running_file(L) };
    return count;
}

/* Leaves further values below the library. */
static void push_library(lua_State *L, int globals)
{
    static const luaL_Reg functions[] = { { "random", draw }, { "randomseed", set_seed }, { NULL, NULL } };
    int stock = lua_gettop(L) + 1, shared = stock + 2, library = shared + 1;

    lua_pushcfunction(L, luaopen_math);
    lua_call(L, 0, 1);
    lua_getfield(L, globals, "math");
    luaL_getmetafield(L, -1, "__index");
    lua_newtable(L);
    for (lua_pushnil(L); lua_next(L, shared) != 0; lua_rawset(L, library)) {
        lua_pushvalue(L, -2);
        lua_insert(L, -2);
    }
    lua_getfield(L, stock, "random");
    lua_getupvalue(L, -1, GENERATOR);
    lua_insert(L, -2);
    lua_getfield(L, stock, "randomseed");
    *(struct seed *)lua_newuserdatauv(L, sizeof(struct seed), 0) = (struct seed){ 0 }; /* expired */
    luaL_setfuncs(L, functions, UPVALUE_COUNT);
    pl_library_proxy_wrap(L, "math");
}

void pl_rock_math_add(lua_State *L)
{
    int globals = lua_gettop(L);

    if (lua_rawgetp(L, LUA_REGISTRYINDEX, &library_key) == LUA_TNIL) {
        push_library(L, globals);
        lua_pushvalue(L, -1);
        lua_rawsetp(L, LUA_REGISTRYINDEX, &library_key);
    }
    lua_setfield(L, globals, "math");
    lua_settop(L, globals);
}
