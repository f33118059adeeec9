/* SPDX-License-Identifier: MIT */
#include "engine/script/diagnostics/spelling.h"

#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/diagnostics/rules.h"
#include "engine/script/sandbox/sandbox.h"
#include "model/declared_types.h"
#include "model/item.h"
#include "model/signature.h"

#include <lauxlib.h>
#include <stdio.h>

enum { NAME_BYTES_MAX = 48, FIELDS_MAX = 200, COUNTERS = 509, CHECKS_IN_256 = 8 };

static const char arguments_key, item_key, counters_key; /* in the registry */

/* ---- comparing names -------------------------------------------------------------------------------- */

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* Write the name in lower case, without underscores and hyphens. Returns the length, or 0 if it has any other sign. */
static size_t fold(struct pl_bytes name, char out[NAME_BYTES_MAX])
{
    size_t len = 0;

    for (size_t i = 0; name.len <= NAME_BYTES_MAX && i < name.len; i++) {
        char c = name.data[i], lower = (char)(c | 0x20);

        if ((lower >= 'a' && lower <= 'z') || is_digit(c))
            out[len++] = lower;
        else if (c != '_' && c != '-')
            return 0;
    }
    return len;
}

/* One letter is added, replaced, or swapped with the next. Short or numbered names differ that little on purpose. */
static bool is_one_slip_apart(struct pl_bytes longer, struct pl_bytes shorter)
{
    const char *a = longer.data, *b = shorter.data;
    size_t at = 0, end = longer.len, added = longer.len - shorter.len;

    while (at < shorter.len && a[at] == b[at])
        at++;
    while (end > at + added && a[end - 1] == b[end - 1 - added])
        end--;
    if (at == end)
        return true;
    if (longer.len < 4 || is_digit(a[at]))
        return false;
    if (end - at == 1)
        return added == 1 || (longer.len > 4 && at > 0);
    return added == 0 && end - at == 2 && a[at] == b[at + 1] && a[at + 1] == b[at];
}

bool pl_spelling_is_alike(struct pl_bytes first, struct pl_bytes second)
{
    char a[NAME_BYTES_MAX], b[NAME_BYTES_MAX];
    struct pl_bytes x = pl_bytes(a, fold(first, a)), y = pl_bytes(b, fold(second, b));

    return x.len > 0 && y.len > 0 && x.len <= y.len + 1 && y.len <= x.len + 1 &&
           (x.len > y.len ? is_one_slip_apart(x, y) : is_one_slip_apart(y, x));
}

/* The absent name is at index 2. True if they are alike. */
static bool warn_if_alike(lua_State *L, struct pl_bytes present)
{
    struct pl_bytes absent = pl_bytes(lua_tostring(L, 2), lua_rawlen(L, 2));
    char rest[NAME_BYTES_MAX + 64];

    if (!pl_spelling_is_alike(absent, present))
        return false;
    if (pl_rules_is_in_rock(L))
        return true;
    snprintf(rest, sizeof rest, " is nil, but there is a field %.*s: check the spelling", (int)present.len,
             present.data);
    pl_diagnostics_warn(L, "the field ", absent.data, rest);
    return true;
}

/* Hooks test for optional attributes in every write. So only the first reads of a name are checked, and then a few in a hundred. */
static bool is_due(lua_State *L)
{
    uint8_t *counters;

    if (lua_rawgetp(L, LUA_REGISTRYINDEX, &counters_key) == LUA_TNIL) {
        memset(lua_newuserdatauv(L, COUNTERS, 0), 0, COUNTERS);
        lua_copy(L, -1, -2);
        lua_rawsetp(L, LUA_REGISTRYINDEX, &counters_key);
    }
    counters = lua_touserdata(L, -1);
    lua_pop(L, 1);
    return counters[(uintptr_t)lua_topointer(L, 2) % COUNTERS]++ < CHECKS_IN_256;
}

/* ---- views and tables ------------------------------------------------------------------------------- */

void pl_spelling_check_view(lua_State *L, struct pl_bytes entries)
{
    struct pl_value value;
    struct pl_bytes name;

    if (!is_due(L))
        return;
    for (int i = 0; i < FIELDS_MAX && pl_attribute_take(&entries, &name, &value); i++)
        if (warn_if_alike(L, name))
            return;
}

static int find_alike(lua_State *L)
{
    if (lua_type(L, 2) != LUA_TSTRING || !lua_istable(L, 1))
        return 0;
    lua_pushnil(L);
    for (int i = 0; i < FIELDS_MAX && lua_next(L, 1) != 0; i++, lua_pop(L, 1))
        if (lua_type(L, -2) == LUA_TSTRING &&
            warn_if_alike(L, pl_bytes(lua_tostring(L, -2), lua_rawlen(L, -2))))
            break;
    return 0;
}

