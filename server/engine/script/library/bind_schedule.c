/* SPDX-License-Identifier: MIT */
#include "engine/script/library/bind_schedule.h"

#include "engine/script/db/call_methods.h"
#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/library/bind_caller.h"
#include "engine/script/library/library.h"
#include "engine/script/values/bind_number.h"
#include "model/schedule.h"

#include <lauxlib.h>
#include <math.h>

/* The stack of both methods. Then the table and the item take the place of the second and third. */
enum { DB = 1, NAME, ARGS, OPTIONS, OWNER, KEY, TABLE = NAME, ITEM = ARGS };

constexpr uint32_t ARGS_BYTES_MAX = PL_ITEM_SIZE_MAX - 4096; /* so that a failure can be added to the item */
constexpr lua_Number DURATION_MAX_S = 5 * 365 * 86400;

static const char checker_key;

void pl_schedule_set_checker(lua_State *L, const struct pl_call_checker *checker)
{
    lua_pushlightuserdata(L, (void *)checker);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &checker_key);
}

const struct pl_call_checker *pl_schedule_find_checker(lua_State *L)
{
    const struct pl_run_context *context = pl_run_context_of(L);
    const struct pl_call_checker *checker;

    if (context != NULL && context->checker != NULL)
        return context->checker;
    lua_rawgetp(L, LUA_REGISTRYINDEX, &checker_key);
    checker = lua_touserdata(L, -1);
    lua_pop(L, 1);
    return checker;
}

/* ---- the options ------------------------------------------------------------------------------------ */

/* Pushes OWNER and KEY. `known` ends with NULL. */
static void take_options(lua_State *L, const char *method, const char *const *known)
{
    luaL_checktype(L, NAME, LUA_TSTRING);
    if (!lua_istable(L, OPTIONS))
        luaL_error(L, "%s: expected a table of options, with an owner", method);
    for (lua_pushnil(L); lua_next(L, OPTIONS) != 0; lua_pop(L, 1)) {
        const char *name = lua_type(L, -2) == LUA_TSTRING ? lua_tostring(L, -2) : "without a name";
        const char *const *at = known;

        while (*at != NULL && strcmp(*at, name) != 0)
            at++;
        if (*at == NULL)
            luaL_error(L, "%s: there is no option %s", method, name);
    }
    if (lua_getfield(L, OPTIONS, "owner") == LUA_TNIL)
        luaL_error(L, "%s: the option owner is missing", method);
    if (lua_getfield(L, OPTIONS, "key") != LUA_TNIL && lua_type(L, KEY) != LUA_TSTRING)
        luaL_error(L, "%s: key: expected a string", method);
}

/* The microsecond keeps a time that is a whole millisecond from being rounded up for its binary fraction. */
static int64_t check_time(lua_State *L, int64_t now_ms)
{
    lua_Number at;
    int type;

    lua_getfield(L, OPTIONS, "at");
    pl_number_round_any(L, lua_gettop(L));
    type = lua_type(L, -1);
    at = type == LUA_TNUMBER ? lua_tonumber(L, -1) : 0;
    lua_pop(L, 1);
    if ((type != LUA_TNIL && type != LUA_TNUMBER) || !(at < (lua_Number)PL_SCHEDULE_SECONDS_END - 1))
        luaL_error(L, "schedule: at: expected seconds since 1970, below 10^11");
    if (at > 0 && at <= DURATION_MAX_S && (at + DURATION_MAX_S) * 1000 < (lua_Number)now_ms)
        luaL_error(L, "schedule: at: this is a duration: add perilune.now()");
    return at * 1000 <= (lua_Number)now_ms ? now_ms : (int64_t)ceil(at * 1000 - 0.001);
}

static void push_retries(lua_State *L)
{
    int is_integer = 0, type = lua_getfield(L, OPTIONS, "retries");
    lua_Integer retries = type == LUA_TNUMBER ? lua_tointegerx(L, -1, &is_integer) : 0;

    if (type != LUA_TNIL && (!is_integer || retries < 0 || retries > PL_SCHEDULE_RETRIES_MAX))
        luaL_error(L, "schedule: retries: expected a whole number from 0 to %d",
                   (int)PL_SCHEDULE_RETRIES_MAX);
}

/* ---- the item --------------------------------------------------------------------------------------- */

static int check_call(lua_State *L, struct pl_call *call, const struct pl_call_checker *checker)
{
    struct pl_operation *op = call->op;
    struct pl_bytes name;
    struct pl_item args;
    int rc = pl_call_item(L, ARGS, call, op, &args);

    name.data = lua_tolstring(L, NAME, &name.len);
    if (rc == 0 && args.size_bytes > ARGS_BYTES_MAX)
        return pl_operation_refuse(op, PL_EINVALID, "the arguments of a scheduled call cannot exceed 396 KB");
    if (rc == 0 && checker == NULL)
        return pl_operation_refuse(op, PL_EINVALID, "no module defines a procedure");
    return rc != 0 ? rc : checker->check(checker, name, args, &op->arena, pl_operation_why(op));
}

