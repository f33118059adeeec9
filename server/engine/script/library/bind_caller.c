/* SPDX-License-Identifier: MIT */
#include "engine/script/library/bind_caller.h"

#include "engine/script/db/bind_db.h"
#include "engine/script/db/call_methods.h"
#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/diagnostics/rules.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_contents.h"
#include "model/caller.h"

#include <lauxlib.h>
#include <math.h>

enum { DB = 1, ID, SECONDS, TABLE = ID, ITEM = SECONDS }; /* the arguments of open_session, and then of put */

struct pl_run_context *pl_run_context_of(lua_State *L)
{
    const struct pl_rules *rules = pl_rules_of_run(L);

    return rules == NULL || rules->db == NULL || rules->db->callbacks == NULL ? NULL
                                                                              : rules->db->callbacks->context;
}

static void set_text(lua_State *L, const char *name, struct pl_bytes text)
{
    lua_pushlstring(L, text.data, text.len);
    lua_setfield(L, -2, name);
}

int pl_caller_push(lua_State *L)
{
    struct pl_run_context *context = pl_run_context_of(L);

    if (context != NULL)
        context->is_personal = true;
    if (context == NULL || context->id.len == 0) {
        lua_pushnil(L);
        return 1;
    }
    lua_createtable(L, 0, 2);
    set_text(L, "id", context->id);
    if (context->session.len > 0)
        set_text(L, "session", context->session);
    return 1;
}

/* Rounded up, so that a session lasts at least as long as was asked. */
static lua_Integer check_end(lua_State *L, int64_t now_ms)
{
    static const lua_Number seconds_max = 100 * 365 * 86400.0;
    lua_Number seconds = luaL_checknumber(L, SECONDS);

    luaL_argcheck(L, seconds > 0 && seconds <= seconds_max, SECONDS,
                  "expected the session's length in seconds, of at most 100 years");
    return (lua_Integer)ceil((lua_Number)now_ms / 1000 + seconds);
}

int pl_caller_open_session(lua_State *L, const struct pl_tables *tables, int64_t now_ms)
{
    struct pl_new_session session;
    struct pl_bytes id;
    lua_Integer ends;

    pl_diagnostics_take_arguments(L, SECONDS);
    luaL_checktype(L, ID, LUA_TSTRING);
    id.data = lua_tolstring(L, ID, &id.len);
    luaL_argcheck(L, pl_caller_id_is_valid(id), ID, "expected a caller's id, as a text of 1 to 1024 bytes");
    ends = check_end(L, now_ms);
    pl_sandbox_note_draw(L, PL_DRAW_RANDOM);
    pl_session_make(id, &session);
    if (tables != NULL && tables->sessions == NULL)
        return luaL_error(L, "open_session: no table holds sessions: define one with sessions = true");
    if (tables != NULL) {
        int results;

        lua_createtable(L, 0, 3);
        set_text(L, PL_SESSION_CALLER, id);
        set_text(L, PL_SESSION_KEY, pl_str(session.key));
        lua_pushinteger(L, ends);
        lua_setfield(L, -2, PL_SESSION_ENDS);
        lua_replace(L, ITEM);
        lua_pushlstring(L, tables->sessions->name.data, tables->sessions->name.len);
        lua_replace(L, TABLE);
        results = pl_item_method("put")(L);
        if (results != 1)
            return results;
    }
    lua_pushstring(L, session.token);
    return 1;
}

void pl_caller_take_option(lua_State *L, int options)
{
    if (!lua_istable(L, options)) {
        lua_pushnil(L);
        return;
    }
    if (pl_contents_try_field(L, options, "caller") == LUA_TNIL)
        return;
    pl_contents_push_own(L, options);
    lua_pushnil(L);
    lua_setfield(L, -2, "caller");
    if (lua_getmetatable(L, options))
        lua_setmetatable(L, -2);
    lua_replace(L, options);
}

int pl_caller_name(lua_State *L, int index, struct pl_call *call)
{
    struct pl_bytes id;
    int rc;

    if (lua_isnil(L, index))
        return 0;
    if (lua_type(L, index) != LUA_TSTRING)
        return luaL_error(L, "caller: expected a string, got a %s", luaL_typename(L, index));
    rc = pl_call_text(L, index, call, "caller", &id);
    return rc != 0 ? rc : pl_call_name_caller(call->op, id, pl_operation_why(call->op));
}
