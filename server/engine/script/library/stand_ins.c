/* SPDX-License-Identifier: MIT */
#include "engine/script/library/stand_ins.h"

#include "engine/script/library/rock_math.h"
#include "engine/script/modules/source.h"
#include "engine/script/sandbox/sandbox.h"

#include <lauxlib.h>

static int return_nothing(lua_State *L)
{
    (void)L;
    return 0;
}

static int return_nil(lua_State *L)
{
    lua_pushnil(L);
    return 1;
}

static int traceback(lua_State *L)
{
    lua_settop(L, 1);
    if (lua_isnil(L, 1))
        lua_pushliteral(L, "");
    return 1;
}

/* All modules share the collector, so none may steer it. The results have the types of Lua's own. */
static int collect_garbage(lua_State *L)
{
    struct pl_bytes option = pl_str(luaL_optstring(L, 1, "collect"));

    if (pl_source_is_among(option, " count ")) {
        pl_sandbox_note_incidental_draw(L);
        lua_pushnumber(L, (lua_Number)pl_sandbox_used_bytes(pl_sandbox_of(L)) / 1024);
    } else if (pl_source_is_among(option, " step isrunning ")) {
        lua_pushboolean(L, true);
    } else if (pl_source_is_among(option, " incremental generational ")) {
        lua_pushliteral(L, "incremental");
    } else {
        luaL_argcheck(L, pl_source_is_among(option, " collect stop restart setpause setstepmul "), 1,
                      "invalid option");
        lua_pushinteger(L, 0);
    }
    return 1;
}

static void push_table_with(lua_State *L, const char *name, lua_CFunction function)
{
    lua_newtable(L);
    lua_pushcfunction(L, function);
    lua_setfield(L, -2, name);
}

/* A library may recognise files by getmetatable(io.stdout), so that must not be nil. */
static void add_io(lua_State *L)
{
    static const char *const streams[] = { "stdin", "stdout", "stderr" };

    push_table_with(L, "type", return_nil);
    lua_newtable(L);
    for (size_t i = 0; i < sizeof streams / sizeof streams[0]; i++) {
        lua_newtable(L);
        lua_pushvalue(L, -2);
        lua_setmetatable(L, -2);
        lua_setfield(L, -3, streams[i]);
    }
    lua_pop(L, 1);
    lua_setfield(L, -2, "io");
}

static void add_package(lua_State *L)
{
    lua_createtable(L, 0, 4);
    lua_pushliteral(L, "/\n;\n?\n!\n-\n");
    lua_setfield(L, -2, "config");
    lua_pushliteral(L, "");
    lua_setfield(L, -2, "path");
    lua_pushliteral(L, "");
    lua_setfield(L, -2, "cpath");
    lua_newtable(L);
    lua_setfield(L, -2, "loaded");
    lua_setfield(L, -2, "package");
}

/* All other fields are those of the shared library, which also takes the additions. */
static void add_os(lua_State *L)
{
    static const char *const functions[] = { "clock", "date", "difftime", "time" };
    int shared = lua_gettop(L) + 1;

    lua_getfield(L, -1, "os");
    push_table_with(L, "getenv", return_nil);
    for (size_t i = 0; i < sizeof functions / sizeof functions[0]; i++) {
        lua_getfield(L, shared, functions[i]); /* for pairs and rawget */
        lua_setfield(L, -2, functions[i]);
    }
    lua_createtable(L, 0, 2);
    lua_pushvalue(L, shared);
    lua_setfield(L, -2, "__index");
    lua_pushvalue(L, shared);
    lua_setfield(L, -2, "__newindex");
    lua_setmetatable(L, -2);
    lua_setfield(L, -3, "os");
    lua_pop(L, 1);
}

void pl_stand_ins_add(lua_State *L)
{
    static const luaL_Reg functions[] = { { "collectgarbage", collect_garbage },
                                          { "warn", return_nothing }, /* Lua's warnings are off by default */
                                          { NULL, NULL } };

    luaL_checkstack(L, LUA_MINSTACK, NULL);
    luaL_setfuncs(L, functions, 0);
    add_io(L);
    add_package(L);
    add_os(L);
    pl_rock_math_add(L);
    push_table_with(L, "traceback", traceback);
    lua_setfield(L, -2, "debug");
    lua_newtable(L);
    lua_setfield(L, -2, "coroutine");
}

bool pl_stand_ins_have_library(struct pl_bytes name)
{
    return pl_source_is_among(name, " _G coroutine debug io os package ");
}
