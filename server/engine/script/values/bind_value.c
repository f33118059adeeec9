/* SPDX-License-Identifier: MIT */
#include "engine/script/values/bind_value.h"

#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_contents.h"
#include "engine/script/values/bind_copy.h"
#include "engine/script/values/bind_flat.h"
#include "engine/script/values/bind_item.h"
#include "engine/script/values/bind_number.h"
#include "engine/script/values/bind_record.h"
#include "engine/script/values/bind_stored.h"

#include <lauxlib.h>
#include <stdio.h>

enum {
    ELEMENT_STEP_BYTES = 64, /* the charge for looking at one element of a set */
    NAME_SHOWN_MAX = 64,
    STEPS_PER_CHARGE = 32,     /* the charge for a request covers a smaller value */
    BUILD_BYTES_MAX = 1 << 20, /* well above an item's 400 KB: the write checks the exact limit */
};

/* Metatables that mark a table as a list, map or set. They are in the registry under these addresses. */
static const char list_mark, map_mark, set_mark, list_if_empty_mark;

/* null: the null pointer, as in cjson and nginx, so that it passes between them and the database */

void pl_null_push(lua_State *L)
{
    lua_pushlightuserdata(L, NULL);
}

static bool is_null(lua_State *L, int index)
{
    return lua_islightuserdata(L, index) && lua_touserdata(L, index) == NULL;
}

/* lists, maps and sets that scripts make: tables with a mark */

static bool has_mark(lua_State *L, int index, const char *mark)
{
    bool same;

    if (!lua_getmetatable(L, index))
        return false;
    lua_rawgetp(L, LUA_REGISTRYINDEX, mark);
    same = lua_rawequal(L, -1, -2);
    lua_pop(L, 2);
    return same;
}

static void set_mark_of(lua_State *L, int index, const char *mark)
{
    int at = lua_absindex(L, index);

    lua_rawgetp(L, LUA_REGISTRYINDEX, mark);
    lua_setmetatable(L, at);
}

bool pl_table_is_list_or_map(lua_State *L, int index)
{
    return has_mark(L, index, &list_mark) || has_mark(L, index, &map_mark) ||
           has_mark(L, index, &list_if_empty_mark);
}

bool pl_table_is_set(lua_State *L, int index)
{
    return has_mark(L, index, &set_mark);
}

void pl_table_mark_list(lua_State *L, int index)
{
    set_mark_of(L, index, &list_mark);
}

void pl_table_mark_list_if_empty(lua_State *L, int index)
{
    set_mark_of(L, index, &list_if_empty_mark);
}

void pl_table_mark_set(lua_State *L, int index)
{
    set_mark_of(L, index, &set_mark);
}

/* The recursion is as deep as items nest, which is limited when they are made. */
static void push_table_for(lua_State *L, enum pl_type type, struct pl_bytes payload)
{
    int count = (int)pl_value_count((struct pl_value){ .type = type, .payload = payload });

    luaL_checkstack(L, 8, "the item nests too deep");
    if (!pl_sandbox_spend(L, (size_t)count * PL_WORK_OF_VALUE))
        pl_sandbox_check(L);
    lua_createtable(L, type == PL_TYPE_M ? 0 : count, type == PL_TYPE_M ? count : 0);
}

static void push_map_copy(lua_State *L, struct pl_bytes rest)
{
    struct pl_value value;
    struct pl_bytes name;

    push_table_for(L, PL_TYPE_M, rest);
    while (pl_attribute_take(&rest, &name, &value)) {
        lua_pushlstring(L, name.data, name.len);
        if (pl_type_has_wide_length(value.type))
            pl_value_push_copy(L, value);
        else
            pl_value_push(L, NULL, value);
        lua_rawset(L, -3);
    }
}

