/* SPDX-License-Identifier: MIT */

/* db:read and db:subscribe of an embedded database. */
#include "database.h"

#include "engine/script/db/call.h"
#include "engine/script/db/call_options.h"
#include "engine/script/library/bind_caller.h"
#include "engine/script/values/bind_contents.h"
#include "engine/script/values/bind_item.h"
#include "engine/script/values/bind_value.h"
#include "model/live_read.h"

#include <lauxlib.h>

/* The arguments of both methods. A subscription's upvalues have the same numbers, with ARGS as an encoded item. */
enum { DB = 1, NAME, ARGS, OPTIONS, CALLER, SEEN = OPTIONS, WAIT_MS = CALLER + 1 };

static void check_arguments(lua_State *L)
{
    lua_settop(L, OPTIONS);
    luaL_checktype(L, NAME, LUA_TSTRING);
    luaL_argexpected(L, lua_isnil(L, ARGS) || lua_istable(L, ARGS) || pl_item_view_test(L, ARGS) != NULL,
                     ARGS, "table");
    pl_caller_take_option(L, OPTIONS);
}

static int take_args(lua_State *L, struct pl_call *call)
{
    return lua_isnil(L, ARGS) ? 0 : pl_call_item(L, ARGS, call, call->op, &call->op->asked.item);
}

/* With 0, the update is pushed and the call has ended. */
static int push_update(lua_State *L, struct pl_call *call, struct pl_bytes seen)
{
    int rc = pl_call_text(L, NAME, call, "procedure's name", &call->op->asked.procedure);
    struct pl_value result;

    pl_live_read_set_seen(call->op, seen);
    if (rc == 0)
        rc = pl_caller_name(L, CALLER, call);
    if (rc == 0)
        rc = pl_call_run(L, call);
    if (rc != 0)
        return rc;
    pl_value_push_copy(L, *call->op->reply.result);
    if (pl_map_find(call->op->reply.result->payload, pl_str("result"), &result) &&
        result.type == PL_TYPE_NULL) {
        lua_pushnil(L);
        lua_setfield(L, -2, "result");
    }
    pl_call_end(call);
    return 0;
}

/* Turn the refusal on top into the results of a refused db:call. */
static int return_refusal(lua_State *L)
{
    int refusal = lua_gettop(L);
    bool has_code = lua_getfield(L, refusal, "code") != LUA_TNIL;

    lua_pushnil(L);
    lua_getfield(L, refusal, "message");
    lua_pushstring(L, pl_error_code(PL_EREJECTED));
    if (!has_code)
        return 3;
    lua_pushnil(L);
    lua_pushvalue(L, refusal);
    return 5;
}

/* Beside the caller, the only option is on_failure = "RETURN". */
static bool has_on_failure(lua_State *L)
{
    luaL_argexpected(L, lua_isnil(L, OPTIONS) || lua_istable(L, OPTIONS), OPTIONS, "table");
    pl_contents_inherit(L, OPTIONS, (const char *const[]){ "on_failure", NULL });
    for (lua_pushnil(L); lua_istable(L, OPTIONS) && lua_next(L, OPTIONS) != 0; lua_pop(L, 3))
        if (strcmp(luaL_tolstring(L, -2, NULL), "on_failure") != 0 ||
            strcmp(luaL_tolstring(L, -2, NULL), "RETURN") != 0)
            luaL_error(L, "db:read takes only the option on_failure = \"RETURN\": to wait, use db:subscribe");
    lua_settop(L, CALLER);
    return pl_options_have_on_failure(L, OPTIONS);
}

/* A program could take the nil of a failure for the procedure's result. */
static int read_result(lua_State *L, bool may_raise)
{
    struct pl_call *call;
    int rc;

    check_arguments(L);
    may_raise = !has_on_failure(L) && may_raise;
    call = pl_call_begin(L, DB, PL_OP_CALL);
    rc = take_args(L, call);
    if (rc == 0)
        rc = push_update(L, call, pl_str(""));
    if (rc != 0)
        return may_raise ? pl_call_raise_reply(L, call, rc) : pl_call_fail_reply(L, call, rc);
    if (lua_getfield(L, -1, "refusal") != LUA_TNIL)
        return return_refusal(L);
    lua_getfield(L, -2, "result");
    return 1;
}

