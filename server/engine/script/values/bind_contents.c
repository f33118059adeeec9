/* SPDX-License-Identifier: MIT */
#include "engine/script/values/bind_contents.h"

#include "base/text.h"
#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/diagnostics/rules.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_copy.h"
#include "engine/script/values/bind_record.h"
#include "engine/script/values/bind_stored.h"

#include <lauxlib.h>

enum { STACK_SLOTS = 12, EXAMINED_FIELDS_MAX = 32, ENTRY_CHARGE_BYTES = 64 };
enum { ANCESTORS_MAX = 16, INHERITED_FIELDS_MAX = 1024, LONG_NAME_BYTES = 8 };

/* LUA_TNIL if there is no such field. Leaves the stack as it is. */
static int type_of_metafield(lua_State *L, int index, const char *name)
{
    int type = luaL_getmetafield(L, index, name);

    if (type != LUA_TNIL)
        lua_pop(L, 1);
    return type;
}

/* ---- inherited fields ------------------------------------------------------------------------------- */

static int get_field(lua_State *L)
{
    lua_gettable(L, 1);
    return 1;
}

/* Pushes the field's value. False: __index has raised, and its error is pushed instead. */
static bool push_field(lua_State *L, int table, const char *name)
{
    int status;

    lua_pushcfunction(L, get_field);
    lua_pushvalue(L, table);
    lua_pushstring(L, name);
    status = lua_pcall(L, 2, 1, 0);
    if (status == LUA_ERRMEM)
        pl_sandbox_fail_memory(L);
    pl_sandbox_check(L);
    return status == LUA_OK;
}

int pl_contents_try_field(lua_State *L, int index, const char *name)
{
    if (!push_field(L, lua_absindex(L, index), name)) {
        lua_pop(L, 1);
        lua_pushnil(L);
    }
    return lua_type(L, -1);
}

void pl_contents_push_own(lua_State *L, int index)
{
    index = lua_absindex(L, index);
    lua_newtable(L);
    for (lua_pushnil(L); lua_next(L, index) != 0; lua_rawset(L, -4)) {
        pl_sandbox_charge(L, ENTRY_CHARGE_BYTES);
        lua_pushvalue(L, -2);
        lua_insert(L, -2);
    }
}

/* A failure to compute a condition must not make a write unconditional, so only a strict table's error means "absent". */
static int push_inherited(lua_State *L, int table, const char *name)
{
    if (push_field(L, table, name))
        return lua_type(L, -1);
    if (!push_field(L, table, "no such field"))
        return LUA_TNIL;
    lua_pop(L, 1);
    return lua_error(L);
}

bool pl_contents_inherit(lua_State *L, int index, const char *const *names)
{
    int copy = lua_gettop(L) + 1;
    bool has_inherited = false, has_method = false;

    index = lua_absindex(L, index);
    luaL_checkstack(L, STACK_SLOTS, NULL);
    pl_copy_if_view(L, index);
    if (!lua_istable(L, index) || type_of_metafield(L, index, "__index") == LUA_TNIL ||
        pl_record_is_guarded(L, index))
        return false;
    pl_contents_push_own(L, index);
    for (; *names != NULL; names++, lua_settop(L, copy)) {
        int type = lua_getfield(L, copy, *names) == LUA_TNIL ? push_inherited(L, index, *names) : LUA_TNIL;

        if (type == LUA_TFUNCTION) {
            has_method = true;
        } else if (type != LUA_TNIL) {
            lua_setfield(L, copy, *names);
            has_inherited = true;
        }
    }
    if (has_inherited || has_method)
        lua_copy(L, copy, index);
    lua_pop(L, 1);
    return has_inherited;
}

/* ---- inherited fields with any names ---------------------------------------------------------------- */

/* A key and its value are on top of the stack. A class has methods, and fields of its library such as __index and _name. */
static bool is_data(lua_State *L)
{
    return lua_isuserdata(L, -1) ||
           (!lua_isfunction(L, -1) && (lua_type(L, -2) != LUA_TSTRING || lua_tostring(L, -2)[0] != '_'));
}

static bool has_key(lua_State *L, int table, int key)
{
    bool has;

    lua_pushvalue(L, key);
    has = lua_rawget(L, table) != LUA_TNIL;
    lua_pop(L, 1);
    return has;
}

bool pl_contents_push_inherited(lua_State *L, int index)
{
    int found = lua_gettop(L) + 1, ancestor = found + 1, key = found + 2, examined = 0;
    bool has_found = false;

    index = lua_absindex(L, index);
    luaL_checkstack(L, STACK_SLOTS, NULL);
    if (!lua_istable(L, index) || type_of_metafield(L, index, "__index") != LUA_TTABLE)
        return false;
    lua_newtable(L);
    lua_pushvalue(L, index);
    for (int i = 0; i < ANCESTORS_MAX && luaL_getmetafield(L, ancestor, "__index") == LUA_TTABLE; i++) {
        lua_replace(L, ancestor);
        for (lua_pushnil(L); examined++ < INHERITED_FIELDS_MAX && lua_next(L, ancestor) != 0;
             lua_settop(L, key)) {
            pl_sandbox_charge(L, ENTRY_CHARGE_BYTES);
            if (is_data(L) && !has_key(L, index, key) && !has_key(L, found, key)) {
                lua_pushvalue(L, key);
                lua_insert(L, -2);
                lua_rawset(L, found);
                has_found = true;
            }
        }
        lua_settop(L, ancestor);
    }
    lua_settop(L, has_found ? found : found - 1);
    return has_found;
}

