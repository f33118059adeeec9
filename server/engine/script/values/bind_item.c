/* SPDX-License-Identifier: MIT */
#include "engine/script/values/bind_item.h"

#include "engine/script/diagnostics/rules.h"
#include "engine/script/diagnostics/spelling.h"
#include "engine/script/sandbox/globals.h"
#include "engine/script/sandbox/library_proxy.h"
#include "engine/script/sandbox/metafields.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_number.h"
#include "engine/script/values/bind_stored.h"
#include "engine/script/values/bind_value.h"
#include "model/short_integer.h"

#include <lauxlib.h>

/*
 * There is a userdata type for each DynamoDB type, all with a struct pl_item_view inside. So the view itself
 * tells its kind, and each type has only the operators that fit it.
 */
#define MAP_TYPE  "perilune.item"
#define LIST_TYPE "perilune.list view"
#define SET_TYPE  "perilune.set view"

enum { SEARCH_DIVISOR = 4 }; /* stepping over bytes costs less than moving them */

/* Stepping to one of a list's first elements costs less than a table of offsets. */
enum { WALKED_ELEMENTS = 8 };

/* In the registry: a table with weak values, which has the views of nested values under the addresses of their bytes. */
static const char children_key;

static const char *type_of_view(enum pl_type type)
{
    switch (type) {
    case PL_TYPE_M:
        return MAP_TYPE;
    case PL_TYPE_L:
        return LIST_TYPE;
    default:
        return SET_TYPE;
    }
}

static struct pl_item_view *push_view(lua_State *L, struct pl_loan *loan, struct pl_value value,
                                      uint32_t size_bytes)
{
    struct pl_item_view *view = lua_newuserdatauv(L, sizeof *view, value.type == PL_TYPE_L ? 1 : 0);

    *view =
        (struct pl_item_view){ .loan = loan, .call = loan->call, .value = value, .size_bytes = size_bytes };
    luaL_setmetatable(L, type_of_view(value.type));
    return view;
}

void pl_item_push(lua_State *L, struct pl_loan *loan, const struct pl_table *table,
                  const struct pl_item *item)
{
    push_view(L, loan, (struct pl_value){ .type = PL_TYPE_M, .payload = item->bytes }, item->size_bytes)
        ->table = table;
}

static void push_number(lua_State *L, struct pl_bytes encoded)
{
    struct pl_number number;
    int64_t integer;

    if (pl_short_integer_decode(encoded, &integer)) {
        lua_pushinteger(L, integer);
        return;
    }
    PL_ASSERT(pl_number_decode(encoded, &number) == 0);
    pl_number_push(L, &number);
}

void pl_value_push(lua_State *L, struct pl_loan *loan, struct pl_value value)
{
    switch (value.type) {
    case PL_TYPE_S:
        lua_pushlstring(L, value.payload.data, value.payload.len);
        break;
    case PL_TYPE_N:
        push_number(L, value.payload);
        break;
    case PL_TYPE_B:
        pl_binary_push(L, value.payload);
        break;
    case PL_TYPE_BOOL:
        lua_pushboolean(L, pl_value_bool(value));
        break;
    case PL_TYPE_NULL:
        pl_null_push(L);
        break;
    default:
        push_view(L, loan, value, 0);
        break;
    }
}

/*
 * A value inside `parent`. Each read gives the same view, so that it can be a table's key. A view that the script has dropped is
 * forgotten, or a walk over a large batch would keep all of them in memory.
 */
static void push_child(lua_State *L, const struct pl_item_view *parent, struct pl_value value)
{
    const struct pl_item_view *known;

    if (!pl_type_has_wide_length(value.type)) {
        pl_value_push(L, parent->loan, value);
        return;
    }
    lua_rawgetp(L, LUA_REGISTRYINDEX, &children_key);
    lua_rawgetp(L, -1, value.whole.data);
    known = lua_touserdata(L, -1);
    if (known == NULL || pl_item_view_is_over(known)) {
        lua_pop(L, 1);
        push_view(L, parent->loan, value, 0);
        lua_pushvalue(L, -1);
        lua_rawsetp(L, -3, value.whole.data);
    }
    lua_remove(L, -2);
}

