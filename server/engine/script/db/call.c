/* SPDX-License-Identifier: MIT */
#include "engine/script/db/call.h"

#include "engine/script/diagnostics/spelling.h"
#include "engine/script/sandbox/metafields.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_contents.h"
#include "engine/script/values/bind_flat.h"
#include "engine/script/values/bind_refusal.h"
#include "engine/script/values/bind_stored.h"
#include "engine/script/values/bind_value.h"
#include "model/exceeded.h"

#include <lauxlib.h>

#define CALL_TYPE "perilune.call"

static const char engine_key, box_key; /* their addresses, in the registry */

void pl_call_engine_set(lua_State *L, const struct pl_call_engine *engine)
{
    lua_pushlightuserdata(L, (void *)engine);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &engine_key);
}

void pl_call_end(struct pl_call *call)
{
    if (!call->open)
        return;
    call->open = false;
    if (call->sandbox != NULL)
        pl_sandbox_give_back(call->sandbox, call->copied_bytes);
    call->copied_bytes = 0;
    call->engine->end(call);
}

static int collect(lua_State *L)
{
    pl_call_end(lua_touserdata(L, 1));
    return 0;
}

/* A new box is on the stack and in the registry. */
static struct pl_call *push_new_box(lua_State *L)
{
    struct pl_call *call = lua_newuserdatauv(L, sizeof *call, 0);

    *call = (struct pl_call){ .sandbox = pl_sandbox_of(L) };
    lua_rawgetp(L, LUA_REGISTRYINDEX, &engine_key);
    call->engine = lua_touserdata(L, -1);
    lua_pop(L, 1);
    if (luaL_newmetatable(L, CALL_TYPE)) {
        lua_pushcfunction(L, collect);
        pl_metafields_set(L, PL_METAFIELD_GC);
    }
    lua_setmetatable(L, -2);
    lua_pushvalue(L, -1);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &box_key);
    return call;
}

/*
 * Lua takes long to make a value that has a finalizer, and to collect it. So the calls of a state use one box
 * after the other. It is still in use when a finalizer of the program makes a call within a call, and after an
 * error. Then there is a new one, and Lua collects the old one.
 */
struct pl_call *pl_call_begin(lua_State *L, int arg, enum pl_operation_name name)
{
    struct pl_call *call;

    lua_rawgetp(L, LUA_REGISTRYINDEX, &box_key);
    call = lua_touserdata(L, -1);
    if (call == NULL || call->open) {
        lua_pop(L, 1);
        call = push_new_box(L);
    }
    call->lost = false;
    call->engine->begin(L, arg, name, call);
    call->open = true;
    return call;
}

int pl_call_run(lua_State *L, struct pl_call *call)
{
    return call->engine->run(L, call);
}

struct pl_call_site pl_call_site_of(lua_State *L)
{
    lua_Debug caller;

    /* C functions such as pcall have no line. */
    for (int level = 1; lua_getstack(L, level, &caller) && lua_getinfo(L, "Sl", &caller); level++)
        if (caller.currentline > 0 && caller.source[0] == '@')
            return (struct pl_call_site){ pl_str(caller.source + 1), (uint32_t)caller.currentline };
    return (struct pl_call_site){ pl_str(""), 0 };
}

const struct pl_table *pl_call_table(const struct pl_call *call, const struct pl_operation *op)
{
    return call->engine->find_table(call, op->asked.table_name);
}

void pl_call_push_item(lua_State *L, const struct pl_call *call, const struct pl_operation *op,
                       struct pl_item item)
{
    pl_item_push_copy(L, item);
    if (op->name == PL_OP_GET && op == call->op)
        pl_spelling_watch_item(L);
    if (pl_stored_may_have_null(item))
        pl_stored_hide_nulls(L, pl_call_table(call, op), item, call->engine->hides_all_nulls(call));
}

int pl_call_fail(lua_State *L, int rc, const struct pl_reason *why)
{
    struct pl_reason room;

    /* The trigger may ignore that the write was refused, and would then lose it. */
    if (rc == PL_ENOMEM)
        pl_sandbox_fail_memory(L);
    lua_pushnil(L);
    lua_pushstring(L, pl_exceeded_name_limit(rc, pl_reason_text(why, rc), &room));
    lua_pushstring(L, pl_error_code(rc));
    if (!pl_refusal_push_fields(L, rc, why))
        return 3;
    lua_pushnil(L); /* a refusal with a code has neither an item nor a duplicate */
    lua_insert(L, -2);
    return 5;
}

int pl_call_fail_reply(lua_State *L, struct pl_call *call, int rc)
{
    int count = pl_call_fail(L, rc, call->lost ? NULL : call->op->reply.why);

    call->engine->failed(L, call, rc);
    if (!call->lost && call->op->reply.has_item) {
        pl_call_push_item(L, call, call->op, call->op->reply.item);
        count++;
    } else if (!call->lost && !call->op->asked.return_old_on_failure &&
               pl_operation_duplicate(call->op) != NULL) {
        pl_item_push_copy(L, *pl_operation_duplicate(call->op));
        count++;
    }
    pl_call_end(call);
    return count;
}

int pl_call_raise_reply(lua_State *L, struct pl_call *call, int rc)
{
    int count = pl_call_fail_reply(L, call, rc);

    return luaL_error(L, "%s: %s", lua_tostring(L, 2 - count), lua_tostring(L, 1 - count));
}

void pl_call_refused(lua_State *L, struct pl_call *call, int rc)
{
    if (call->engine->refused != NULL)
        call->engine->refused(L, call, rc);
}

