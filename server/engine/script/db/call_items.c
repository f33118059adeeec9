/* SPDX-License-Identifier: MIT */
#include "engine/script/db/call.h"
#include "engine/script/db/call_methods.h"
#include "engine/script/db/call_options.h"
#include "engine/script/db/call_update.h"
#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/values/bind_item.h"
#include "engine/script/values/bind_value.h"
#include "model/blind_write.h"

/* db:put(table, item, opts)  db:get(table, key, opts)  db:delete(table, key, opts)
 * db:update(table, key, expression, opts)
 *
 * The stack is the arguments, and then the call's box. */

/* The beginning of every method. `argument` is the place of the item or key, `options` that of the options. */
static int take(lua_State *L, struct pl_call *call, int argument, int options, uint32_t allowed)
{
    int rc;

    luaL_checktype(L, 2, LUA_TSTRING);
    /* A script may pass on an item that it was given. */
    if (pl_item_view_test(L, argument) == NULL)
        luaL_checktype(L, argument, LUA_TTABLE);
    rc = call->op->name == PL_OP_GET ? pl_call_source(L, 2, call)
                                     : pl_call_text(L, 2, call, "table's name", &call->op->asked.table_name);
    if (rc == 0)
        rc = pl_options_read(L, options, allowed, call);
    pl_operation_note_lookup(call->op);
    return rc != 0 ? rc : pl_call_item(L, argument, call, call->op, &call->op->asked.item);
}

static int fail_write(lua_State *L, struct pl_call *call, int options, int rc)
{
    if (pl_write_is_blind(call->op) || !pl_options_expect_failure(L, options, call->op, rc))
        pl_call_refused(L, call, rc);
    return pl_call_fail_reply(L, call, rc);
}

/* True, or the attributes that were asked for: an empty table when there are none. */
static int answer_write(lua_State *L, struct pl_call *call, int options, int rc)
{
    if (rc == 0)
        rc = pl_call_run(L, call);
    if (rc != 0)
        return fail_write(L, call, options, rc);
    pl_options_charge(L, options, call);
    if (call->op->reply.has_item)
        pl_call_push_item(L, call, call->op, call->op->reply.item);
    else if (call->op->asked.returns != PL_RETURN_NONE)
        lua_newtable(L);
    else
        lua_pushboolean(L, 1);
    pl_call_end(call);
    return 1;
}

static int skip_write(lua_State *L, struct pl_call *call)
{
    pl_call_end(call);
    lua_pushboolean(L, 1);
    return 1;
}

static int put_or_delete(lua_State *L, enum pl_operation_name name)
{
    struct pl_call *call;

    pl_diagnostics_take_arguments(L, 4);
    call = pl_call_begin(L, 1, name);
    if (call->skips_blind_writes && lua_isnil(L, 4))
        return skip_write(L, call);
    return answer_write(L, call, 4, take(L, call, 3, 4, PL_LUA_CONDITIONAL));
}

static int put(lua_State *L)
{
    return put_or_delete(L, PL_OP_PUT);
}

static int delete_item(lua_State *L)
{
    return put_or_delete(L, PL_OP_DELETE);
}

/* Without an expression, an update creates the item if it is missing. */
static int update(lua_State *L)
{
    struct pl_call *call;
    int rc;

    pl_diagnostics_take_arguments(L, 5);
    call = pl_call_begin(L, 1, PL_OP_UPDATE);
    if (call->skips_blind_writes && lua_isnil(L, 5))
        return skip_write(L, call);
    rc = take(L, call, 3, 5, PL_LUA_CONDITIONAL);
    if (!lua_isnil(L, 4)) {
        luaL_argexpected(
            L, lua_type(L, 4) == LUA_TSTRING || lua_istable(L, 4) || pl_item_view_test(L, 4) != NULL, 4,
            "string or table");
        if (rc == 0)
            rc = pl_update_take(L, 4, call);
    }
    return answer_write(L, call, 5, rc);
}

/* A function ends after a failed read, but a program could take the nil for a missing item. */
static int get_item(lua_State *L, bool may_raise)
{
    struct pl_call *call;
    int rc;

    pl_diagnostics_take_arguments(L, 4);
    call = pl_call_begin(L, 1, PL_OP_GET);
    rc = take(L, call, 3, 4, PL_LUA_READING | PL_LUA_BIT(ON_FAILURE) | PL_LUA_BIT(UNVALIDATED));
    if (rc == 0)
        rc = pl_call_run(L, call);
    if (rc != 0 && may_raise && call->is_of_program && !pl_options_have_on_failure(L, 4))
        return pl_call_raise_reply(L, call, rc);
    if (rc != 0)
        return pl_call_fail_reply(L, call, rc);
    pl_options_charge(L, 4, call);
    if (call->op->reply.has_item)
        pl_call_push_item(L, call, call->op, call->op->reply.item);
    else
        lua_pushnil(L);
    pl_call_end(call);
    return 1;
}

static int get(lua_State *L)
{
    return get_item(L, true);
}

int pl_call_get_in_pipeline(lua_State *L)
{
    return get_item(L, false);
}

const luaL_Reg pl_item_methods[] = {
    { "put", put }, { "get", get }, { "update", update }, { "delete", delete_item }, { NULL, NULL },
};
