/* SPDX-License-Identifier: MIT */
#include "database.h"
#include "engine/script/db/call.h"
#include "engine/script/db/call_methods.h"
#include "engine/script/db/call_options.h"
#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/library/bind_json.h"
#include "engine/script/values/bind_rows.h"
#include "engine/script/values/bind_value.h"

/*
 * The records that triggers could not handle, named "table/trigger":
 *
 *     db:dead_letters(name, { limit =, after = })    { items = {..}, last_key = {..} }
 *     db:replay_dead_letters(name, id, { force = })  { replayed =, failed =, error = }    without an id: all
 *     db:purge_dead_letters(name, id)                { purged = }
 *     db:run_job(name)                               true
 *     db:stop_job(name)                              { stopped = }
 *     db:run_triggers()                              ms until one is due, 0 when one is now, or nil
 *     db:run_due()                                   the same, with expiry and interval syncs
 */
enum { SOURCE = 2, OPTIONS, ID = OPTIONS, REPLAY_OPTIONS };

static int take_source(lua_State *L, struct pl_call *call)
{
    int rc = pl_call_source(L, SOURCE, call);

    luaL_argcheck(L, rc != 0 || call->op->asked.walk.index_name.len > 0, SOURCE, "expected table/trigger");
    return rc;
}

static int list(lua_State *L)
{
    struct pl_call *call;
    int rc;

    pl_diagnostics_take_arguments(L, OPTIONS);
    call = pl_call_begin(L, 1, PL_OP_DEAD_LETTERS);
    rc = take_source(L, call);
    if (rc == 0)
        rc = pl_options_read(L, OPTIONS, PL_LUA_BIT(LIMIT) | PL_LUA_BIT(AFTER), call);
    if (rc == 0)
        rc = pl_call_run(L, call);
    if (rc != 0)
        return pl_call_fail_reply(L, call, rc);
    lua_createtable(L, 0, 2);
    pl_rows_push_copy(L, NULL, false, pl_buf_view(call->rows), 0);
    lua_setfield(L, -2, "items");
    if (call->op->reply.has_last_key) {
        pl_item_push_copy(L, call->op->reply.last_key);
        lua_setfield(L, -2, "last_key");
    }
    return 1;
}

static int change(lua_State *L, enum pl_operation_name name)
{
    struct pl_call *call;
    int rc;

    pl_diagnostics_take_arguments(L, name == PL_OP_REPLAY_DEAD_LETTERS ? REPLAY_OPTIONS : ID);
    call = pl_call_begin(L, 1, name);
    rc = take_source(L, call);
    if (rc == 0 && luaL_optstring(L, ID, NULL) != NULL)
        rc = pl_call_text(L, ID, call, "dead letter's id", &call->op->asked.dead_letter);
    if (rc == 0 && name == PL_OP_REPLAY_DEAD_LETTERS)
        rc = pl_options_read(L, REPLAY_OPTIONS, PL_LUA_BIT(FORCE), call);
    if (rc == 0)
        rc = pl_call_run(L, call);
    return rc != 0 ? pl_call_fail_reply(L, call, rc) : pl_lua_json_push_report(L, call->op->reply.text);
}

static int replay(lua_State *L)
{
    return change(L, PL_OP_REPLAY_DEAD_LETTERS);
}

static int purge(lua_State *L)
{
    return change(L, PL_OP_PURGE_DEAD_LETTERS);
}

static int request_job(lua_State *L, bool stops)
{
    struct pl_call *call;
    int rc;

    pl_diagnostics_take_arguments(L, SOURCE);
    luaL_checkstring(L, SOURCE);
    call = pl_call_begin(L, 1, PL_OP_RUN_JOB);
    call->op->asked.stops_job = stops;
    rc = pl_call_text(L, SOURCE, call, "job's name", &call->op->asked.job);
    if (rc == 0)
        rc = pl_call_run(L, call);
    if (rc != 0)
        return pl_call_fail_reply(L, call, rc);
    if (stops)
        return pl_lua_json_push_report(L, call->op->reply.text);
    lua_pushboolean(L, true);
    return 1;
}

static int run_job(lua_State *L)
{
    return request_job(L, false);
}

static int stop_job(lua_State *L)
{
    return request_job(L, true);
}

static int push_due(lua_State *L, uint64_t due_ms)
{
    if (due_ms > INT64_MAX)
        lua_pushnil(L);
    else
        lua_pushinteger(L, (lua_Integer)due_ms);
    return 1;
}

static int run_triggers(lua_State *L)
{
    return push_due(L, pl_perilune_run_triggers(pl_database_check(L, 1)));
}

static int run_due(lua_State *L)
{
    struct pl_perilune *db = pl_database_check(L, 1);

    if (pl_perilune_transaction(db) != NULL)
        return luaL_error(L, "run_due: it cannot be part of a transaction");
    return push_due(L, pl_perilune_run_due(db));
}

const luaL_Reg pl_dead_letter_methods[] = {
    { "dead_letters", list },        { "replay_dead_letters", replay },
    { "purge_dead_letters", purge }, { "run_job", run_job },
    { "stop_job", stop_job },        { "run_triggers", run_triggers },
    { "run_due", run_due },          { NULL, NULL },
};
