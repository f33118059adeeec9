/* SPDX-License-Identifier: MIT */
#include "engine/script/values/bind_stored.h"

#include "engine/script/diagnostics/rules.h"
#include "engine/script/sandbox/metafields.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_contents.h"
#include "engine/script/values/bind_value.h"

#include <lauxlib.h>

enum { STACK_SLOTS = 8 };

/* In the metatable of an adapted item: a table whose keys are the hidden names. Its values say whether `pairs` gives the null. */
static const char nulls_key;

/*
 * In the registry, with items as their weak keys: the same names, for an item that gets another metatable, and the copy that a
 * loop with `next` walks.
 */
static const char owners_key, walks_key;

static void push_weak_table(lua_State *L, const char *key)
{
    luaL_checkstack(L, STACK_SLOTS, NULL);
    if (lua_rawgetp(L, LUA_REGISTRYINDEX, key) != LUA_TNIL)
        return;
    lua_pop(L, 1);
    lua_newtable(L);
    lua_createtable(L, 0, 1);
    lua_pushliteral(L, "k");
    pl_metafields_set(L, PL_METAFIELD_MODE);
    lua_setmetatable(L, -2);
    lua_pushvalue(L, -1);
    lua_rawsetp(L, LUA_REGISTRYINDEX, key);
}

/* Store the value on top of the stack for `item`, and leave it there. */
static void remember(lua_State *L, const char *key, int item)
{
    push_weak_table(L, key);
    lua_pushvalue(L, item);
    lua_pushvalue(L, -3);
    lua_rawset(L, -3);
    lua_pop(L, 1);
}

/* Here and below: nothing is pushed if it returns false. */
static bool push_remembered(lua_State *L, const char *key, int item)
{
    item = lua_absindex(L, item);
    if (lua_rawgetp(L, LUA_REGISTRYINDEX, key) != LUA_TNIL) {
        lua_pushvalue(L, item);
        lua_rawget(L, -2);
        lua_remove(L, -2);
    }
    if (!lua_isnil(L, -1))
        return true;
    lua_pop(L, 1);
    return false;
}

bool pl_stored_hides_all_nulls(struct pl_sandbox *sandbox)
{
    const struct pl_feature_source *features = &pl_sandbox_limits(sandbox)->features;

    return features->get == NULL || (features->get(features->state) & PL_FEATURE_RELEASE_8) != 0;
}

void pl_stored_check_absent(lua_State *L)
{
    const struct pl_rules *rules = pl_rules_of_run(L);

    if (rules != NULL && rules->index != NULL && lua_type(L, 2) == LUA_TSTRING &&
        !pl_index_has_input(rules->table, rules->index, pl_bytes(lua_tostring(L, 2), lua_rawlen(L, 2))) &&
        !pl_rules_is_in_rock(L))
        pl_rules_raise(L, "project reads ", lua_tostring(L, 2),
                       ", but the index's from lacks it: add it there");
}

static int read_absent(lua_State *L)
{
    pl_stored_check_absent(L);
    return 0;
}

static bool push_hidden_names(lua_State *L, int index)
{
    if (!lua_getmetatable(L, index))
        return false;
    if (lua_rawgetp(L, -1, &nulls_key) == LUA_TNIL) {
        lua_pop(L, 2);
        return push_remembered(L, &owners_key, index);
    }
    lua_remove(L, -2);
    return true;
}

/* `whole` is a copy of the item with its nulls. So the walk goes on in the same order, whatever is assigned to those. */
static int next_in_copy(lua_State *L, int whole)
{
    enum { ITEM = 1, NAME, WHOLE, KEY };

    lua_pushvalue(L, whole);
    lua_copy(L, -1, WHOLE);
    lua_settop(L, WHOLE);
    for (lua_pushvalue(L, NAME); lua_next(L, WHOLE) != 0; lua_settop(L, KEY)) {
        lua_copy(L, KEY, -1);
        if (lua_rawget(L, ITEM) != LUA_TNIL)
            return 2;
        if (!push_hidden_names(L, ITEM))
            continue;
        lua_pushvalue(L, KEY);
        lua_rawget(L, -2);
        if (!lua_toboolean(L, -1))
            continue;
        lua_settop(L, KEY);
        pl_null_push(L);
        return 2;
    }
    lua_pushnil(L);
    return 1;
}

static int next_attribute(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TTABLE);
    lua_settop(L, 2);
    return next_in_copy(L, lua_upvalueindex(1));
}

int pl_stored_next(lua_State *L)
{
    lua_settop(L, 2);
    if ((lua_isnil(L, 2) || !push_remembered(L, &walks_key, 1)) && pl_stored_push_with_nulls(L, 1))
        remember(L, &walks_key, 1);
    return next_in_copy(L, -1);
}