static void push_list_copy(lua_State *L, struct pl_bytes rest)
{
    struct pl_value value;
    lua_Integer i = 0;

    push_table_for(L, PL_TYPE_L, rest);
    while (pl_value_take(&rest, &value)) {
        pl_value_push_copy(L, value);
        lua_rawseti(L, -2, ++i);
    }
    set_mark_of(L, -1, &list_mark);
}

static void push_set_copy(lua_State *L, enum pl_type type, struct pl_bytes rest)
{
    struct pl_bytes element;
    lua_Integer i = 0;

    push_table_for(L, type, rest);
    while (pl_element_take(&rest, &element)) {
        pl_element_push(L, type, element);
        lua_rawseti(L, -2, ++i);
    }
    set_mark_of(L, -1, &set_mark);
}

void pl_value_push_copy(lua_State *L, struct pl_value value)
{
    switch (value.type) {
    case PL_TYPE_M:
        push_map_copy(L, value.payload);
        break;
    case PL_TYPE_L:
        push_list_copy(L, value.payload);
        break;
    case PL_TYPE_SS:
    case PL_TYPE_NS:
    case PL_TYPE_BS:
        push_set_copy(L, value.type, value.payload);
        break;
    default:
        pl_value_push(L, NULL, value); /* only views need a loan */
        break;
    }
}

void pl_item_push_copy(lua_State *L, struct pl_item item)
{
    push_map_copy(L, item.bytes);
}

void pl_value_unview(lua_State *L, int arg)
{
    const struct pl_item_view *view = pl_item_view_test(L, arg);

    if (view == NULL)
        return;
    luaL_argcheck(L, !pl_item_view_is_over(view), arg, "item used after its function returned");
    pl_item_view_push_copy(L, view);
    lua_replace(L, arg);
}

/* Mark the given table, or a new one. A table with a metatable of another kind is left unchanged. */
static int mark_table(lua_State *L, const char *mark)
{
    lua_settop(L, 1);
    if (lua_isnil(L, 1)) {
        lua_newtable(L);
        lua_replace(L, 1);
    }
    pl_value_unview(L, 1);
    luaL_checktype(L, 1, LUA_TTABLE);
    if (!pl_record_is_guarded(L, 1) && lua_getmetatable(L, 1)) {
        lua_pop(L, 1);
        luaL_argcheck(L, pl_table_is_list_or_map(L, 1), 1, "the table has a metatable already");
    }
    set_mark_of(L, 1, mark);
    return 1;
}

static int new_list(lua_State *L)
{
    return mark_table(L, &list_mark);
}

static int new_map(lua_State *L)
{
    return mark_table(L, &map_mark);
}

static int new_set(lua_State *L)
{
    lua_Integer count;

    lua_settop(L, 1);
    pl_value_unview(L, 1);
    luaL_checktype(L, 1, LUA_TTABLE);
    pl_contents_check(L, 1, "set");
    count = (lua_Integer)lua_rawlen(L, 1);
    pl_sandbox_charge(L, (size_t)count * ELEMENT_STEP_BYTES);
    lua_newtable(L);
    for (lua_Integer i = 1; i <= count; i++) {
        lua_rawgeti(L, 1, i);
        lua_rawseti(L, 2, i);
    }
    set_mark_of(L, 2, &set_mark);
    return 1;
}

/* The place of the value at 2 in the set at 1, or 0. */
static lua_Integer find_element(lua_State *L)
{
    lua_Integer count;

    luaL_argexpected(L, lua_istable(L, 1) && has_mark(L, 1, &set_mark), 1, "perilune.set");
    luaL_checkany(L, 2);
    count = (lua_Integer)lua_rawlen(L, 1);
    for (lua_Integer i = 1; i <= count; i++) {
        bool same;

        pl_sandbox_charge(L, ELEMENT_STEP_BYTES);
        lua_rawgeti(L, 1, i);
        same = lua_compare(L, 2, -1, LUA_OPEQ) || pl_number_same(L, 2, -1);
        lua_pop(L, 1);
        if (same)
            return i;
    }
    return 0;
}