void pl_contents_warn_inherited(lua_State *L, int index, const char *what)
{
    int top = lua_gettop(L);
    const char *first = NULL; /* in alphabetical order, so that a line always gets the same warning */

    if (!pl_contents_push_inherited(L, index))
        return;
    for (lua_pushnil(L); lua_next(L, top + 1) != 0; lua_pop(L, 1))
        if (lua_type(L, -2) == LUA_TSTRING && (first == NULL || strcmp(lua_tostring(L, -2), first) < 0))
            first = lua_tostring(L, -2);
    if (!pl_rules_is_in_rock(L))
        pl_diagnostics_warn_caller(
            L, lua_pushfstring(L, "%s: inherited fields are ignored, so assign %s in the table itself", what,
                               first != NULL ? first : "the elements"));
    lua_settop(L, top);
}

/* NULL if `name` is one of `names`, or unlike all of them. */
static const char *find_similar(const char *name, const char *const *names)
{
    const char *similar = NULL;

    for (; *names != NULL; names++) {
        uint32_t distance = pl_text_distance(pl_str(name), pl_str(*names));

        if (distance == 0)
            return NULL;
        if (distance <= (strlen(*names) >= LONG_NAME_BYTES ? 2 : 1))
            similar = *names;
    }
    return similar;
}

void pl_contents_refuse_misspelled(lua_State *L, int index, const char *const *names)
{
    int top = lua_gettop(L), key = top + 2;

    if (!pl_contents_push_inherited(L, index))
        return;
    for (lua_pushnil(L); lua_next(L, top + 1) != 0; lua_settop(L, key)) {
        const char *similar =
            lua_type(L, key) == LUA_TSTRING ? find_similar(lua_tostring(L, key), names) : NULL;

        if (similar != NULL && !pl_rules_is_in_rock(L))
            pl_rules_raise(L, "the inherited field '", lua_tostring(L, key),
                           lua_pushfstring(L, "' is unknown: did you mean '%s'?", similar));
    }
    lua_settop(L, top);
}

/* ---- hidden contents -------------------------------------------------------------------------------- */

static bool is_empty(lua_State *L, int table)
{
    lua_pushnil(L);
    if (lua_next(L, table) == 0)
        return true;
    lua_pop(L, 2);
    return false;
}

static bool has_data(lua_State *L, int table)
{
    lua_pushnil(L);
    for (int i = 0; i < EXAMINED_FIELDS_MAX && lua_next(L, table) != 0; i++, lua_pop(L, 1))
        if (is_data(L))
            return true;
    return false;
}

/* The table is empty, and its __index is on top of the stack. */
static bool seems_to_have_contents(lua_State *L, int table)
{
    if (lua_istable(L, -1))
        return has_data(L, lua_gettop(L));
    return !lua_isnil(L, -1) && !pl_record_is_guarded(L, table) &&
           (type_of_metafield(L, table, "__pairs") != LUA_TNIL ||
            type_of_metafield(L, table, "__len") != LUA_TNIL);
}

bool pl_contents_are_hidden(lua_State *L, int index)
{
    int top = lua_gettop(L);
    bool are_hidden = false;

    if (!lua_istable(L, index) || !lua_getmetatable(L, index))
        return false;
    lua_pop(L, 1);
    index = lua_absindex(L, index);
    luaL_checkstack(L, STACK_SLOTS, NULL);
    if (is_empty(L, index) && !pl_stored_is_adapted(L, index)) {
        if (luaL_getmetafield(L, index, "__index") == LUA_TNIL)
            lua_pushnil(L);
        are_hidden = type_of_metafield(L, index, "__pairs") != LUA_TNIL &&
                     type_of_metafield(L, index, "__newindex") != LUA_TNIL &&
                     !(lua_istable(L, -1) && is_empty(L, top + 1));
        if (!are_hidden && seems_to_have_contents(L, index) && !pl_rules_is_in_rock(L))
            pl_diagnostics_warn_caller(L,
                                       "a table without fields of its own counts as empty, whatever its "
                                       "metatable shows: use perilune.list { table.unpack(t) } for a list, "
                                       "or copy the contents into a plain table");
    }
    lua_settop(L, top);
    return are_hidden;
}

void pl_contents_check(lua_State *L, int index, const char *what)
{
    if (!lua_getmetatable(L, index))
        return;
    lua_pop(L, 1);
    pl_copy_if_view(L, index);
    index = lua_absindex(L, index);
    if (lua_istable(L, index) && pl_stored_push_with_nulls(L, index))
        lua_replace(L, index);
    if (pl_contents_are_hidden(L, index))
        luaL_error(L, "%s: " PL_CONTENTS_HIDDEN, what);
    pl_contents_warn_inherited(L, index, what);
}
