/* SPDX-License-Identifier: MIT */
#include "engine/script/modules/foreign_additions.h"

#include "engine/script/modules/require.h"
#include "engine/script/modules/source.h"
#include "engine/script/script_modules.h"
#include "model/table_properties.h"

#include <lauxlib.h>
#include <xxhash.h>

/* In the registry: for each added name, the set of the numbers of its origins. A file's number is its place in `files`. */
static const char origins_key;

void pl_foreign_additions_note(lua_State *L, int name)
{
    const struct pl_lua_files *files = pl_require_files(L);
    const struct pl_lua_file *origin = files != NULL ? pl_require_running_file(L) : NULL;

    if (origin == NULL)
        return;
    if (lua_rawgetp(L, LUA_REGISTRYINDEX, &origins_key) == LUA_TNIL) {
        lua_newtable(L);
        lua_copy(L, -1, -2);
        lua_rawsetp(L, LUA_REGISTRYINDEX, &origins_key);
    }
    luaL_getsubtable(L, -1, lua_tostring(L, name));
    lua_pushboolean(L, true);
    lua_rawseti(L, -2, origin - files->all);
    lua_pop(L, 2);
}

/* Each set has a bool for each file. Lua owns all of this memory, so an error leaks nothing. */
struct walk {
    lua_State *L;
    const struct pl_script *script;
    struct pl_lua_files *files;
    int origins; /* a stack index */
    uint32_t module_count;
    bool *required; /* a set for each module: itself and the files that it may require */

    /* Sets for the module whose hash is being made. */
    const bool *own;
    bool *shared;   /* of all modules that may share a file with it, directly or not */
    bool *followed; /* its own files, and those that it follows */
    bool *scanned;
};

static bool *push_sets(const struct walk *w, size_t count)
{
    size_t size = count * w->files->count * sizeof(bool);

    return memset(lua_newuserdatauv(w->L, size, 0), 0, size);
}

static bool *required_by(const struct walk *w, uint32_t module)
{
    return w->required + (size_t)module * w->files->count;
}

static void find_required(struct walk *w)
{
    struct pl_script_module module;

    while (pl_script_module(w->script, w->module_count, &module))
        w->module_count++;
    w->required = push_sets(w, w->module_count);
    for (uint32_t i = 0; pl_script_module(w->script, i, &module); i++)
        if (pl_lua_files_mark_required(w->files, module.file, required_by(w, i)) != 0)
            luaL_error(w->L, "%s", pl_error_sentence(PL_ENOMEM));
    w->shared = push_sets(w, 1);
    w->followed = push_sets(w, 1);
    w->scanned = push_sets(w, 1);
}

static bool overlap(const struct walk *w, const bool *a, const bool *b)
{
    for (uint32_t i = 0; i < w->files->count; i++)
        if (a[i] && b[i])
            return true;
    return false;
}

/* Returns true if `to` has grown. */
static bool unite(const struct walk *w, bool *to, const bool *from)
{
    bool has_grown = false;

    for (uint32_t i = 0; i < w->files->count; i++) {
        has_grown |= from[i] && !to[i];
        to[i] |= from[i];
    }
    return has_grown;
}

/* The components of the state would not do, because a function may require a file later. */
static void find_shared(const struct walk *w)
{
    for (bool has_grown = unite(w, w->shared, w->own); has_grown;) {
        has_grown = false;
        for (uint32_t i = 0; i < w->module_count; i++)
            has_grown |= overlap(w, w->shared, required_by(w, i)) && unite(w, w->shared, required_by(w, i));
    }
}

static void follow_origins(const struct walk *w, struct pl_bytes name)
{
    lua_State *L = w->L;

    lua_pushlstring(L, name.data, name.len);
    if (lua_rawget(L, w->origins) == LUA_TTABLE)
        for (lua_pushnil(L); lua_next(L, -2) != 0; lua_pop(L, 1)) {
            lua_Integer origin = lua_tointeger(L, -2);

            for (uint32_t i = 0; w->shared[origin] && !w->own[origin] && i < w->module_count; i++)
                if (required_by(w, i)[origin])
                    unite(w, w->followed, required_by(w, i));
        }
    lua_pop(L, 1);
}

/* A text names an addition as a field, as a method, or in a string. */
static void scan(const struct walk *w, struct pl_bytes text)
{
    for (struct pl_source_scan s = pl_source_scan_begin(text); pl_source_scan_next(&s);) {
        struct pl_bytes name = s.token;

        if (pl_source_unquote(s.token, &name) || pl_source_is_among(s.before, " . : "))
            follow_origins(w, name);
    }
}

/* The followed files are scanned too, because one addition may call another. */
static void find_followed(const struct walk *w)
{
    for (bool has_scanned = unite(w, w->followed, w->own); has_scanned;) {
        has_scanned = false;
        for (uint32_t i = 0; i < w->files->count; i++) {
            if (!w->followed[i] || w->scanned[i])
                continue;
            has_scanned = w->scanned[i] = true;
            scan(w, w->files->all[i].text);
        }
    }
}

static uint64_t hash_followed(struct walk *w, uint32_t module)
{
    uint64_t hash = 0;

    if (w->required == NULL)
        find_required(w);
    w->own = required_by(w, module);
    for (uint32_t i = 0; i < w->files->count; i++)
        w->shared[i] = w->followed[i] = w->scanned[i] = false;
    find_shared(w);
    find_followed(w);
    for (uint32_t i = 0; i < w->files->count; i++) {
        const struct pl_lua_file *file = &w->files->all[i];

        if (w->followed[i] && !w->own[i])
            hash = XXH3_64bits_withSeed(file->name, strlen(file->name), hash) ^ file->text_hash;
    }
    return hash;
}

static int hash_modules(lua_State *L)
{
    struct walk *w = lua_touserdata(L, 1);
    struct pl_script_module module;

    if (lua_rawgetp(L, LUA_REGISTRYINDEX, &origins_key) != LUA_TTABLE)
        return 0;
    w->origins = lua_gettop(L);
    for (uint32_t i = 0; pl_script_module(w->script, i, &module); i++) {
        struct pl_lua_file *file = &w->files->all[module.file - w->files->all];

        if (module.module->table != NULL &&
            (pl_table_properties(module.module->table) & PL_TABLE_HAS_COMPUTED_INDEX) != 0)
            file->additions_hash = hash_followed(w, i);
    }
    return 0;
}

int pl_foreign_additions_hash(const struct pl_script *script, struct pl_lua_files *files)
{
    struct walk walk = { .script = script, .files = files };
    struct pl_script_module first;

    if (!pl_script_module(script, 0, &first))
        return 0;
    walk.L = pl_sandbox_state(first.sandbox);
    return pl_sandbox_maintain(first.sandbox, hash_modules, &walk) ? 0 : PL_ENOMEM;
}