int pl_stored_pairs(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TTABLE);
    if (!pl_stored_push_with_nulls(L, 1))
        lua_pushvalue(L, 1);
    lua_pushcclosure(L, next_attribute, 1);
    lua_pushvalue(L, 1);
    lua_pushnil(L);
    return 3;
}

static int assign(lua_State *L);

/* Pops the table of hidden names. */
static void set_hidden_names(lua_State *L, int item)
{
    lua_createtable(L, 0, 4);
    lua_insert(L, -2);
    lua_rawsetp(L, -2, &nulls_key);
    lua_pushcfunction(L, read_absent);
    lua_setfield(L, -2, "__index");
    lua_pushcfunction(L, assign);
    lua_setfield(L, -2, "__newindex");
    lua_pushcfunction(L, pl_stored_pairs);
    lua_setfield(L, -2, "__pairs");
    lua_setmetatable(L, item);
}

/* perilune.copy() shares the metatable, so the item gets a new one. */
static int assign(lua_State *L)
{
    enum { ITEM = 1, NAME, VALUE, NAMES };

    luaL_checktype(L, ITEM, LUA_TTABLE);
    lua_settop(L, VALUE);
    if (push_hidden_names(L, ITEM)) {
        lua_pushvalue(L, NAME);
        if (lua_rawget(L, NAMES) != LUA_TNIL) {
            pl_contents_push_own(L, NAMES);
            lua_pushvalue(L, NAME);
            lua_pushnil(L);
            lua_rawset(L, -3);
            remember(L, &owners_key, ITEM);
            set_hidden_names(L, ITEM);
        }
    }
    lua_settop(L, VALUE);
    lua_rawset(L, ITEM);
    return 0;
}

/* Move the nulls from the copy on top of the stack to a table of names, and push that. Pushes nothing if there are none. */
static bool take_nulls(lua_State *L, struct pl_declared_types types, struct pl_bytes rest, bool hides_all)
{
    int copy = lua_gettop(L);
    struct pl_value value;
    struct pl_bytes name;

    while (pl_attribute_take(&rest, &name, &value)) {
        if (value.type != PL_TYPE_NULL || !(hides_all || pl_declared_types_is_optional(types, name)))
            continue;
        luaL_checkstack(L, STACK_SLOTS, NULL);
        if (lua_gettop(L) == copy)
            lua_newtable(L);
        lua_pushlstring(L, name.data, name.len);
        lua_pushvalue(L, -1);
        lua_pushnil(L);
        lua_rawset(L, copy);
        lua_pushboolean(L, !pl_declared_types_is_optional(types, name));
        lua_rawset(L, copy + 1);
    }
    return lua_gettop(L) > copy;
}

static bool is_in_partial_project(lua_State *L)
{
    const struct pl_rules *rules = pl_rules_of_run(L);

    return rules != NULL && rules->index != NULL;
}

void pl_stored_hide_nulls(lua_State *L, const struct pl_table *table, struct pl_item item, bool hides_all)
{
    if (table == NULL || !take_nulls(L, table->attributes, item.bytes, hides_all))
        return;
    remember(L, &owners_key, lua_gettop(L) - 1);
    set_hidden_names(L, lua_gettop(L) - 1);
}

void pl_stored_adapt(lua_State *L, const struct pl_table *table, struct pl_item item,
                     struct pl_sandbox *sandbox)
{
    if (table == NULL)
        return;
    if (is_in_partial_project(L)) {
        luaL_checkstack(L, STACK_SLOTS, NULL);
        lua_newtable(L);
        set_hidden_names(L, lua_gettop(L) - 1);
    }
    if (pl_stored_may_have_null(item))
        pl_stored_hide_nulls(L, table, item, pl_stored_hides_all_nulls(sandbox));
}

bool pl_stored_is_adapted(lua_State *L, int index)
{
    if (!push_hidden_names(L, index))
        return false;
    lua_pop(L, 1);
    return true;
}

void pl_stored_pass_on(lua_State *L, int original, int copy)
{
    if (!push_hidden_names(L, original))
        return;
    remember(L, &owners_key, copy);
    lua_pop(L, 1);
}

bool pl_stored_reset_metatable(lua_State *L, int index)
{
    if (!push_hidden_names(L, index))
        return false;
    set_hidden_names(L, index);
    return true;
}

bool pl_stored_push_with_nulls(lua_State *L, int index)
{
    int names = lua_gettop(L) + 1, copy = names + 1;

    index = lua_absindex(L, index);
    if (!push_hidden_names(L, index))
        return false;
    luaL_checkstack(L, STACK_SLOTS, NULL);
    lua_newtable(L);
    for (lua_pushnil(L); lua_next(L, names) != 0; lua_rawset(L, copy)) {
        lua_copy(L, -2, -1);
        pl_null_push(L);
    }
    for (lua_pushnil(L); lua_next(L, index) != 0; lua_rawset(L, copy)) {
        lua_pushvalue(L, -2);
        lua_insert(L, -2);
    }
    lua_remove(L, names);
    return true;
}