static int set_has(lua_State *L)
{
    lua_pushboolean(L, find_element(L) != 0);
    return 1;
}

/* True when the set changed. */
static int set_add(lua_State *L)
{
    bool absent = find_element(L) == 0;

    if (absent) {
        lua_pushvalue(L, 2);
        lua_rawseti(L, 1, (lua_Integer)lua_rawlen(L, 1) + 1);
    }
    lua_pushboolean(L, absent);
    return 1;
}

/* A set has no order, so the last element may take the place. perilune.set() may have been given an element twice. */
static int set_remove(lua_State *L)
{
    lua_Integer at = find_element(L);

    lua_pushboolean(L, at != 0);
    for (; at != 0; at = find_element(L)) {
        lua_Integer count = (lua_Integer)lua_rawlen(L, 1);

        lua_rawgeti(L, 1, count);
        lua_rawseti(L, 1, at);
        lua_pushnil(L);
        lua_rawseti(L, 1, count);
    }
    return 1;
}

/* from Lua to values */

/* The place in the item, for errors: a chain on the C stack, innermost first. */
struct place {
    const struct place *outer;
    struct pl_bytes name; /* of an attribute, when index is 0 */
    lua_Integer index;
    int depth;
};

struct build {
    lua_State *L;
    struct pl_builder *b;
    size_t bytes_left;
    uint32_t steps;
};

static void describe(const struct place *place, struct pl_buf *out)
{
    if (place == NULL)
        return;
    describe(place->outer, out);
    if (place->index != 0) {
        pl_buf_append_format(out, "[%lld]", (long long)place->index);
    } else if (place->name.data != NULL) {
        size_t len = place->name.len < NAME_SHOWN_MAX ? place->name.len : NAME_SHOWN_MAX;

        if (out->len > 0)
            pl_buf_append_byte(out, '.');
        pl_buf_append(out, place->name.data, len);
    }
}

/* Put the place before the builder's sentence. Without memory for it the sentence is shorter. */
static int fail(struct build *build, const struct place *place, int rc, const char *sentence)
{
    struct pl_reason why = { 0 };
    struct pl_buf path = { 0 };

    describe(place, &path);
    pl_reason_set(&why, rc, "%s", sentence);
    if (path.len > 0 && pl_buf_status(&path) == 0 && path.len < PL_REASON_MAX / 2)
        pl_reason_set(&build->b->why, rc, "%.*s: %s", (int)path.len, path.data, why.text);
    else
        build->b->why = why;
    pl_buf_deinit(&path);
    build->b->rc = rc;
    return rc;
}

/* Check how the builder has taken the last value. */
static int check(struct build *build, const struct place *place)
{
    struct pl_reason why;

    if (build->b->rc == 0)
        return 0;
    why = build->b->why;
    return fail(build, place, build->b->rc, pl_reason_text(&why, build->b->rc));
}

/* The same for a string. The builder does not know the way out when it is no UTF-8. */
static int check_text(struct build *build, struct pl_bytes text, const struct place *place)
{
    if (build->b->rc == PL_EINVALID && !pl_bytes_is_utf8(text))
        return fail(build, place, PL_EINVALID, pl_binary_explain_text(text));
    return check(build, place);
}

static int spend(struct build *build, const struct place *place, size_t bytes)
{
    if (bytes >= build->bytes_left)
        return fail(build, place, PL_EINVALID, "the value is far larger than an item's 400 KB");
    build->bytes_left -= bytes + 1;
    if (++build->steps % STEPS_PER_CHARGE == 0 &&
        !pl_sandbox_spend(build->L, STEPS_PER_CHARGE * PL_WORK_OF_VALUE))
        return fail(build, place, PL_EINVALID, "the function was aborted");
    return 0;
}

static int build_value(struct build *build, int index, const struct place *place);

static int build_string(struct build *build, int index, const struct place *place)
{
    struct pl_bytes text;
    int rc;

    text.data = lua_tolstring(build->L, index, &text.len);
    rc = spend(build, place, text.len);
    if (rc != 0)
        return rc;
    pl_builder_string(build->b, text);
    return check_text(build, text, place);
}