/* As in a table, 2.0 is the index 2, and "2" is none. 0: the key is no index. */
static lua_Integer index_at(lua_State *L, int arg)
{
    return lua_type(L, arg) == LUA_TNUMBER ? lua_tointeger(L, arg) : 0;
}

struct pl_item_view *pl_item_view_test(lua_State *L, int index)
{
    struct pl_item_view *view;

    if (lua_type(L, index) != LUA_TUSERDATA)
        return NULL;
    view = luaL_testudata(L, index, MAP_TYPE);
    if (view == NULL)
        view = luaL_testudata(L, index, LIST_TYPE);
    if (view == NULL)
        view = luaL_testudata(L, index, SET_TYPE);
    return view;
}

bool pl_item_view_is_over(const struct pl_item_view *view)
{
    return view->call != view->loan->call;
}

void pl_item_view_push_copy(lua_State *L, const struct pl_item_view *view)
{
    pl_sandbox_charge(L, view->value.payload.len);
    pl_value_push_copy(L, view->value);
    pl_stored_adapt(L, view->table, (struct pl_item){ .bytes = view->value.payload }, pl_sandbox_of(L));
}

static struct pl_item_view *check_view(lua_State *L, int arg, const char *type)
{
    struct pl_item_view *view = luaL_checkudata(L, arg, type);

    luaL_argcheck(L, !pl_item_view_is_over(view), arg, "item used after its function returned");
    return view;
}

/* For the methods in a metatable, which is their upvalue. Comparing it saves the search for the type's name. */
static struct pl_item_view *check_self(lua_State *L, const char *type)
{
    struct pl_item_view *view = lua_touserdata(L, 1);

    if (view != NULL && lua_getmetatable(L, 1)) {
        bool is_own = lua_rawequal(L, -1, lua_upvalueindex(1));

        lua_pop(L, 1);
        if (is_own && !pl_item_view_is_over(view))
            return view;
    }
    return check_view(L, 1, type);
}

/* From `pairs` too. */
static bool is_hidden(const struct pl_item_view *view, struct pl_bytes name, struct pl_value value)
{
    return value.type == PL_TYPE_NULL && view->table != NULL &&
           pl_declared_types_is_optional(view->table->attributes, name);
}

/* pl_attribute_take() for the attributes that the script sees. */
static bool take_visible(const struct pl_item_view *view, struct pl_bytes *rest, struct pl_bytes *name,
                         struct pl_value *value)
{
    while (pl_attribute_take(rest, name, value))
        if (!is_hidden(view, *name, *value))
            return true;
    return false;
}

/* item.name in Lua: the attribute's value, or nil when there is none. */
static int map_index(lua_State *L)
{
    struct pl_item_view *view = check_self(L, MAP_TYPE);
    struct pl_value value;
    struct pl_bytes name;

    if (lua_type(L, 2) != LUA_TSTRING) {
        lua_pushnil(L);
        return 1;
    }
    name.data = lua_tolstring(L, 2, &name.len);
    pl_sandbox_charge(L, view->value.payload.len / SEARCH_DIVISOR);
    if (!pl_map_find(view->value.payload, name, &value)) {
        if (view->table != NULL)
            pl_stored_check_absent(L);
        pl_spelling_check_view(L, view->value.payload);
        lua_pushnil(L);
    } else if (value.type == PL_TYPE_NULL && view->table != NULL &&
               (pl_stored_hides_all_nulls(pl_sandbox_of(L)) || is_hidden(view, name, value))) {
        lua_pushnil(L);
    } else {
        push_child(L, view, value);
    }
    return 1;
}

static int refuse_write(lua_State *L)
{
    return luaL_error(L, "an item is read-only: change a copy of it, perilune.copy(item)");
}

