/* SPDX-License-Identifier: MIT */
#include "engine/script/db/call_keys.h"

#include "engine/script/db/call.h"
#include "engine/script/db/call_options.h"
#include "engine/script/values/bind_contents.h"
#include "model/expr/internal.h"

#include <lauxlib.h>
#include <stdio.h>

#define RANGE_TYPE "perilune.range"

/* How a range is written, with %s for the attribute and its values. */
struct form {
    const char *name;
    const char *before;  /* in front of the attribute */
    const char *between; /* attribute and first value */
    const char *then;    /* first value and second; NULL: there is none */
    const char *after;
    enum pl_range_kind kind;
};

static const struct form equal = { "eq", "", " = ", NULL, "", PL_RANGE_EQ };

static const struct form forms[] = {
    { "lt", "", " < ", NULL, "", PL_RANGE_LT },
    { "le", "", " <= ", NULL, "", PL_RANGE_LE },
    { "gt", "", " > ", NULL, "", PL_RANGE_GT },
    { "ge", "", " >= ", NULL, "", PL_RANGE_GE },
    { "between", "", " BETWEEN ", " AND ", "", PL_RANGE_BETWEEN },
    { "begins_with", "begins_with(", ", ", NULL, ")", PL_RANGE_BEGINS_WITH },
};

enum { FORM_COUNT = sizeof forms / sizeof forms[0], PLACEHOLDER_MAX = 48 };

/* ---- ranges ----------------------------------------------------------------------------------------- */

/* A userdata with its form inside and its values beside it. */
static int new_range(lua_State *L)
{
    const struct form *form = lua_touserdata(L, lua_upvalueindex(1));
    int count = form->then != NULL ? 2 : 1;
    const struct form **box;

    for (int i = 1; i <= count; i++)
        luaL_checkany(L, i);
    lua_settop(L, count);
    box = lua_newuserdatauv(L, sizeof *box, count);
    *box = form;
    for (int i = 1; i <= count; i++) {
        lua_pushvalue(L, i);
        lua_setiuservalue(L, -2, i);
    }
    luaL_setmetatable(L, RANGE_TYPE);
    return 1;
}

static int describe_range(lua_State *L)
{
    const struct form *const *box = luaL_checkudata(L, 1, RANGE_TYPE);

    lua_pushfstring(L, "perilune.%s", (*box)->name);
    return 1;
}

void pl_key_condition_register(lua_State *L)
{
    luaL_newmetatable(L, RANGE_TYPE);
    lua_pushcfunction(L, describe_range);
    lua_setfield(L, -2, "__tostring");
    lua_pushboolean(L, 0);
    lua_setfield(L, -2, "__metatable");
    lua_pop(L, 1);
    for (int i = 0; i < FORM_COUNT; i++) {
        lua_pushlightuserdata(L, (void *)&forms[i]);
        lua_pushcclosure(L, new_range, 1);
        lua_setfield(L, -2, forms[i].name);
    }
}

void pl_key_condition_inherit(lua_State *L, int index)
{
    int top = lua_gettop(L), inherited = top + 1, copy = top + 2, key = top + 3;
    bool has_range = false;

    index = lua_absindex(L, index);
    if (!pl_contents_push_inherited(L, index))
        return;
    pl_contents_push_own(L, index);
    for (lua_pushnil(L); lua_next(L, inherited) != 0; lua_settop(L, key))
        if (luaL_testudata(L, -1, RANGE_TYPE) != NULL) {
            lua_pushvalue(L, key);
            lua_insert(L, -2);
            lua_rawset(L, copy);
            has_range = true;
        }
    /* A read-only proxy must stay empty, so that it is refused. */
    if (has_range && luaL_getmetafield(L, index, "__pairs") == LUA_TNIL) {
        lua_getmetatable(L, index);
        lua_setmetatable(L, copy);
        lua_copy(L, copy, index);
    }
    lua_settop(L, top);
}

/* ---- from a table to an expression ------------------------------------------------------------------ */

struct writer {
    struct pl_call *call;
    struct pl_buf *text; /* in the operation's memory, which nothing else of a query uses */
    int count;           /* placeholders so far */
    /* The conditions as the parser would find them. There may be more than are kept. */
    struct pl_key_part parts[PL_KEY_COMPONENTS_MAX];
    uint32_t part_count;
    bool needs_parser;
};

/* A placeholder's name, appended to the text. */
static int write_placeholder(struct writer *w, char sign, struct pl_bytes *out)
{
    char name[PLACEHOLDER_MAX] = "#perilune_key_";
    int len = sizeof "#perilune_key_" - 1;

    name[0] = sign;
    if (++w->count < 10)
        name[len++] = (char)('0' + w->count);
    else
        len += snprintf(name + len, sizeof name - (size_t)len, "%d", w->count);
    *out = pl_arena_copy(&w->call->op->arena, pl_bytes(name, (size_t)len));
    if (out->data == NULL)
        return PL_ENOMEM;
    pl_buf_append_bytes(w->text, *out);
    return 0;
}

static int write_attribute(lua_State *L, int key, struct writer *w)
{
    struct pl_bytes placeholder, attribute;
    int rc = pl_call_text(L, key, w->call, "key attribute's name", &attribute);

    if (rc == 0)
        rc = write_placeholder(w, '#', &placeholder);
    return rc != 0 ? rc : pl_options_add_name(w->call, placeholder, attribute);
}