static int build_number(struct build *build, int index, const struct place *place)
{
    struct pl_reason why;
    struct pl_number number;
    int rc;

    why.text[0] = '\0'; /* clearing all of it would cost as much as the rest */
    rc = pl_number_read(build->L, index, &number, &why);
    if (rc != 0)
        return fail(build, place, rc, pl_reason_text(&why, rc));
    pl_builder_number(build->b, &number);
    return check(build, place);
}

static int build_view(struct build *build, const struct pl_item_view *view, const struct place *place)
{
    struct pl_bytes rest = view->value.payload, name;
    struct pl_value value;
    int rc;

    if (pl_item_view_is_over(view))
        return fail(build, place, PL_EINVALID, "item used after its function returned");
    rc = spend(build, place, rest.len);
    if (rc != 0)
        return rc;
    if (view->value.whole.len > 0) {
        pl_builder_value(build->b, view->value);
        return check(build, place);
    }
    pl_builder_begin_map(build->b); /* an item inside another one is built as a map */
    while (pl_attribute_take(&rest, &name, &value)) {
        pl_builder_name(build->b, name);
        pl_builder_value(build->b, value);
    }
    pl_builder_end(build->b);
    return check(build, place);
}

static int build_userdata(struct build *build, int index, const struct place *place)
{
    const struct pl_item_view *view = pl_item_view_test(build->L, index);
    struct pl_bytes bytes;
    int rc;

    if (view != NULL)
        return build_view(build, view, place);
    if (pl_number_is(build->L, index))
        return build_number(build, index, place);
    if (!pl_binary_is(build->L, index, &bytes))
        return fail(build, place, PL_EINVALID, "this userdata cannot be stored");
    rc = spend(build, place, bytes.len);
    if (rc != 0)
        return rc;
    pl_builder_binary(build->b, bytes);
    return check(build, place);
}

/* Without a first element, it was probably meant as a map. */
static int fail_for_holes(struct build *build, int index, const struct place *place)
{
    bool has_first = lua_rawgeti(build->L, index, 1) != LUA_TNIL;

    lua_pop(build->L, 1);
    return fail(
        build, place, PL_EINVALID,
        has_first
            ? "the list has holes: leave out the elements that are nil, or put perilune.null in their place"
            : "a map's keys must be strings, so use tostring(key). In a list, fill holes with perilune.null");
}

/* All keys must be 1..count: other keys would be lost silently. */
static int check_list_keys(struct build *build, int index, lua_Integer count, const struct place *place)
{
    lua_State *L = build->L;
    lua_Integer seen = 0;
    int rc = 0;

    lua_pushnil(L);
    while (rc == 0 && lua_next(L, index) != 0) {
        lua_pop(L, 1);
        seen++;
        if (lua_type(L, -1) == LUA_TSTRING)
            rc = fail(build, place, PL_EINVALID, "the table has both list elements and names");
        else if (!lua_isinteger(L, -1) || lua_tointeger(L, -1) < 1)
            rc = fail(build, place, PL_EINVALID, "a list's keys are 1, 2, 3 and so on");
        else if (lua_tointeger(L, -1) > count)
            rc = fail_for_holes(build, index, place);
    }
    if (rc != 0)
        lua_pop(L, 1);
    else if (seen != count)
        rc = fail_for_holes(build, index, place);
    return rc;
}

static int build_list(struct build *build, int index, const struct place *place)
{
    lua_Integer count = (lua_Integer)lua_rawlen(build->L, index);
    int rc = check_list_keys(build, index, count, place);

    if (rc != 0)
        return rc;
    pl_builder_begin_list(build->b);
    rc = check(build, place);
    for (lua_Integer i = 1; rc == 0 && i <= count; i++) {
        struct place inner = { .outer = place, .index = i, .depth = place->depth + 1 };

        lua_rawgeti(build->L, index, i);
        rc = build_value(build, lua_gettop(build->L), &inner);
        lua_pop(build->L, 1);
    }
    if (rc != 0)
        return rc;
    pl_builder_end(build->b);
    return check(build, place);
}

