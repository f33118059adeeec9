/* SPDX-License-Identifier: MIT */
#include "database.h"

#include "engine/script/db/call.h"
#include "engine/script/values/bind_refusal.h"
#include "engine/script/values/bind_value.h"

#include <lauxlib.h>

/* db:transact(function). The stack has the arguments, and then the function's results or its error. */
enum { DB = 1, FUNCTION, RESULT, MESSAGE };

/* A function refuses as a procedure does: with false, with nil and a message, or by perilune.refuse(). */
static int call_function(lua_State *L, struct pl_reason *why)
{
    lua_settop(L, FUNCTION);
    lua_pushvalue(L, FUNCTION);
    lua_pushvalue(L, DB);
    if (lua_pcall(L, 1, LUA_MULTRET, 0) != LUA_OK)
        return pl_refusal_read(L, -1, why) ? PL_EREJECTED : PL_ESCRIPT;
    if (lua_toboolean(L, RESULT) || (lua_isnoneornil(L, RESULT) && lua_isnoneornil(L, MESSAGE)))
        return 0;
    return pl_reason_set(why, PL_EREJECTED, "%s",
                         lua_type(L, MESSAGE) == LUA_TSTRING ? lua_tostring(L, MESSAGE)
                                                             : "the function returned false");
}

int pl_database_transact(lua_State *L)
{
    struct pl_item duplicate = { 0 };
    struct pl_reason why;
    int rc = PL_ECONFLICT;

    if (pl_perilune_transaction(pl_database_check(L, DB)) != NULL)
        return luaL_error(L, "transact: a transaction is already open");
    for (uint32_t conflicts = 0; rc == PL_ECONFLICT && conflicts < PL_RUNNER_CONFLICTS_MAX; conflicts++) {
        why.text[0] = '\0';
        rc = pl_perilune_begin_transaction(pl_database_check(L, DB), conflicts);
        if (rc != 0)
            break;
        rc = call_function(L, &why);
        if (!lua_checkstack(L, LUA_MINSTACK)) {
            lua_settop(L, FUNCTION);
            rc = PL_ENOMEM;
        }
        /* The clock is not called here, because its error would leave the transaction open. */
        rc = pl_perilune_end_transaction(pl_database_check_still_open(L, DB), rc, &duplicate, &why);
    }
    /* Without a message from the engine, the error is the function's own, and is raised again. */
    if (rc == PL_ESCRIPT && why.text[0] == '\0')
        return lua_error(L);
    if (rc != 0 && duplicate.bytes.len > 0) {
        int count = pl_call_fail(L, rc, &why);

        pl_item_push_copy(L, duplicate);
        return count + 1;
    }
    if (rc != 0)
        return pl_call_fail(L, rc, &why);
    if (!lua_isnone(L, RESULT))
        return lua_gettop(L) - FUNCTION;
    lua_pushboolean(L, 1);
    return 1;
}
