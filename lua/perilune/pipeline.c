/* SPDX-License-Identifier: MIT */
#include "database.h"
#include "engine/script/db/call_keys.h"
#include "engine/script/db/call_methods.h"
#include "engine/script/db/call_options.h"
#include "engine/script/values/bind_contents.h"
#include "engine/script/values/bind_copy.h"

#include <lauxlib.h>

/*
 * db:pipeline, so that code for a server also runs on an embedded database. A pipeline's user value lists its requests while
 * `fill` runs. Each is a list of the method's name and its arguments, with their number in the field "n".
 */
#define PIPELINE_TYPE "perilune.pipeline"

/* The methods that the client sends as one request. */
static const char *const method_names[] = {
    "put",
    "get",
    "update",
    "delete",
    "query_page",
    "scan_page",
    "batch_get",
    "batch_write",
    "transact",
    "call",
    "create_table",
    "alter_table",
    "drop_table",
    "describe",
    "tables",
    "dead_letters",
    "replay_dead_letters",
    "purge_dead_letters",
    "run_job",
    "check",
    "stats",
    "reload",
    "check_reload",
    "eval",
    "stop_job",
    "search",
    "read",
    "upgrade",
    NULL,
};

/* Replace the values from `first` to the top by a list of them, as table.pack does. */
static void pack(lua_State *L, int first)
{
    int count = lua_gettop(L) - first + 1;

    luaL_checkstack(L, 2, NULL);
    lua_createtable(L, count, 1);
    lua_insert(L, first);
    for (int i = count; i > 0; i--)
        lua_rawseti(L, first, i);
    lua_pushinteger(L, count);
    lua_setfield(L, first, "n");
}

static void push_copy(lua_State *L, int index)
{
    lua_pushcfunction(L, pl_copy);
    lua_pushvalue(L, index);
    lua_call(L, 1, 1);
}

/* The option `capacity` receives results, so the copy on top of the stack gets the program's own table. */
static void share_capacity(lua_State *L, int original)
{
    int copy = lua_gettop(L);

    lua_pushliteral(L, "capacity");
    lua_pushliteral(L, "capacity");
    if (lua_istable(L, original) && lua_rawget(L, original) == LUA_TTABLE)
        lua_rawset(L, copy);
    lua_settop(L, copy);
}

/* The copy on top of the stack still shares the table from which it inherits. Give it a copy of the fields that a request reads. */
static void copy_inherited(lua_State *L)
{
#define OPTION_WORD(name, word) word,
    static const char *const names[] = { PL_LUA_OPTION_MAP(OPTION_WORD) "set", "remove", "add", NULL };
#undef OPTION_WORD
    int copy = lua_gettop(L), fields = copy + 1;

    if (lua_istable(L, copy) && luaL_getmetafield(L, copy, "__index") == LUA_TTABLE) {
        pl_key_condition_inherit(L, copy);
        lua_copy(L, copy, fields);
        if (pl_contents_inherit(L, fields, names)) {
            pl_contents_refuse_misspelled(L, copy, (const char *const[]){ "condition", "filter", NULL });
            lua_getmetatable(L, copy);
            pl_contents_push_own(L, -1);
            push_copy(L, fields);
            share_capacity(L, fields);
            lua_setfield(L, -2, "__index");
            lua_setmetatable(L, copy);
        }
    }
    lua_settop(L, copy);
}

/* The program may reuse a table for its next request. The entries of a transaction or batch can inherit fields too. */
static void copy_argument(lua_State *L, int arg, bool may_be_options)
{
    int copy = lua_gettop(L) + 1;

    push_copy(L, arg);
    copy_inherited(L);
    if (lua_istable(L, copy))
        for (lua_pushnil(L); lua_next(L, copy) != 0; lua_pop(L, 1))
            copy_inherited(L);
    if (may_be_options)
        share_capacity(L, arg);
    lua_replace(L, arg);
}

/* Its upvalue is the method's name. */
static int add_request(lua_State *L)
{
    int count = lua_gettop(L);

    if (luaL_testudata(L, 1, PIPELINE_TYPE) == NULL || lua_getiuservalue(L, 1, 1) != LUA_TTABLE)
        return luaL_error(
            L, "expected a pipeline: call its methods with a colon, inside the function of db:pipeline");
    lua_replace(L, 1);
    for (int arg = 2; arg <= count; arg++)
        copy_argument(L, arg, arg == count);
    lua_pushvalue(L, lua_upvalueindex(1));
    lua_insert(L, 2);
    pack(L, 2);
    lua_rawseti(L, 1, (lua_Integer)lua_rawlen(L, 1) + 1);
    return 0;
}

static void push_pipeline(lua_State *L, int requests)
{
    lua_newuserdatauv(L, 0, 1);
    lua_pushvalue(L, requests);
    lua_setiuservalue(L, -2, 1);
    if (luaL_newmetatable(L, PIPELINE_TYPE)) {
        lua_newtable(L);
        for (const char *const *name = method_names; *name != NULL; name++) {
            lua_pushstring(L, *name);
            lua_pushcclosure(L, add_request, 1);
            lua_setfield(L, -2, *name);
        }
        lua_setfield(L, -2, "__index");
    }
    lua_setmetatable(L, -2);
}

/* Replace the name on top of the stack. A failed read must not end the pipeline, so these two do not raise. */
static void find_method(lua_State *L)
{
    const char *name = lua_tostring(L, -1);

    if (strcmp(name, "get") == 0)
        lua_pushcfunction(L, pl_call_get_in_pipeline);
    else if (strcmp(name, "read") == 0)
        lua_pushcfunction(L, pl_database_read_in_pipeline);
    else
        lua_getfield(L, 1, name);
    lua_remove(L, -2);
}

/* Replace the request on top of the stack by its results. The database is at index 1. */
static void run_request(lua_State *L)
{
    int request = lua_gettop(L), count;

    lua_getfield(L, request, "n");
    count = (int)lua_tointeger(L, -1);
    lua_pop(L, 1);
    luaL_checkstack(L, count + 1, NULL);
    lua_rawgeti(L, request, 1);
    find_method(L);
    lua_pushvalue(L, 1);
    for (int i = 2; i <= count; i++)
        lua_rawgeti(L, request, i);
    lua_call(L, count, LUA_MULTRET);
    lua_remove(L, request);
    pack(L, request);
}

int pl_database_pipeline(lua_State *L)
{
    enum { FILL = 2, REQUESTS, PIPELINE };

    pl_database_check(L, 1);
    if (!lua_isfunction(L, FILL))
        return luaL_error(L, "pipeline: expected a function, got %s", luaL_typename(L, FILL));
    lua_settop(L, FILL);
    lua_newtable(L);
    push_pipeline(L, REQUESTS);
    lua_pushvalue(L, FILL);
    lua_pushvalue(L, PIPELINE);
    lua_call(L, 1, 0);
    lua_pushnil(L);
    lua_setiuservalue(L, PIPELINE, 1);
    for (lua_Integer i = 1; lua_rawgeti(L, REQUESTS, i) != LUA_TNIL; i++) {
        run_request(L);
        lua_rawseti(L, REQUESTS, i);
    }
    lua_settop(L, REQUESTS);
    return 1;
}
