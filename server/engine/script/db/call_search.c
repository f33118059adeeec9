/* SPDX-License-Identifier: MIT */
#include "engine/script/db/call.h"
#include "engine/script/db/call_keys.h"
#include "engine/script/db/call_methods.h"
#include "engine/script/db/call_options.h"
#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/diagnostics/rules.h"
#include "engine/script/values/bind_contents.h"
#include "engine/script/values/bind_number.h"
#include "engine/script/values/bind_value.h"
#include "model/text/request.h"
#include "model/vector/code.h"

/*
 * db:search(source, text or vector, opts) returns a list of { score = number, item = table, snippets = table }, or nil, a message and
 * a code. If a text has more hits, the second result is their cursor.
 */
enum { DB = 1, SOURCE, WANTED, OPTIONS };

enum {
    SEARCHING = PL_LUA_BIT(WHERE) | PL_LUA_BIT(LIMIT) | PL_LUA_BIT(PROJECT) | PL_LUA_BIT(NAMES) |
                PL_LUA_BIT(VALUES) | PL_LUA_BIT(UNVALIDATED),
    SEARCHING_TEXT = SEARCHING | PL_LUA_BIT(MATCH) | PL_LUA_BIT(AFTER) | PL_LUA_BIT(SNIPPETS),
};

/* The table is on top of the stack. */
static void refuse_empty_where(lua_State *L)
{
    lua_pushnil(L);
    if (lua_next(L, -2) == 0)
        pl_rules_raise(L, "where is empty", "",
                       ": check whether its value is nil. To search all items, leave out where");
    lua_pop(L, 2);
}

/* It has the forms of a query's key condition. */
static int take_where(lua_State *L, struct pl_call *call)
{
    struct pl_asked *asked = &call->op->asked;
    int top = lua_gettop(L), type = LUA_TNIL, rc = 0;

    if (lua_istable(L, OPTIONS) && lua_getfield(L, OPTIONS, "where") != LUA_TNIL) {
        pl_key_condition_inherit(L, -1);
        pl_contents_check(L, -1, "where");
        type = lua_type(L, -1);
    }
    if (type != LUA_TNIL && type != LUA_TTABLE && type != LUA_TSTRING)
        luaL_error(L, "where: expected a table or a string, got a %s", lua_typename(L, type));
    if (type == LUA_TTABLE)
        refuse_empty_where(L);
    if (type != LUA_TNIL)
        rc = pl_key_condition_take(L, top + 1, call);
    lua_settop(L, top);
    asked->filter_text = asked->key_condition_text;
    asked->key_condition_text = (struct pl_bytes){ 0 };
    return rc;
}

static int take_vector(lua_State *L, struct pl_call *call)
{
    call->op->asked.vector = pl_arena_alloc(&call->op->arena, sizeof(struct pl_value));
    return call->op->asked.vector == NULL ? PL_ENOMEM
                                          : pl_call_value(L, WANTED, call, "vector", call->op->asked.vector);
}

/* Bytes that are not UTF-8 only separate words. */
static int take_text(lua_State *L, struct pl_call *call)
{
    struct pl_bytes typed;

    typed.data = lua_tolstring(L, WANTED, &typed.len);
    return pl_text_request_begin(call->op, typed);
}

static void push_cursor(lua_State *L, struct pl_call *call)
{
    pl_buf_clear(call->rows);
    pl_text_cursor_write(&call->op->reply, call->rows);
    if (pl_buf_status(call->rows) != 0)
        luaL_error(L, "not enough memory");
    lua_pushlstring(L, call->rows->data, call->rows->len);
}

static void push_hits(lua_State *L, const struct pl_call *call)
{
    const struct pl_reply *reply = &call->op->reply;
    struct pl_number score;
    lua_Integer position = 0;
    struct pl_hit hit;

    lua_createtable(L, (int)reply->count, 0);
    for (struct pl_bytes rest = reply->text; pl_hits_take(&rest, &hit);) {
        lua_createtable(L, 0, 2);
        pl_score_to_number(hit.score, &score);
        pl_number_push(L, &score);
        lua_setfield(L, -2, "score");
        pl_call_push_item(L, call, call->op, hit.item);
        lua_setfield(L, -2, "item");
        if (hit.snippets.bytes.len > 0) {
            pl_value_push_copy(L, (struct pl_value){ .type = PL_TYPE_M, .payload = hit.snippets.bytes });
            lua_setfield(L, -2, "snippets");
        }
        lua_rawseti(L, -2, ++position);
    }
    if (position == 0)
        pl_table_mark_list(L, -1); /* an empty table would count as a map */
}

int pl_call_search(lua_State *L)
{
    struct pl_call *call;
    bool is_text, has_cursor;
    int rc;

    pl_diagnostics_take_arguments(L, OPTIONS);
    lua_settop(L, OPTIONS);
    call = pl_call_begin(L, DB, PL_OP_SEARCH);
    rc = pl_call_source(L, SOURCE, call);
    is_text = lua_type(L, WANTED) == LUA_TSTRING;
    luaL_argexpected(L, is_text || lua_istable(L, WANTED) || lua_isuserdata(L, WANTED), WANTED,
                     "string or list of numbers");
    if (rc == 0 && is_text)
        rc = take_text(L, call);
    if (rc == 0)
        rc = pl_options_read(L, OPTIONS, is_text ? SEARCHING_TEXT : SEARCHING, call);
    if (rc == 0)
        rc = take_where(L, call);
    if (rc == 0 && !is_text)
        rc = take_vector(L, call);
    if (rc == 0)
        rc = pl_call_run(L, call);
    if (rc != 0)
        return pl_call_fail_reply(L, call, rc);
    push_hits(L, call);
    has_cursor = is_text && pl_text_has_cursor(&call->op->reply);
    if (has_cursor)
        push_cursor(L, call);
    pl_call_end(call);
    return 1 + has_cursor;
}
