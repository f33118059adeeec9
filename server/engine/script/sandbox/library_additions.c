/* SPDX-License-Identifier: MIT */
#include "engine/script/sandbox/library_additions.h"

#include "engine/script/sandbox/sandbox.h"

#include <lauxlib.h>

enum { ENTRY_CHARGE_BYTES = 256 };

/* Stack indexes. The value is above the name. */
struct addition {
    int library, name, full_name, file;
};

static int push_entry(lua_State *L, int table, int key)
{
    lua_pushvalue(L, key);
    lua_rawget(L, table);
    return lua_gettop(L);
}

static void set_entry(lua_State *L, int table, int key, int value)
{
    lua_pushvalue(L, key);
    lua_pushvalue(L, value);
    lua_rawset(L, table);
}

static int push_full_name(lua_State *L, int library, int name)
{
    lua_pushvalue(L, library);
    lua_pushliteral(L, ".");
    lua_pushvalue(L, name);
    lua_concat(L, 3);
    return lua_gettop(L);
}

/* C functions in between are skipped, as in pcall(rawset, string, name, value). */
static int push_running_file(lua_State *L)
{
    const char *name = NULL;
    lua_Debug frame;

    for (int level = 1; name == NULL && lua_getstack(L, level, &frame); level++)
        if (lua_getinfo(L, "S", &frame) != 0 && frame.source[0] == '@')
            name = frame.source + 1;
    lua_pushstring(L, name != NULL ? name : "?");
    return lua_gettop(L);
}

bool pl_library_additions_push_values(lua_State *L, int additions, int library)
{
    return lua_istable(L, push_entry(L, additions, library));
}

/* This and store() leave values on the stack. */
static void refuse_conflict(lua_State *L, int additions, const struct addition *new)
{
    int owner = push_entry(L, additions, new->full_name), values = push_entry(L, additions, new->library);

    if (!lua_isnil(L, owner) && !lua_rawequal(L, owner, new->file) &&
        !lua_rawequal(L, push_entry(L, values, new->name), new->name + 1))
        luaL_error(L, "%s gets different values from %s and %s: define it in one file, and require that",
                   lua_tostring(L, new->full_name), lua_tostring(L, owner), lua_tostring(L, new->file));
}

static void store(lua_State *L, int additions, const struct addition *new)
{
    int value = new->name + 1;

    if (!pl_library_additions_push_values(L, additions, new->library)) {
        lua_newtable(L);
        set_entry(L, additions, new->library, lua_gettop(L));
    }
    set_entry(L, lua_gettop(L), new->name, value);
    if (lua_isnil(L, value))
        set_entry(L, additions, new->full_name, value);
    else if (lua_isnil(L, push_entry(L, additions, new->full_name)))
        set_entry(L, additions, new->full_name, new->file);
}

void pl_library_additions_set(lua_State *L, int additions, int library, int name)
{
    struct addition new = { .library = library, .name = name };
    int top = lua_gettop(L);

    luaL_checkstack(L, LUA_MINSTACK, NULL);
    new.full_name = push_full_name(L, library, name);
    new.file = push_running_file(L);
    refuse_conflict(L, additions, &new);
    store(L, additions, &new);
    lua_settop(L, top);
}

/* Returns the number of additions in `from`. */
static size_t visit_all(lua_State *L, int from, int to,
                        void (*visit)(lua_State *L, int to, const struct addition *new))
{
    int library = lua_gettop(L) + 1, values = library + 1;
    struct addition new = { .library = library, .name = values + 1 };
    size_t count = 0;

    for (lua_pushnil(L); lua_next(L, from) != 0; lua_settop(L, library)) {
        pl_sandbox_charge(L, ENTRY_CHARGE_BYTES);
        if (!lua_istable(L, values))
            continue;
        for (lua_pushnil(L); lua_next(L, values) != 0; lua_settop(L, new.name), count++) {
            pl_sandbox_charge(L, ENTRY_CHARGE_BYTES);
            new.full_name = push_full_name(L, library, new.name);
            new.file = push_entry(L, from, new.full_name);
            visit(L, to, &new);
        }
    }
    return count;
}

bool pl_library_additions_merge(lua_State *L, int from, int to)
{
    luaL_checkstack(L, LUA_MINSTACK, NULL);
    visit_all(L, from, to, refuse_conflict);
    return visit_all(L, from, to, store) > 0;
}