/* The bytes of a view from `offset` on. */
static struct pl_bytes rest_of(const struct pl_item_view *view, lua_Integer offset)
{
    struct pl_bytes payload = view->value.payload;

    return offset == 0 ? payload : pl_bytes(payload.data + offset, payload.len - (size_t)offset);
}

/* The upvalues of an iterator from `pairs`. With them, a step needs no search. */
enum { WALKED_VIEW = 1, NEXT_OFFSET, LAST_KEY };

static int next_in_any(lua_State *L);

static int walk(lua_State *L, const char *type, lua_CFunction next)
{
    check_view(L, 1, type);
    lua_pushvalue(L, 1);
    lua_pushinteger(L, 0);
    lua_pushnil(L);
    lua_pushcclosure(L, next, LAST_KEY);
    lua_pushvalue(L, 1);
    return 2;
}

/* Like `next`, the iterator may also be called with another key, or another table. */
static bool continues_walk(lua_State *L)
{
    return (lua_rawequal(L, 1, lua_upvalueindex(WALKED_VIEW)) &&
            lua_rawequal(L, 2, lua_upvalueindex(LAST_KEY))) ||
           lua_isnoneornil(L, 1);
}

/* The key on top of the stack was taken, and `rest` is left. */
static void step_to(lua_State *L, const struct pl_item_view *view, struct pl_bytes rest)
{
    lua_copy(L, -1, lua_upvalueindex(LAST_KEY));
    lua_pushinteger(L, rest.data - view->value.payload.data);
    lua_replace(L, lua_upvalueindex(NEXT_OFFSET));
}

static int end_walk(lua_State *L)
{
    lua_pushnil(L);
    return 1;
}

static int map_next(lua_State *L)
{
    const struct pl_item_view *view;
    struct pl_bytes rest, name;
    struct pl_value value;

    if (!continues_walk(L))
        return next_in_any(L);
    view = check_view(L, lua_upvalueindex(WALKED_VIEW), MAP_TYPE);
    rest = rest_of(view, lua_tointeger(L, lua_upvalueindex(NEXT_OFFSET)));
    if (!take_visible(view, &rest, &name, &value))
        return end_walk(L);
    lua_pushlstring(L, name.data, name.len);
    step_to(L, view, rest);
    push_child(L, view, value);
    return 2;
}

static int map_pairs(lua_State *L)
{
    return walk(L, MAP_TYPE, map_next);
}

/* Libraries tell a list from a map by its length. A module's own files may expect the count, which 0.7.0 gave. */
static int map_len(lua_State *L)
{
    if (check_view(L, 1, MAP_TYPE)->value.payload.len > 0 && pl_rules_is_read_by_lua(L))
        pl_rules_raise(L, "# does not count the attributes of a map", "",
                       ": count with pairs, or ask perilune.type whether it is a list");
    lua_pushinteger(L, 0);
    return 1;
}

static uint32_t count_of(lua_State *L, struct pl_item_view *view)
{
    if (!view->counted) {
        pl_sandbox_charge(L, view->value.payload.len / SEARCH_DIVISOR);
        view->count = pl_value_count(view->value);
        view->counted = true;
    }
    return view->count;
}

/*
 * The offset of each element is computed once for a list and kept beside it. So each step of a walk costs the
 * same, in any order. Lua owns the table.
 */
static const uint32_t *offsets_of(lua_State *L, int arg, struct pl_item_view *view)
{
    struct pl_bytes rest = view->value.payload;
    uint32_t count = count_of(L, view);
    struct pl_value value;
    uint32_t *offsets;

    if (lua_getiuservalue(L, arg, 1) == LUA_TUSERDATA) {
        offsets = lua_touserdata(L, -1);
        lua_pop(L, 1);
        return offsets;
    }
    lua_pop(L, 1);
    pl_sandbox_charge(L, view->value.payload.len / SEARCH_DIVISOR);
    offsets = lua_newuserdatauv(L, sizeof *offsets * count, 0);
    for (uint32_t i = 0; i < count; i++) {
        offsets[i] = (uint32_t)(rest.data - view->value.payload.data);
        PL_ASSERT(pl_value_take(&rest, &value));
    }
    lua_setiuservalue(L, arg, 1);
    return offsets;
}

