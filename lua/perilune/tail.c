/* SPDX-License-Identifier: MIT */
#include "tail.h"

#include "database.h"
#include "engine/script/db/call.h"
#include "engine/script/values/bind_value.h"

#include <lauxlib.h>

/*
 * A tail is a function that returns its next record, so it can be used as an iterator:
 *
 *     for record in db:tail("Messages", { from = "oldest" }) do .. end
 *
 * nil means that there are no more records for now. A later call goes on with newer ones.
 */
#define TAIL_TYPE "perilune.tail"

struct handle {
    struct pl_perilune_tail *tail; /* NULL: closed */
    struct pl_buf text;            /* scratch: it is here so that it is freed when Lua raises */
};

static struct pl_perilune_tail *check_tail(lua_State *L)
{
    struct handle *handle = luaL_checkudata(L, 1, TAIL_TYPE);

    luaL_argcheck(L, handle->tail != NULL, 1, "the tail is closed");
    lua_getiuservalue(L, 1, 1);
    pl_database_refuse_inherited(L, -1);
    lua_pop(L, 1);
    return handle->tail;
}

/* ---- opening ---------------------------------------------------------------------------------------- */

/* "oldest" by default. Leaves the string on the stack. */
static struct pl_bytes from_option(lua_State *L, int options)
{
    struct pl_bytes from = pl_str("oldest");

    if (lua_isnoneornil(L, options))
        return from;
    luaL_checktype(L, options, LUA_TTABLE);
    for (lua_pushnil(L); lua_next(L, options) != 0; lua_pop(L, 1))
        if (lua_type(L, -2) != LUA_TSTRING || strcmp(lua_tostring(L, -2), "from") != 0)
            luaL_error(L, "tail: there is no option '%s'; there is from", luaL_tolstring(L, -2, NULL));
    if (lua_getfield(L, options, "from") == LUA_TNIL)
        return from;
    if (lua_type(L, -1) != LUA_TSTRING)
        luaL_error(L, "tail: from: expected \"oldest\", \"latest\" or a position, got %s",
                   luaL_typename(L, -1));
    from.data = lua_tolstring(L, -1, &from.len);
    return from;
}

int pl_tail_open(lua_State *L)
{
    struct pl_reason why = { .text = "" };
    struct pl_bytes table, from;
    struct handle *handle;
    int rc;

    pl_database_check(L, 1);
    table.data = luaL_checklstring(L, 2, &table.len);
    from = from_option(L, 3);
    handle = lua_newuserdatauv(L, sizeof *handle, 1);
    handle->text = (struct pl_buf){ 0 };
    handle->tail = NULL; /* closed first and opened second, so that an error in between leaks nothing */
    luaL_setmetatable(L, TAIL_TYPE);
    lua_pushvalue(L, 1);
    lua_setiuservalue(L, -2, 1); /* the database must not be collected before its tail */
    /* A metamethod or a finalizer may have closed the database meanwhile. */
    rc = pl_perilune_tail_open(pl_database_check_still_open(L, 1), table, from, &handle->tail, &why);
    return rc != 0 ? pl_call_fail(L, rc, &why) : 1;
}

static int close_tail(lua_State *L)
{
    struct handle *handle = luaL_checkudata(L, 1, TAIL_TYPE);

    pl_perilune_tail_close(handle->tail);
    handle->tail = NULL;
    pl_buf_deinit(&handle->text);
    handle->text = (struct pl_buf){ 0 };
    lua_pushboolean(L, true);
    return 1;
}

/* ---- records ---------------------------------------------------------------------------------------- */

static void set_item(lua_State *L, const char *name, struct pl_item item)
{
    pl_item_push_copy(L, item);
    lua_setfield(L, -2, name);
}

/* A finalizer may close or read the tail whenever Lua allocates. So the items move to a string, which is pushed. */
static void move_items(lua_State *L, struct pl_perilune_record *record)
{
    struct pl_bytes *keys = &record->keys.bytes, *new = &record->new.bytes, *old = &record->old.bytes;

    *keys = pl_bytes(lua_pushlstring(L, keys->data, keys->len + new->len + old->len), keys->len);
    new->data = keys->data + keys->len;
    old->data = new->data + new->len;
}

static void push_record(lua_State *L, const struct pl_perilune_record *record)
{
    char sequence[24];

    lua_createtable(L, 0, 8);
    lua_pushstring(L, pl_stream_event_name(record->event));
    lua_setfield(L, -2, "event");
    lua_pushinteger(L, record->partition);
    lua_setfield(L, -2, "shard");
    snprintf(sequence, sizeof sequence, "%llu", (unsigned long long)record->sequence);
    lua_pushstring(L, sequence);
    lua_setfield(L, -2, "sequence");
    lua_pushnumber(L, (lua_Number)record->at_ms / 1000);
    lua_setfield(L, -2, "at");
    if (record->by_expiry || record->by_migration) {
        lua_pushstring(L, record->by_expiry ? "expiry" : "migration");
        lua_setfield(L, -2, "by");
    }
    set_item(L, "keys", record->keys);
    if (record->has_new)
        set_item(L, "new", record->new);
    if (record->has_old)
        set_item(L, "old", record->old);
}

static int fail_next(lua_State *L, int rc)
{
    return luaL_error(L, "%s: %s", pl_error_code(rc),
                      rc == PL_ETRIMMED
                          ? "records that were not read yet are kept no longer: start from oldest"
                      : rc == PL_EINUSE  ? "a tail cannot be read within a function of its database"
                      : rc == PL_ECLOSED ? "the database is closed"
                                         : pl_error_sentence(rc));
}

static int next_record(lua_State *L)
{
    struct pl_perilune_record record;
    int rc = pl_perilune_tail_next(check_tail(L), &record);

    if (rc == PL_ENOTFOUND)
        return 0;
    if (rc != 0)
        return fail_next(L, rc);
    move_items(L, &record);
    push_record(L, &record);
    return 1;
}

static int position(lua_State *L)
{
    struct pl_perilune_tail *tail = check_tail(L);
    struct handle *handle = lua_touserdata(L, 1);
    int rc;

    pl_buf_clear(&handle->text);
    rc = pl_perilune_tail_position(tail, &handle->text);
    if (rc != 0)
        return fail_next(L, rc);
    lua_pushlstring(L, handle->text.data, handle->text.len);
    return 1;
}

static const luaL_Reg methods[] = {
    { "position", position },
    { "close", close_tail },
    { NULL, NULL },
};

static const luaL_Reg metamethods[] = {
    { "__call", next_record },
    { "__gc", close_tail },
    { "__close", close_tail },
    { NULL, NULL },
};

void pl_tail_register(lua_State *L)
{
    luaL_newmetatable(L, TAIL_TYPE);
    luaL_setfuncs(L, metamethods, 0);
    luaL_newlib(L, methods);
    lua_setfield(L, -2, "__index");
    lua_pop(L, 1);
}