/* Raises unless the call can be scheduled or, without `has_args`, named. */
static const struct pl_table *find_table(lua_State *L, const struct pl_tables *tables, bool has_args,
                                         const struct pl_call_checker *checker)
{
    struct pl_call *call = pl_call_begin(L, DB, PL_OP_CALL);
    const struct pl_table *table = NULL;
    struct pl_value owner;
    int rc = pl_call_value(L, OWNER, call, "owner", &owner);

    if (rc == 0 && owner.type > PL_TYPE_B)
        rc = pl_operation_refuse(call->op, PL_EINVALID, "owner: expected a string, a number or a binary");
    else if (rc == 0 && (table = tables->schedules[owner.type - PL_TYPE_S]) == NULL)
        rc = pl_operation_refuse(call->op, PL_EINVALID,
                                 "no table with schedule = true has a partition key of the owner's type, %s",
                                 pl_type_name(owner.type));
    if (rc == 0 && has_args)
        rc = check_call(L, call, checker);
    if (rc != 0)
        pl_call_raise_reply(L, call, rc);
    pl_call_end(call);
    lua_settop(L, KEY);
    return table;
}

/* Pushes the table's name, and an item with the key. */
static void push_key(lua_State *L, const struct pl_table *table)
{
    struct pl_bytes owner = table->keys.partition[0].name;

    lua_pushlstring(L, table->name.data, table->name.len);
    lua_createtable(L, 0, 5);
    lua_pushlstring(L, owner.data, owner.len);
    lua_pushvalue(L, OWNER);
    lua_rawset(L, -3);
    lua_pushvalue(L, NAME);
    lua_pushliteral(L, "/");
    lua_pushvalue(L, KEY);
    lua_concat(L, 3);
    lua_setfield(L, -2, PL_SCHEDULE_CALL);
}

/* With the two values that push_key() has pushed. */
static int write_item(lua_State *L, const char *method)
{
    lua_replace(L, ITEM);
    lua_replace(L, TABLE);
    lua_settop(L, ITEM);
    return pl_item_method(method)(L);
}

int pl_schedule_add(lua_State *L, const struct pl_tables *tables, const struct pl_call_checker *checker,
                    int64_t now_ms)
{
    static const char *const options[] = { "owner", "key", "at", "retries", NULL };
    char key[PL_SORT_KEY_MAX];
    size_t key_len;
    int64_t at_ms;
    int results;

    pl_diagnostics_take_arguments(L, OPTIONS);
    take_options(L, "schedule", options);
    at_ms = check_time(L, now_ms);
    if (lua_isnil(L, KEY)) {
        lua_pop(L, 1);
        pl_library_push_id(L);
    }
    if (lua_isnil(L, ARGS)) {
        lua_newtable(L);
        lua_replace(L, ARGS);
    }
    if (!lua_istable(L, ARGS) && lua_type(L, ARGS) != LUA_TUSERDATA)
        luaL_error(L, "schedule: expected the arguments as a table of names and values");
    if (tables == NULL)
        return 1;
    key_len = lua_rawlen(L, KEY);
    if (key_len > sizeof key)
        return luaL_error(L, "schedule: key: expected at most %d bytes, with the procedure's name",
                          PL_SORT_KEY_MAX);
    memcpy(key, lua_tostring(L, KEY), key_len);
    push_key(L, find_table(L, tables, true, checker));
    lua_pushvalue(L, ARGS);
    lua_setfield(L, -2, PL_SCHEDULE_ARGS);
    lua_pushnumber(L, (lua_Number)at_ms / 1000);
    lua_setfield(L, -2, PL_SCHEDULE_AT);
    push_retries(L);
    lua_setfield(L, -2, PL_SCHEDULE_RETRIES);
    results = write_item(L, "put");
    if (results == 1)
        lua_pushlstring(L, key, key_len);
    return results;
}

int pl_schedule_remove(lua_State *L, const struct pl_tables *tables)
{
    static const char *const options[] = { "owner", "key", NULL };

    pl_diagnostics_take_arguments(L, OPTIONS - 1);
    lua_pushnil(L);
    lua_insert(L, ARGS);
    take_options(L, "unschedule", options);
    if (lua_isnil(L, KEY))
        return luaL_error(L, "unschedule: the option key is missing");
    if (tables == NULL) {
        lua_pushboolean(L, true);
        return 1;
    }
    push_key(L, find_table(L, tables, false, NULL));
    return write_item(L, "delete");
}