static int read_absent_argument(lua_State *L)
{
    const struct pl_rules *rules = pl_rules_of_run(L);

    if (rules == NULL || rules->args == NULL || lua_topointer(L, 1) != rules->args_table)
        return find_alike(L);
    if (lua_type(L, 2) == LUA_TSTRING &&
        pl_declared_types_find(*rules->args, pl_bytes(lua_tostring(L, 2), lua_rawlen(L, 2))) == NULL &&
        pl_rules_is_read_by_lua(L))
        pl_rules_raise(L, "the argument ", lua_tostring(L, 2),
                       " is not declared: check the spelling, or add it to args");
    return 0;
}

/* Its upvalues are the arguments and the map's type. A script can keep the map for longer than the type lives. */
static int read_absent_nested_argument(lua_State *L)
{
    const struct pl_value_type *type = lua_touserdata(L, lua_upvalueindex(2));
    const struct pl_rules *rules = pl_rules_of_run(L);

    if (rules != NULL && lua_topointer(L, lua_upvalueindex(1)) == rules->args_table &&
        lua_type(L, 2) == LUA_TSTRING &&
        pl_value_type_field(type, pl_bytes(lua_tostring(L, 2), lua_rawlen(L, 2))) == NULL &&
        pl_rules_is_read_by_lua(L))
        pl_rules_raise(L, "the field ", lua_tostring(L, 2),
                       " of an argument is not declared: check the spelling, or add it to fields");
    return 0;
}

static int read_absent_attribute(lua_State *L)
{
    return is_due(L) ? find_alike(L) : 0;
}

/* A script may replace the metatable. In a sandbox, getmetatable() does not show it. */
static void watch(lua_State *L, const char *key, lua_CFunction read_absent)
{
    if (lua_rawgetp(L, LUA_REGISTRYINDEX, key) == LUA_TNIL) {
        lua_pop(L, 1);
        lua_createtable(L, 0, 1);
        lua_pushcfunction(L, read_absent);
        lua_setfield(L, -2, "__index");
        lua_pushvalue(L, -1);
        lua_rawsetp(L, LUA_REGISTRYINDEX, key);
    }
    lua_setmetatable(L, -2);
}

void pl_spelling_watch_arguments(lua_State *L)
{
    watch(L, &arguments_key, read_absent_argument);
}

/* `args` is the stack index of the arguments. The table above them has the metatables that this run has made, by type. */
static void watch_nested_map(lua_State *L, int args, const struct pl_value_type *type)
{
    if (lua_rawgetp(L, args + 1, type) == LUA_TNIL) {
        lua_pop(L, 1);
        lua_createtable(L, 0, 1);
        lua_pushvalue(L, args);
        lua_pushlightuserdata(L, (void *)type);
        lua_pushcclosure(L, read_absent_nested_argument, 2);
        lua_setfield(L, -2, "__index");
        lua_pushvalue(L, -1);
        lua_rawsetp(L, args + 1, type);
    }
    lua_setmetatable(L, -2);
}

/* Watch the maps inside the table on top of the stack. */
static void watch_members(lua_State *L, int args, const struct pl_value_type *type)
{
    luaL_checkstack(L, LUA_MINSTACK, NULL);
    for (lua_pushnil(L); lua_next(L, -2) != 0; lua_pop(L, 1)) {
        const struct pl_value_type *inner = NULL;

        if (lua_type(L, -2) == LUA_TSTRING)
            inner = pl_value_type_field(type, pl_bytes(lua_tostring(L, -2), lua_rawlen(L, -2)));
        if (inner == NULL)
            inner = type->of;
        if (inner == NULL || !lua_istable(L, -1) || (inner->of == NULL && inner->fields == NULL))
            continue;
        watch_members(L, args, inner);
        if (inner->of == NULL)
            watch_nested_map(L, args, inner);
    }
}

void pl_spelling_watch_nested_arguments(lua_State *L, const struct pl_value_type *type)
{
    int args = lua_gettop(L);

    lua_newtable(L);
    lua_pushvalue(L, args);
    watch_members(L, args, type);
    lua_settop(L, args);
}

void pl_spelling_watch_item(lua_State *L)
{
    if (pl_sandbox_of(L) != NULL)
        watch(L, &item_key, read_absent_attribute);
}

bool pl_spelling_is_watched(lua_State *L, int index)
{
    lua_CFunction reader;

    if (luaL_getmetafield(L, index, "__index") == LUA_TNIL)
        return false;
    reader = lua_tocfunction(L, -1);
    lua_pop(L, 1);
    return reader == read_absent_argument || reader == read_absent_nested_argument ||
           reader == read_absent_attribute;
}