static int list_index(lua_State *L)
{
    struct pl_item_view *view = check_self(L, LIST_TYPE);
    lua_Integer i = index_at(L, 2);
    struct pl_value value;
    struct pl_bytes rest;

    if (i < 1 || i > count_of(L, view)) {
        lua_pushnil(L);
        return 1;
    }
    if (i <= WALKED_ELEMENTS) {
        PL_ASSERT(pl_list_at(view->value.payload, (uint32_t)i - 1, &value));
    } else {
        rest = rest_of(view, offsets_of(L, 1, view)[i - 1]);
        PL_ASSERT(pl_value_take(&rest, &value));
    }
    push_child(L, view, value);
    return 1;
}

static int list_len(lua_State *L)
{
    lua_pushinteger(L, count_of(L, check_view(L, 1, LIST_TYPE)));
    return 1;
}

static int list_next(lua_State *L)
{
    const struct pl_item_view *view;
    struct pl_value value;
    struct pl_bytes rest;

    if (!continues_walk(L))
        return next_in_any(L);
    view = check_view(L, lua_upvalueindex(WALKED_VIEW), LIST_TYPE);
    rest = rest_of(view, lua_tointeger(L, lua_upvalueindex(NEXT_OFFSET)));
    if (!pl_value_take(&rest, &value))
        return end_walk(L);
    lua_pushinteger(L, lua_tointeger(L, lua_upvalueindex(LAST_KEY)) + 1);
    step_to(L, view, rest);
    push_child(L, view, value);
    return 2;
}

static int list_pairs(lua_State *L)
{
    return walk(L, LIST_TYPE, list_next);
}

void pl_element_push(lua_State *L, enum pl_type type, struct pl_bytes element)
{
    switch (type) {
    case PL_TYPE_SS:
        lua_pushlstring(L, element.data, element.len);
        break;
    case PL_TYPE_NS:
        push_number(L, element);
        break;
    default:
        pl_binary_push(L, element);
        break;
    }
}

static int set_len(lua_State *L)
{
    lua_pushinteger(L, count_of(L, check_view(L, 1, SET_TYPE)));
    return 1;
}

static int set_next(lua_State *L)
{
    const struct pl_item_view *view;
    struct pl_bytes rest, element;

    if (!continues_walk(L))
        return next_in_any(L);
    view = check_view(L, lua_upvalueindex(WALKED_VIEW), SET_TYPE);
    rest = rest_of(view, lua_tointeger(L, lua_upvalueindex(NEXT_OFFSET)));
    if (!pl_element_take(&rest, &element))
        return end_walk(L);
    lua_pushinteger(L, lua_tointeger(L, lua_upvalueindex(LAST_KEY)) + 1);
    step_to(L, view, rest);
    pl_element_push(L, view->value.type, element);
    return 2;
}

static int set_pairs(lua_State *L)
{
    return walk(L, SET_TYPE, set_next);
}

/* A value of another type is never in the set: the result is false, not an error. */
static int set_has(lua_State *L)
{
    struct pl_item_view *view = check_view(L, 1, SET_TYPE);
    uint8_t encoded[PL_NUMBER_ENCODED_MAX];
    struct pl_bytes element = { 0 };
    struct pl_number number;
    bool fits = false;

    luaL_checkany(L, 2);
    pl_sandbox_charge(L, view->value.payload.len / SEARCH_DIVISOR);
    if (view->value.type == PL_TYPE_SS && lua_type(L, 2) == LUA_TSTRING) {
        element.data = lua_tolstring(L, 2, &element.len);
        fits = true;
    } else if (view->value.type == PL_TYPE_BS && pl_binary_is(L, 2, &element)) {
        fits = true;
    } else if (view->value.type == PL_TYPE_NS && pl_number_is(L, 2) &&
               pl_number_read(L, 2, &number, NULL) == 0) {
        element = pl_bytes(encoded, pl_number_encode(&number, encoded));
        fits = true;
    }
    lua_pushboolean(L, fits && pl_set_contains(view->value.payload, element));
    return 1;
}