/* If the call raises, the registry must not keep its box, or its copies would count until the next call begins. */
static void stop_reusing_box(lua_State *L)
{
    luaL_checkstack(L, 1, NULL);
    lua_pushnil(L);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &box_key);
}

/* A table that names one long string many times is small in Lua. Even an empty string needs its entry in a list. */
void pl_call_count_copy(lua_State *L, struct pl_call *call, size_t bytes)
{
    enum { OVERHEAD_BYTES = 128, REUSED_BYTES_MAX = 64 * 1024 };

    if (call->sandbox == NULL)
        return;
    pl_sandbox_reserve(L, bytes + OVERHEAD_BYTES);
    call->copied_bytes += bytes + OVERHEAD_BYTES;
    if (call->copied_bytes > REUSED_BYTES_MAX)
        stop_reusing_box(L);
}

int pl_call_text(lua_State *L, int index, struct pl_call *call, const char *what, struct pl_bytes *out)
{
    struct pl_bytes text;

    text.data = lua_tolstring(L, index, &text.len);
    if (!pl_bytes_is_utf8(text))
        return pl_operation_refuse(call->op, PL_EINVALID, "the %s is not well-formed UTF-8", what);
    pl_call_count_copy(L, call, text.len);
    text = pl_arena_copy(&call->op->arena, text);
    if (text.data == NULL)
        return PL_ENOMEM;
    *out = text;
    return 0;
}

int pl_call_source(lua_State *L, int index, struct pl_call *call)
{
    struct pl_operation *op = call->op;
    const char *slash;
    int rc;

    luaL_checktype(L, index, LUA_TSTRING);
    rc = pl_call_text(L, index, call, "table's name", &op->asked.table_name);
    if (rc != 0)
        return rc;
    slash = memchr(op->asked.table_name.data, '/', op->asked.table_name.len);
    if (slash == NULL)
        return 0;
    op->asked.walk.index_name.data = slash + 1;
    op->asked.walk.index_name.len =
        op->asked.table_name.len - (size_t)(slash + 1 - op->asked.table_name.data);
    op->asked.table_name.len -= op->asked.walk.index_name.len + 1;
    luaL_argcheck(L, op->asked.table_name.len > 0 && op->asked.walk.index_name.len > 0, index,
                  "expected table or table/index");
    return 0;
}

lua_Integer pl_call_list_length(lua_State *L, int index, const char *what)
{
    int list = lua_absindex(L, index);
    lua_Integer length = (lua_Integer)lua_rawlen(L, list);

    for (lua_pushnil(L); lua_next(L, list) != 0; lua_pop(L, 1)) {
        bool is_element = lua_isinteger(L, -2) && lua_tointeger(L, -2) >= 1 && lua_tointeger(L, -2) <= length;
        bool is_length = lua_type(L, -2) == LUA_TSTRING && strcmp(lua_tostring(L, -2), "n") == 0 &&
                         lua_isinteger(L, -1) && lua_tointeger(L, -1) >= length &&
                         (length > 0 || lua_tointeger(L, -1) == 0);

        if (!is_element && !is_length)
            luaL_error(L, "%s: expected a list without holes or names", what);
    }
    return length;
}

static bool takes_key(enum pl_operation_name name)
{
    return name == PL_OP_GET || name == PL_OP_UPDATE || name == PL_OP_DELETE || name == PL_OP_CONDITION_CHECK;
}

int pl_call_item(lua_State *L, int index, struct pl_call *call, struct pl_operation *op, struct pl_item *out)
{
    struct pl_builder b;
    struct pl_reason why;
    int rc;

    if (takes_key(op->name) && lua_getmetatable(L, index)) {
        lua_pop(L, 1);
        pl_contents_warn_inherited(L, index, "key");
    }
    pl_builder_init(&b, &op->bytes, &op->arena);
    pl_item_build(L, index, &b);
    why.text[0] = '\0';
    rc = pl_builder_finish_item(&b, out, &why);
    if (rc != 0)
        return pl_operation_fail(call->op, rc, &why);
    pl_call_count_copy(L, call, out->bytes.len);
    return 0;
}

/* "what: sentence" */
static int fail_at(struct pl_call *call, const char *what, int rc, const struct pl_reason *why)
{
    if (what == NULL)
        return pl_operation_fail(call->op, rc, why);
    return pl_operation_refuse(call->op, rc, "%s: %s", what, pl_reason_text(why, rc));
}

/* `out` is a view into the call's rows, which are not in use until it is run. */
static int build_value(lua_State *L, int index, struct pl_call *call, const char *what, struct pl_value *out)
{
    struct pl_builder b;
    struct pl_reason why;
    int rc;

    pl_buf_clear(call->rows);
    pl_builder_init(&b, call->rows, &call->op->arena);
    pl_value_build(L, index, &b);
    why.text[0] = '\0';
    rc = pl_builder_finish_value(&b, out, &why);
    return rc == 0 ? 0 : fail_at(call, what, rc, &why);
}

int pl_call_value(lua_State *L, int index, struct pl_call *call, const char *what, struct pl_value *out)
{
    char room[PL_FLAT_VALUE_MAX];
    struct pl_value value;
    struct pl_bytes copy;
    int rc = pl_flat_build_value(L, index, room, &value) ? 0 : build_value(L, index, call, what, &value);

    if (rc != 0)
        return rc;
    pl_call_count_copy(L, call, value.whole.len);
    copy = pl_arena_copy(&call->op->arena, value.whole);
    pl_buf_clear(call->rows);
    if (copy.data == NULL)
        return PL_ENOMEM;
    *out = (struct pl_value){ .type = value.type,
                              .whole = copy,
                              .payload = { .data = copy.data + (copy.len - value.payload.len),
                                           .len = value.payload.len } };
    return 0;
}
