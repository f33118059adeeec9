/* SPDX-License-Identifier: MIT */
#include "engine/script/db/call.h"
#include "engine/script/db/call_methods.h"
#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/library/bind_json.h"
#include "engine/script/modules/inheritance.h"
#include "model/json/json.h"

/* Definitions are Lua tables here and JSON in the engine (model/table.h). They are converted like any other value. */
static int take_definition(lua_State *L, int index, struct pl_call *call)
{
    struct pl_buf *text = &call->op->bytes;
    struct pl_value value;
    int rc;

    luaL_checktype(L, index, LUA_TTABLE);
    rc = pl_call_value(L, index, call, NULL, &value);
    if (rc != 0)
        return rc;
    pl_json_write_value(text, PL_JSON_PLAIN, value);
    call->op->asked.definition = pl_arena_copy(&call->op->arena, pl_buf_view(text));
    pl_buf_clear(text);
    return call->op->asked.definition.data == NULL ? PL_ENOMEM : 0;
}

static int take_name(lua_State *L, struct pl_call *call)
{
    luaL_checktype(L, 2, LUA_TSTRING);
    return pl_call_text(L, 2, call, "table's name", &call->op->asked.table_name);
}

/* Run it. The results are the values in the reply's JSON, or true. */
static int answer(lua_State *L, struct pl_call *call, int rc)
{
    if (rc == 0)
        rc = pl_call_run(L, call);
    if (rc != 0)
        return pl_call_fail_reply(L, call, rc);
    if (call->op->reply.text.len > 0)
        return pl_lua_json_push_report(L, call->op->reply.text);
    lua_pushboolean(L, 1);
    return 1;
}

static struct pl_call *begin(lua_State *L, int argument_count, enum pl_operation_name name)
{
    pl_diagnostics_take_arguments(L, argument_count);
    return pl_call_begin(L, 1, name);
}

/* The warnings come last, because they run the program's __index, which could close the database. */
static int answer_and_warn(lua_State *L, struct pl_call *call, int rc, int definition)
{
    int count = answer(L, call, rc);

    if (rc == 0)
        pl_inheritance_warn(L, definition, false);
    return count;
}

static int create_table(lua_State *L)
{
    struct pl_call *call = begin(L, 2, PL_OP_CREATE);

    return answer_and_warn(L, call, take_definition(L, 2, call), 2);
}

static int alter_table(lua_State *L)
{
    struct pl_call *call = begin(L, 3, PL_OP_ALTER);
    int rc = take_name(L, call);

    if (rc == 0)
        rc = take_definition(L, 3, call);
    if (rc == 0 && pl_bytes_equal(call->op->asked.definition, pl_str("{}")))
        pl_diagnostics_warn_caller(
            L, "alter_table has no changes: to remove a field, set it to perilune.null instead of nil");
    return answer_and_warn(L, call, rc, 3);
}

static bool could_name_index(const char *text)
{
    size_t len = strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-");

    return len >= 3 && text[len] == '\0';
}

static int drop_table(lua_State *L)
{
    struct pl_call *call;

    /* The caller may mean an index, and then the table must stay. Other text may come from assert(name, "a message"). */
    if (lua_type(L, 3) == LUA_TSTRING && could_name_index(lua_tostring(L, 3)))
        return luaL_error(
            L, "too many arguments: drop_table deletes a whole table, and alter_table removes an index");
    call = begin(L, 2, PL_OP_DROP);
    return answer(L, call, take_name(L, call));
}

static int describe(lua_State *L)
{
    struct pl_call *call = begin(L, 2, PL_OP_DESCRIBE);

    return answer(L, call, take_name(L, call));
}

static int tables(lua_State *L)
{
    struct pl_call *call = pl_call_begin(L, 1, PL_OP_TABLES);
    int count = answer(L, call, 0);

    if (count == 1)
        lua_getfield(L, -1, "tables");
    return count;
}

static int upgrade(lua_State *L)
{
    return answer(L, pl_call_begin(L, 1, PL_OP_UPGRADE), 0);
}

const luaL_Reg pl_table_methods[] = {
    { "create_table", create_table },
    { "alter_table", alter_table },
    { "drop_table", drop_table },
    { "describe", describe },
    { "tables", tables },
    { "upgrade", upgrade },
    { NULL, NULL },
};