/* A name that is no UTF-8 cannot be shown, so the sentence tells only where it is. */
static int build_name(struct build *build, const struct place *place)
{
    pl_builder_name(build->b, place->name);
    if (build->b->rc == PL_EINVALID && !pl_bytes_is_utf8(place->name))
        return fail(build, place->outer, PL_EINVALID, "an attribute's name is not UTF-8");
    return check(build, place);
}

/* Add the entries of the table at `index` to the open map or item. */
static int build_entries(struct build *build, int index, const struct place *place)
{
    lua_State *L = build->L;
    int rc = 0;

    lua_pushnil(L);
    while (rc == 0 && lua_next(L, index) != 0) {
        struct place inner = { .outer = place, .depth = place->depth + 1 };

        if (lua_type(L, -2) != LUA_TSTRING) {
            rc = fail(build, place, PL_EINVALID,
                      "an attribute's name is a string, and the table has another key");
        } else {
            inner.name.data = lua_tolstring(L, -2, &inner.name.len);
            rc = spend(build, place, inner.name.len);
            if (rc == 0)
                rc = build_name(build, &inner);
            if (rc == 0)
                rc = build_value(build, lua_gettop(L), &inner);
        }
        lua_pop(L, 1);
    }
    if (rc != 0)
        lua_pop(L, 1);
    return rc;
}

static int build_map(struct build *build, int index, const struct place *place)
{
    int rc;

    if (pl_stored_push_with_nulls(build->L, index)) {
        rc = build_map(build, lua_gettop(build->L), place);
        lua_pop(build->L, 1);
        return rc;
    }
    if (pl_contents_are_hidden(build->L, index))
        return fail(build, place, PL_EINVALID, PL_CONTENTS_HIDDEN);
    pl_builder_begin_map(build->b);
    rc = check(build, place);
    if (rc == 0)
        rc = build_entries(build, index, place);
    if (rc != 0)
        return rc;
    pl_builder_end(build->b);
    return check(build, place);
}

/* S, N, B for an element that may be in a set; 0 for others. */
static enum pl_type element_type(lua_State *L, int index)
{
    struct pl_bytes bytes;

    if (lua_type(L, index) == LUA_TSTRING)
        return PL_TYPE_S;
    if (pl_number_is(L, index))
        return PL_TYPE_N;
    return pl_binary_is(L, index, &bytes) ? PL_TYPE_B : 0;
}

static enum pl_type set_of(enum pl_type element)
{
    return element == PL_TYPE_S ? PL_TYPE_SS : element == PL_TYPE_N ? PL_TYPE_NS : PL_TYPE_BS;
}

static int build_element(struct build *build, int index, enum pl_type type, const struct place *place)
{
    struct pl_reason why = { 0 };
    struct pl_number number;
    struct pl_bytes bytes = { 0 };
    int rc = 0;

    if (element_type(build->L, index) != type || type == 0)
        return fail(build, place, PL_EINVALID, "a set holds strings, numbers or binaries, all of one kind");
    if (type == PL_TYPE_N)
        rc = pl_number_read(build->L, index, &number, &why);
    else if (type == PL_TYPE_S)
        bytes.data = lua_tolstring(build->L, index, &bytes.len);
    else
        pl_binary_is(build->L, index, &bytes);
    if (rc != 0)
        return fail(build, place, rc, pl_reason_text(&why, rc));
    rc = spend(build, place, bytes.len);
    if (rc != 0)
        return rc;
    if (type == PL_TYPE_N)
        pl_builder_set_number(build->b, &number);
    else if (type == PL_TYPE_S)
        pl_builder_set_string(build->b, bytes);
    else
        pl_builder_set_binary(build->b, bytes);
    return type == PL_TYPE_S ? check_text(build, bytes, place) : check(build, place);
}