static int set_index(lua_State *L)
{
    struct pl_item_view *view = check_view(L, 1, SET_TYPE);
    struct pl_bytes rest = view->value.payload, element;

    if (lua_type(L, 2) == LUA_TNUMBER) {
        lua_Integer i = index_at(L, 2);

        pl_sandbox_charge(L, rest.len / SEARCH_DIVISOR);
        while (i >= 1 && pl_element_take(&rest, &element))
            if (i-- == 1) {
                pl_element_push(L, view->value.type, element);
                return 1;
            }
        lua_pushnil(L);
        return 1;
    }
    if (lua_type(L, 2) == LUA_TSTRING && strcmp(lua_tostring(L, 2), "has") == 0)
        lua_pushcfunction(L, set_has);
    else
        lua_pushnil(L);
    return 1;
}

/* Lua calls this only for two userdata, which may be of different types. */
static int view_eq(lua_State *L)
{
    const struct pl_item_view *a = pl_item_view_test(L, 1), *b = pl_item_view_test(L, 2);

    if (a == NULL || b == NULL) {
        lua_pushboolean(L, 0);
        return 1;
    }
    luaL_argcheck(L, !pl_item_view_is_over(a), 1, "item used after its function returned");
    luaL_argcheck(L, !pl_item_view_is_over(b), 2, "item used after its function returned");
    pl_sandbox_charge(L, a->value.payload.len);
    lua_pushboolean(L, a->value.type == b->value.type && pl_bytes_equal(a->value.payload, b->value.payload));
    return 1;
}

static const luaL_Reg map_methods[] = {
    { "__index", map_index }, { "__newindex", refuse_write },
    { "__pairs", map_pairs }, { "__len", map_len },
    { "__eq", view_eq },      { NULL, NULL },
};

static const luaL_Reg list_methods[] = {
    { "__index", list_index }, { "__newindex", refuse_write },
    { "__pairs", list_pairs }, { "__len", list_len },
    { "__eq", view_eq },       { NULL, NULL },
};

static const luaL_Reg set_methods[] = {
    { "__index", set_index }, { "__newindex", refuse_write },
    { "__pairs", set_pairs }, { "__len", set_len },
    { "__eq", view_eq },      { NULL, NULL },
};

static void add_type(lua_State *L, const char *type, const luaL_Reg *methods)
{
    luaL_newmetatable(L, type);
    lua_pushvalue(L, -1);
    luaL_setfuncs(L, methods, 1);
    lua_pushboolean(L, 0);
    lua_setfield(L, -2, "__metatable");
    lua_pop(L, 1);
}

void pl_bind_item_open(lua_State *L)
{
    add_type(L, MAP_TYPE, map_methods);
    add_type(L, LIST_TYPE, list_methods);
    add_type(L, SET_TYPE, set_methods);
    lua_newtable(L);
    lua_newtable(L);
    lua_pushliteral(L, "v");
    pl_metafields_set(L, PL_METAFIELD_MODE);
    lua_setmetatable(L, -2);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &children_key);
}

/* ---- base functions: each has the stock function as its upvalue -------------------------------------- */

static int call_stock(lua_State *L)
{
    return lua_tocfunction(L, lua_upvalueindex(1))(L);
}

static int base_type(lua_State *L)
{
    if (pl_item_view_test(L, 1) == NULL)
        return call_stock(L);
    lua_pushliteral(L, "table");
    return 1;
}

/* The entries after the one named by argument 2. A traversal finds that one at `next_offset`, without a search. */
static struct pl_bytes entries_after(lua_State *L, const struct pl_item_view *view)
{
    struct pl_bytes rest = rest_of(view, view->next_offset), key, name;
    struct pl_value value;