static int write_value(lua_State *L, int index, const char *attribute, struct writer *w)
{
    struct pl_bytes placeholder;
    struct pl_value value;
    int rc = pl_call_value(L, index, w->call, attribute, &value);

    if (rc == 0)
        rc = write_placeholder(w, ':', &placeholder);
    return rc != 0 ? rc : pl_options_add_value(w->call, placeholder, value);
}

/*
 * The newest placeholders are its name and its value. The parser checks the bounds of a BETWEEN, and refuses most
 * other types.
 */
static void note_part(struct writer *w, const struct form *form)
{
    const struct pl_expr_params *params = &w->call->op->asked.params;
    struct pl_key_part part = { .attribute = params->names[params->name_count - 1].attribute,
                                .kind = form->kind,
                                .low = params->values[params->value_count - 1].value };

    if (w->part_count == PL_KEY_COMPONENTS_MAX || form->kind == PL_RANGE_BETWEEN ||
        (part.low.type != PL_TYPE_S && (part.low.type != PL_TYPE_N || form->kind == PL_RANGE_BEGINS_WITH)))
        w->needs_parser = true;
    else
        w->parts[w->part_count++] = part;
}

/* The text stays, for other nodes and for copies of the request. */
static void spare_parser(const struct writer *w)
{
    struct pl_operation *op = w->call->op;
    struct pl_expr_params *params = &op->asked.params;

    if (op->name != PL_OP_QUERY || w->needs_parser || !params->generated_placeholders)
        return;
    op->plan.walk.key_parts = pl_key_parts_make(&op->arena, w->parts, w->part_count);
    for (uint32_t i = 0; i < w->part_count; i++)
        params->names[i].used = params->values[i].used = true;
}

/* The key is at top - 1, the value that it is compared with at top. */
static int write_condition(lua_State *L, struct writer *w)
{
    const char *attribute = lua_tostring(L, -2);
    const struct form *form = &equal, *const *box = luaL_testudata(L, -1, RANGE_TYPE);
    int top = lua_gettop(L), rc;

    if (box != NULL) {
        form = *box;
        lua_getiuservalue(L, top, 1);
        lua_getiuservalue(L, top, 2);
    } else {
        lua_pushvalue(L, top);
        lua_pushnil(L);
    }
    pl_buf_append_bytes(w->text, pl_str(form->before));
    rc = write_attribute(L, top - 1, w);
    pl_buf_append_bytes(w->text, pl_str(form->between));
    if (rc == 0)
        rc = write_value(L, top + 1, attribute, w);
    if (rc == 0 && form->then != NULL) {
        pl_buf_append_bytes(w->text, pl_str(form->then));
        rc = write_value(L, top + 2, attribute, w);
    }
    pl_buf_append_bytes(w->text, pl_str(form->after));
    if (rc == 0)
        note_part(w, form);
    lua_settop(L, top);
    return rc;
}

static int write_conditions(lua_State *L, int index, struct writer *w)
{
    int rc = 0, top = lua_gettop(L);

    luaL_checkstack(L, 8, NULL);
    for (lua_pushnil(L); rc == 0 && lua_next(L, index) != 0; lua_pop(L, 1)) {
        if (lua_type(L, -2) != LUA_TSTRING)
            return luaL_argerror(L, index, "expected key attributes' names as keys");
        if (w->text->len > 0)
            pl_buf_append_bytes(w->text, pl_str(" AND "));
        rc = write_condition(L, w);
    }
    lua_settop(L, top);
    return rc != 0 ? rc : pl_buf_status(w->text);
}

static bool is_where(lua_State *L, int index)
{
    int field = lua_getfield(L, index, "where");
    bool alone;

    lua_pop(L, 1);
    if (field != LUA_TSTRING)
        return false;
    lua_pushnil(L);
    if (lua_next(L, index) == 0)
        return true;
    lua_pop(L, 1);
    alone = lua_next(L, index) == 0;
    if (!alone)
        lua_pop(L, 2);
    return alone;
}

int pl_key_condition_take(lua_State *L, int index, struct pl_call *call)
{
    struct writer w = { .call = call, .text = &call->op->bytes };
    struct pl_bytes *out = &call->op->asked.key_condition_text;
    struct pl_expr_params *params = &call->op->asked.params;
    int rc;

    if (lua_type(L, index) == LUA_TSTRING)
        return pl_call_text(L, index, call, "key condition", out);
    luaL_argexpected(L, lua_istable(L, index), index, "table or string");
    if (is_where(L, index)) {
        lua_getfield(L, index, "where");
        rc = pl_call_text(L, -1, call, "key condition", out);
        lua_pop(L, 1);
        return rc;
    }
    params->generated_placeholders = params->name_count == 0 && params->value_count == 0;
    rc = write_conditions(L, index, &w);
    if (rc != 0 || w.text->len == 0)
        return rc; /* an empty table is no condition, and that differs from an empty one */
    *out = pl_arena_copy(&call->op->arena, pl_buf_view(w.text));
    pl_buf_clear(w.text);
    spare_parser(&w);
    return out->data == NULL ? PL_ENOMEM : 0;
}