static int build_set(struct build *build, int index, const struct place *place)
{
    lua_State *L = build->L;
    lua_Integer count = (lua_Integer)lua_rawlen(L, index);
    enum pl_type type;
    int rc = check_list_keys(build, index, count, place);

    if (rc != 0)
        return rc;
    if (count == 0)
        return fail(build, place, PL_EINVALID, "a set may not be empty: leave the attribute out");
    lua_rawgeti(L, index, 1);
    type = element_type(L, -1);
    lua_pop(L, 1);
    pl_builder_begin_set(build->b, set_of(type));
    rc = check(build, place);
    for (lua_Integer i = 1; rc == 0 && i <= count; i++) {
        struct place inner = { .outer = place, .index = i };

        lua_rawgeti(L, index, i);
        rc = build_element(build, lua_gettop(L), type, &inner);
        lua_pop(L, 1);
    }
    if (rc != 0)
        return rc;
    pl_builder_end(build->b);
    return check(build, place);
}

/* L, M or a set (as SS). A mark decides; without one, the first key does. */
static enum pl_type type_of_table(lua_State *L, int index)
{
    enum pl_type type = PL_TYPE_M;

    if (has_mark(L, index, &set_mark))
        return PL_TYPE_SS;
    if (has_mark(L, index, &list_mark))
        return PL_TYPE_L;
    if (has_mark(L, index, &map_mark))
        return PL_TYPE_M;
    lua_pushnil(L);
    if (lua_next(L, index) == 0)
        return has_mark(L, index, &list_if_empty_mark) ? PL_TYPE_L : PL_TYPE_M;
    if (lua_type(L, -2) == LUA_TNUMBER)
        type = PL_TYPE_L;
    lua_pop(L, 2);
    return type;
}

static int build_table(struct build *build, int index, const struct place *place)
{
    if (place->depth > PL_NESTING_MAX)
        return fail(build, place->outer == NULL ? NULL : place, PL_EINVALID,
                    "the value nests deeper than 32 levels, or contains itself");
    switch (type_of_table(build->L, index)) {
    case PL_TYPE_L:
        return build_list(build, index, place);
    case PL_TYPE_SS:
        return build_set(build, index, place);
    default:
        return build_map(build, index, place);
    }
}

static int build_value(struct build *build, int index, const struct place *place)
{
    char sentence[64];
    int rc = spend(build, place, 0);

    if (rc != 0)
        return rc;
    if (!lua_checkstack(build->L, 8))
        return fail(build, place, PL_ENOMEM, pl_error_sentence(PL_ENOMEM));
    switch (lua_type(build->L, index)) {
    case LUA_TSTRING:
        return build_string(build, index, place);
    case LUA_TNUMBER:
        return build_number(build, index, place);
    case LUA_TBOOLEAN:
        pl_builder_bool(build->b, lua_toboolean(build->L, index));
        return check(build, place);
    case LUA_TTABLE:
        return build_table(build, index, place);
    case LUA_TUSERDATA:
        return build_userdata(build, index, place);
    case LUA_TLIGHTUSERDATA:
        if (is_null(build->L, index)) {
            pl_builder_null(build->b);
            return check(build, place);
        }
        break;
    default:
        break;
    }
    snprintf(sentence, sizeof sentence, "a %s cannot be stored", luaL_typename(build->L, index));
    return fail(build, place, PL_EINVALID, sentence);
}

void pl_value_build(lua_State *L, int index, struct pl_builder *b)
{
    struct build build = { .L = L, .b = b, .bytes_left = BUILD_BYTES_MAX };
    struct place top = { .depth = 1 };

    if (b->rc == 0)
        build_value(&build, lua_absindex(L, index), &top);
}

