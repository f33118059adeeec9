/* SPDX-License-Identifier: MIT */
#include "engine/script/values/bind_stored.h"

#include "engine/script/diagnostics/rules.h"
#include "engine/script/values/bind_contents.h"
#include "engine/script/values/bind_value.h"

#include <lauxlib.h>

enum { STACK_SLOTS = 8 };

static const char
    nulls_key; /* in the metatable of an adapted item: a table whose keys are the hidden names */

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

/* Pushes nothing if it returns false. */
static bool push_hidden_names(lua_State *L, int index)
{
    if (!lua_getmetatable(L, index))
        return false;
    if (lua_rawgetp(L, -1, &nulls_key) == LUA_TNIL) {
        lua_pop(L, 2);
        return false;
    }
    lua_remove(L, -2);
    return true;
}

static int assign(lua_State *L);

/* Pops the table of hidden names. */
static void set_hidden_names(lua_State *L, int item)
{
    lua_createtable(L, 0, 3);
    lua_insert(L, -2);
    lua_rawsetp(L, -2, &nulls_key);
    lua_pushcfunction(L, read_absent);
    lua_setfield(L, -2, "__index");
    lua_pushcfunction(L, assign);
    lua_setfield(L, -2, "__newindex");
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
            set_hidden_names(L, ITEM);
        }
    }
    lua_settop(L, VALUE);
    lua_rawset(L, ITEM);
    return 0;
}

/* Move the nulls from the copy on top of the stack to a table of names, and push that. Pushes nothing if there are none. */
static bool take_nulls(lua_State *L, struct pl_declared_types types, struct pl_bytes rest)
{
    int copy = lua_gettop(L);
    struct pl_value value;
    struct pl_bytes name;

    while (pl_attribute_take(&rest, &name, &value)) {
        if (value.type != PL_TYPE_NULL || !pl_declared_types_is_optional(types, name))
            continue;
        luaL_checkstack(L, STACK_SLOTS, NULL);
        if (lua_gettop(L) == copy)
            lua_newtable(L);
        lua_pushlstring(L, name.data, name.len);
        lua_pushvalue(L, -1);
        lua_pushnil(L);
        lua_rawset(L, copy);
        lua_pushboolean(L, true);
        lua_rawset(L, copy + 1);
    }
    return lua_gettop(L) > copy;
}

static bool is_in_partial_project(lua_State *L)
{
    const struct pl_rules *rules = pl_rules_of_run(L);

    return rules != NULL && rules->index != NULL;
}

void pl_stored_hide_nulls(lua_State *L, const struct pl_table *table, struct pl_item item)
{
    if (pl_stored_may_hide(table) && take_nulls(L, table->attributes, item.bytes))
        set_hidden_names(L, lua_gettop(L) - 1);
}

void pl_stored_adapt(lua_State *L, const struct pl_table *table, struct pl_item item)
{
    if (table == NULL)
        return;
    if (is_in_partial_project(L)) {
        luaL_checkstack(L, STACK_SLOTS, NULL);
        lua_newtable(L);
        set_hidden_names(L, lua_gettop(L) - 1);
    }
    pl_stored_hide_nulls(L, table, item);
}

bool pl_stored_is_adapted(lua_State *L, int index)
{
    if (!push_hidden_names(L, index))
        return false;
    lua_pop(L, 1);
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
