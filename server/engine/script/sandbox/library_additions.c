/* SPDX-License-Identifier: MIT */
#include "engine/script/sandbox/library_additions.h"

#include "engine/script/modules/require.h"
#include "engine/script/sandbox/sandbox.h"

#include <lauxlib.h>

enum { ENTRY_CHARGE_BYTES = 256, SCAN_CHARGE_BYTES = 16 /* for each byte of a file */ };

static const char
    ranks_key; /* in the registry: the files' names in the order of their first additions, and each name's place */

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

/* The functions from here on leave values on the stack. */

/* The stack index of the name of another file that has given the field another value, or 0. */
static int push_rival(lua_State *L, int additions, const struct addition *new)
{
    int owner = push_entry(L, additions, new->full_name), values = push_entry(L, additions, new->library);

    if (lua_isnil(L, owner) || lua_rawequal(L, owner, new->file))
        return 0;
    return lua_rawequal(L, push_entry(L, values, new->name), new->name + 1) ? 0 : owner;
}

static void refuse_conflict(lua_State *L, int rival, const struct addition *new)
{
    luaL_error(L, "%s gets different values from %s and %s: define it in one file, and require that",
               lua_tostring(L, new->full_name), lua_tostring(L, rival), lua_tostring(L, new->file));
}

/* A file that has no rank yet gets the next one. */
static lua_Integer rank_of(lua_State *L, int file)
{
    int ranks = lua_gettop(L) + 1;

    if (lua_rawgetp(L, LUA_REGISTRYINDEX, &ranks_key) == LUA_TNIL) {
        lua_newtable(L);
        lua_copy(L, -1, ranks);
        lua_rawsetp(L, LUA_REGISTRYINDEX, &ranks_key);
    }
    if (lua_isnil(L, push_entry(L, ranks, file))) {
        lua_pushinteger(L, (lua_Integer)lua_rawlen(L, ranks) + 1);
        set_entry(L, ranks, lua_gettop(L), file);
        set_entry(L, ranks, file, lua_gettop(L));
    }
    return lua_tointeger(L, -1);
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
    int top = lua_gettop(L), rival;

    luaL_checkstack(L, LUA_MINSTACK, NULL);
    new.full_name = push_full_name(L, library, name);
    new.file = push_running_file(L);
    rival = push_rival(L, additions, &new);
    if (rival != 0)
        refuse_conflict(L, rival, &new);
    rank_of(L, new.file);
    store(L, additions, &new);
    lua_settop(L, top);
}

/* ---- merging ---------------------------------------------------------------------------------------- */

static bool has_fallback(lua_State *L, int file_name, const struct addition *new)
{
    const struct pl_lua_files *files = pl_require_files(L);

    for (const struct pl_lua_file *file = files->all; file < files->all + files->count; file++) {
        if (strcmp(file->name, lua_tostring(L, file_name)) != 0)
            continue;
        pl_sandbox_charge(L, file->text.len * SCAN_CHARGE_BYTES);
        return pl_imports_test_for_field(file->text, pl_str(lua_tostring(L, new->library)),
                                         pl_str(lua_tostring(L, new->name)));
    }
    return false;
}

static void check_merge(lua_State *L, int to, const struct addition *new)
{
    int rival = push_rival(L, to, new);

    if (rival != 0 && !has_fallback(L, rank_of(L, rival) < rank_of(L, new->file) ? new->file : rival, new))
        refuse_conflict(L, rival, new);
}

static void merge(lua_State *L, int to, const struct addition *new)
{
    int rival = push_rival(L, to, new);

    if (rival != 0) {
        if (rank_of(L, rival) < rank_of(L, new->file))
            return;
        set_entry(L, to, new->full_name, new->file);
    }
    store(L, to, new);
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
    luaL_checkstack(L, 2 * LUA_MINSTACK, NULL);
    visit_all(L, from, to, check_merge);
    return visit_all(L, from, to, merge) > 0;
}