void pl_item_build(lua_State *L, int index, struct pl_builder *b)
{
    struct build build = { .L = L, .b = b, .bytes_left = BUILD_BYTES_MAX };
    struct place top = { .depth = 0 };
    const struct pl_item_view *view = pl_item_view_test(L, index);
    struct pl_bytes rest, name;
    struct pl_value value;

    index = lua_absindex(L, index);
    if (b->rc != 0)
        return;
    if (view != NULL && view->value.type == PL_TYPE_M && !pl_item_view_is_over(view)) {
        rest = view->value.payload;
        pl_builder_begin_item(b);
        while (pl_attribute_take(&rest, &name, &value)) {
            pl_builder_name(b, name);
            pl_builder_value(b, value);
        }
        pl_builder_end(b);
        return;
    }
    if (view != NULL && pl_item_view_is_over(view)) {
        fail(&build, &top, PL_EINVALID, "item used after its function returned");
        return;
    }
    if (!lua_istable(L, index) || has_mark(L, index, &list_mark) || has_mark(L, index, &set_mark)) {
        fail(&build, &top, PL_EINVALID, "an item is a table of names and values");
        return;
    }
    if (!lua_checkstack(L, 8)) {
        fail(&build, &top, PL_ENOMEM, pl_error_sentence(PL_ENOMEM));
        return;
    }
    if (pl_stored_push_with_nulls(L, index)) {
        pl_item_build(L, -1, b);
        lua_pop(L, 1);
        return;
    }
    if (pl_flat_build_item(L, index, b))
        return;
    if (pl_contents_are_hidden(L, index)) {
        fail(&build, &top, PL_EINVALID, PL_CONTENTS_HIDDEN);
        return;
    }
    pl_builder_begin_item(b);
    if (build_entries(&build, index, &top) == 0)
        pl_builder_end(b);
}

enum pl_type pl_value_type_of(lua_State *L, int index)
{
    const struct pl_item_view *view = pl_item_view_test(L, index);
    enum pl_type type;

    if (view != NULL)
        return view->value.type;
    if (lua_isboolean(L, index))
        return PL_TYPE_BOOL;
    if (is_null(L, index))
        return PL_TYPE_NULL;
    if (!lua_istable(L, index))
        return element_type(L, index);
    type = type_of_table(L, lua_absindex(L, index));
    if (type != PL_TYPE_SS)
        return type;
    lua_rawgeti(L, index, 1);
    type = element_type(L, -1);
    lua_pop(L, 1);
    return type == 0 ? 0 : set_of(type);
}

static int type_name(lua_State *L)
{
    enum pl_type type;

    luaL_checkany(L, 1);
    type = pl_value_type_of(L, 1);
    if (type == 0)
        lua_pushnil(L);
    else
        lua_pushstring(L, pl_type_name(type));
    return 1;
}

static const luaL_Reg set_methods[] = {
    { "has", set_has },
    { "add", set_add },
    { "remove", set_remove },
    { NULL, NULL },
};

static const luaL_Reg functions[] = {
    { "list", new_list }, { "map", new_map },    { "set", new_set },
    { "copy", pl_copy },  { "type", type_name }, { NULL, NULL },
};

static void add_mark(lua_State *L, const char *mark, const luaL_Reg *methods)
{
    lua_newtable(L);
    lua_pushboolean(L, 0);
    lua_setfield(L, -2, "__metatable");
    if (methods != NULL) {
        lua_newtable(L);
        luaL_setfuncs(L, methods, 0);
        lua_setfield(L, -2, "__index");
    }
    lua_rawsetp(L, LUA_REGISTRYINDEX, mark);
}

void pl_bind_value_open(lua_State *L)
{
    pl_bind_binary_open(L);
    add_mark(L, &list_mark, NULL);
    add_mark(L, &map_mark, NULL);
    add_mark(L, &list_if_empty_mark, NULL);
    add_mark(L, &set_mark, set_methods);
    luaL_setfuncs(L, functions, 0);
    pl_null_push(L);
    lua_setfield(L, -2, "null");
}