    key.data = luaL_checklstring(L, 2, &key.len);
    if (take_visible(view, &rest, &name, &value) && pl_bytes_equal(name, key))
        return rest;
    rest = view->value.payload;
    pl_sandbox_charge(L, rest.len / SEARCH_DIVISOR);
    while (pl_attribute_take(&rest, &name, &value))
        if (pl_bytes_equal(name, key))
            return rest;
    luaL_error(L, "invalid key to 'next'");
    return rest;
}

static int next_entry(lua_State *L)
{
    struct pl_item_view *view = check_view(L, 1, MAP_TYPE);
    struct pl_bytes rest = lua_isnoneornil(L, 2) ? view->value.payload : entries_after(L, view), name;
    struct pl_value value;

    view->next_offset = (uint32_t)(view->value.payload.len - rest.len);
    if (!take_visible(view, &rest, &name, &value))
        return end_walk(L);
    lua_pushlstring(L, name.data, name.len);
    push_child(L, view, value);
    return 2;
}

/* Lua's `next` for a table or a view. */
static int next_in_any(lua_State *L)
{
    const struct pl_item_view *view;
    lua_Integer i;

    if (lua_istable(L, 1)) {
        lua_settop(L, 2);
        return lua_next(L, 1) != 0 ? 2 : end_walk(L);
    }
    view = pl_item_view_test(L, 1);
    luaL_argexpected(L, view != NULL, 1, "table");
    if (view->value.type == PL_TYPE_M)
        return next_entry(L);
    i = luaL_optinteger(L, 2, 0);
    if (i < 0 || i > luaL_len(L, 1))
        return luaL_error(L, "invalid key to 'next'");
    lua_pushinteger(L, i + 1);
    return lua_geti(L, 1, i + 1) == LUA_TNIL ? 1 : 2;
}

static int base_next(lua_State *L)
{
    if (lua_isnoneornil(L, 2))
        pl_globals_reveal(L, 1);
    if (!lua_istable(L, 1))
        return next_in_any(L);
    return pl_library_proxy_is(L, 1)    ? pl_library_proxy_next(L)
           : pl_stored_is_adapted(L, 1) ? pl_stored_next(L)
                                        : next_in_any(L);
}

/* Libraries such as luafun keep the iterator of pairs({}), and use it for every table. */
static int base_pairs(lua_State *L)
{
    luaL_checkany(L, 1);
    if (lua_getmetatable(L, 1)) {
        if (luaL_getmetafield(L, 1, "__pairs") != LUA_TNIL) {
            lua_pushvalue(L, 1);
            lua_call(L, 1, 3);
            return 3;
        }
        if (pl_stored_is_adapted(L, 1))
            return pl_stored_pairs(L);
    }
    lua_pushcfunction(L, next_in_any);
    lua_pushvalue(L, 1);
    lua_pushnil(L);
    return 3;
}

static int base_rawget(lua_State *L)
{
    if (pl_item_view_test(L, 1) == NULL && !pl_globals_are_hidden(L, 1) && !pl_library_proxy_is(L, 1))
        return call_stock(L);
    lua_settop(L, 2);
    lua_gettable(L, 1);
    return 1;
}

static int base_rawlen(lua_State *L)
{
    const struct pl_item_view *view = pl_item_view_test(L, 1);

    pl_globals_reveal(L, 1);
    if (view == NULL)
        return call_stock(L);
    lua_pushinteger(L, view->value.type == PL_TYPE_M ? 0 : luaL_len(L, 1));
    return 1;
}

void pl_bind_item_wrap_base(lua_State *L, int globals)
{
    static const luaL_Reg functions[] = {
        { "type", base_type },     { "next", base_next },     { "pairs", base_pairs },
        { "rawget", base_rawget }, { "rawlen", base_rawlen },
    };

    for (size_t i = 0; i < sizeof functions / sizeof functions[0]; i++) {
        lua_getfield(L, globals, functions[i].name);
        lua_pushcclosure(L, functions[i].func, 1);
        lua_setfield(L, globals, functions[i].name);
    }
}