int pl_database_read(lua_State *L)
{
    return read_result(L, true);
}

int pl_database_read_in_pipeline(lua_State *L)
{
    return read_result(L, false);
}

static int next_update(lua_State *L)
{
    struct pl_bytes args, seen;
    struct pl_call *call;
    int rc;

    lua_settop(L, 0);
    for (int i = DB; i <= WAIT_MS; i++)
        lua_pushvalue(L, lua_upvalueindex(i));
    call = pl_call_begin(L, DB, PL_OP_CALL);
    call->op->asked.call.wait_ms = (uint32_t)lua_tointeger(L, WAIT_MS);
    args.data = lua_tolstring(L, ARGS, &args.len);
    args = pl_arena_copy(&call->op->arena, args);
    rc = args.data == NULL ? PL_ENOMEM : pl_item_check(args, &call->op->asked.item);
    if (rc == 0)
        rc = pl_call_text(L, SEEN, call, "version", &seen);
    if (rc == 0)
        rc = push_update(L, call, seen);
    if (rc != 0)
        return pl_call_raise_reply(L, call, rc);
    lua_getfield(L, -1, "version");
    if (lua_rawequal(L, -1, SEEN))
        lua_pushnil(L);
    else
        lua_replace(L, lua_upvalueindex(SEEN));
    return 1;
}

/* Replace the table at OPTIONS by the values SEEN and WAIT_MS. */
static void unpack_options(lua_State *L)
{
    enum { TABLE = WAIT_MS + 1 };
    static const char *const names[] = { "from", "wait_ms", NULL };
    lua_Integer wait_ms;
    int is_integer;

    luaL_argexpected(L, lua_isnil(L, OPTIONS) || lua_istable(L, OPTIONS), OPTIONS, "table");
    pl_contents_inherit(L, OPTIONS, names);
    lua_pushinteger(L, 0);
    lua_pushvalue(L, OPTIONS);
    lua_pushliteral(L, "");
    lua_replace(L, SEEN);
    for (lua_pushnil(L); lua_istable(L, TABLE) && lua_next(L, TABLE);) {
        const char *name = luaL_tolstring(L, -2, NULL);
        bool is_seen = strcmp(name, "from") == 0;

        if (!is_seen && strcmp(name, "wait_ms") != 0)
            luaL_error(L, "there is no option '%s' here; there are: from wait_ms caller", name);
        lua_pop(L, 1);
        lua_replace(L, is_seen ? SEEN : WAIT_MS);
    }
    lua_settop(L, WAIT_MS);
    if (lua_type(L, SEEN) != LUA_TSTRING)
        luaL_error(L, "from: expected a string, got a %s", luaL_typename(L, SEEN));
    wait_ms = lua_tointegerx(L, WAIT_MS, &is_integer);
    if (lua_type(L, WAIT_MS) != LUA_TNUMBER || !is_integer || wait_ms < 0 || wait_ms > PL_WAIT_MS_MAX)
        luaL_error(L, "wait_ms: expected an integer from 0 to %d, got %s", PL_WAIT_MS_MAX,
                   luaL_tolstring(L, WAIT_MS, NULL));
}

/* The arguments are encoded now, because the program may change its table later. */
int pl_database_subscribe(lua_State *L)
{
    struct pl_call *call;
    int rc;

    check_arguments(L);
    unpack_options(L);
    call = pl_call_begin(L, DB, PL_OP_CALL);
    rc = take_args(L, call);
    if (rc != 0)
        return pl_call_raise_reply(L, call, rc);
    lua_pushlstring(L, call->op->asked.item.bytes.data, call->op->asked.item.bytes.len);
    lua_replace(L, ARGS);
    pl_call_end(call);
    lua_settop(L, WAIT_MS);
    lua_pushcclosure(L, next_update, WAIT_MS);
    return 1;
}
