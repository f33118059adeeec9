/* SPDX-License-Identifier: MIT */
#include "engine/script/modules/require.h"

#include "engine/script/diagnostics/hints.h"
#include "engine/script/diagnostics/rules.h"
#include "engine/script/library/stand_ins.h"
#include "engine/script/modules/compile.h"
#include "engine/script/modules/module.h"
#include "engine/script/modules/source.h"
#include "engine/script/sandbox/bind_metatable.h"
#include "engine/script/sandbox/environment.h"
#include "engine/script/sandbox/globals.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/sandbox/variables.h"

#include <lauxlib.h>
#include <limits.h>

/* Around the name, in the error for a missing file. */
#define BEFORE_MISSING "module '"
#define AFTER_MISSING  "' not found: "

enum {
    LOOKUP_CHARGE_BYTES = 16,  /* for each file that a name is compared with */
    COMPILE_CHARGE_BYTES = 64, /* for each byte of a file */
};

/* The files that are running, innermost first. The chain is on the C stack. */
struct running {
    const struct pl_lua_file *file;
    const struct running *outer;
};

/* A userdata in the registry. */
struct loader {
    const struct pl_lua_files *files;
    const struct running *running;
};

static const char loader_key;

static int require_from_rock(lua_State *L);

static struct loader *loader_of(lua_State *L)
{
    struct loader *loader;

    lua_rawgetp(L, LUA_REGISTRYINDEX, &loader_key);
    loader = lua_touserdata(L, -1);
    lua_pop(L, 1);
    return loader;
}

/* ---- compiling --------------------------------------------------------------------------------------- */

/* Of a whole character. */
static uint32_t code_point(struct pl_bytes character)
{
    uint32_t code = (uint8_t)character.data[0] & (0xFFu >> (character.len + 1));

    for (size_t i = 1; i < character.len; i++)
        code = code << 6 | ((uint8_t)character.data[i] & 0x3F);
    return code;
}

/* Spaces of all widths, and characters that are not visible. */
static bool is_invisible(uint32_t code)
{
    return code == 0xA0 || (code >= 0x2000 && code <= 0x200F) || code == 0x202F || code == 0x205F ||
           code == 0x2060 || code == 0x3000 || code == 0xFEFF;
}

/*
 * Quotes and spaces from a web page or a word processor. For these Lua's message, which is on top of the stack, names
 * only one byte. Push a better one.
 */
static void explain_foreign_character(lua_State *L, const struct pl_lua_file *file)
{
    struct pl_bytes character;
    struct pl_reason why;
    uint32_t code, line = pl_source_line_of_foreign(file->text, &character);

    if (line == 0 || !pl_bytes_is_utf8(character) || strstr(lua_tostring(L, -1), "near '<\\") == NULL)
        return;
    code = code_point(character);
    if (is_invisible(code))
        character.len = 0;
    pl_reason_set(&why, PL_ECONFIG, "%s:%u: Lua reads only ASCII outside of strings, found %.*s%sU+%04X%s",
                  file->name, (unsigned)line, (int)character.len, character.data,
                  character.len > 0 ? " (" : "an invisible ", (unsigned)code, character.len > 0 ? ")" : "");
    lua_pushstring(L, why.text);
}

static void push_globals(lua_State *L, const struct pl_lua_file *file)
{
    pl_environment_push(L);
    if (!file->is_rock)
        return;
    pl_stand_ins_add(L);
    lua_pushvalue(L, -1);
    lua_pushlightuserdata(L, (void *)file);
    lua_pushcclosure(L, require_from_rock, 2);
    lua_setfield(L, -2, "require");
}

/* Push the file's table of globals, and then its code. */
static void push_chunk(lua_State *L, const struct pl_lua_file *file)
{
    if (file->problem != NULL) {
        lua_pushstring(L, file->problem);
        lua_error(L);
    }
    pl_sandbox_charge_slow(L, file->text.len * COMPILE_CHARGE_BYTES);
    if (pl_compile(L, file->text, lua_pushfstring(L, "@%s", file->name)) != LUA_OK) {
        explain_foreign_character(L, file);
        lua_error(L);
    }
    lua_remove(L, -2);
    push_globals(L, file);
    lua_pushvalue(L, -1);
    if (lua_setupvalue(L, -3, 1) == NULL)
        lua_pop(L, 1);
    lua_insert(L, -2);
}

/* ---- running ----------------------------------------------------------------------------------------- */

static const struct running *find_running(const struct running *from, const struct pl_lua_file *file)
{
    while (from != NULL && from->file != file)
        from = from->outer;
    return from;
}

static void refuse_cycle(lua_State *L, const struct running *innermost, const struct pl_lua_file *file)
{
    const struct running *first = find_running(innermost, file);

    if (first == NULL)
        return;
    lua_pushstring(L, file->name);
    for (const struct running *at = innermost; at != first->outer; at = at->outer) {
        lua_pushfstring(L, "%s -> %s", at->file->name, lua_tostring(L, -1));
        lua_remove(L, -2);
    }
    luaL_error(L, "require cycle: %s", lua_tostring(L, -1));
}

/* Replace the nil that a file has returned, above its globals. An older library sets package.loaded[name] instead. */
static void supply_result(lua_State *L, const struct pl_lua_file *file, const char *name)
{
    int result = lua_gettop(L);

    if (!file->is_rock || lua_getfield(L, result - 1, "package") != LUA_TTABLE ||
        lua_getfield(L, -1, "loaded") != LUA_TTABLE || lua_getfield(L, -1, name) == LUA_TNIL)
        lua_pushboolean(L, true);
    lua_replace(L, result);
    lua_settop(L, result);
}

/* As lua_pcall() for the code on top of the stack. No script can catch a module's error, so its text may change. */
static int run_module(lua_State *L)
{
    int handler = lua_gettop(L), status;

    lua_pushcfunction(L, pl_hints_add_caller);
    lua_insert(L, handler);
    status = lua_pcall(L, 0, 1, handler);
    lua_remove(L, handler);
    return status;
}

/*
 * Pushes the file's globals, and its result or error. It runs without the rules of the code that requires it.
 * As in Lua, a required file gets its module name and its file name as `...`. `name` is NULL for a module.
 */
static int run_file(lua_State *L, const struct pl_lua_file *file, const char *name, unsigned *draws)
{
    struct loader *loader = loader_of(L);
    struct running running = { .file = file, .outer = loader->running };
    struct pl_rules *current = pl_rules_of_run(L), outer_rules = *current;
    unsigned outer_draws;
    int status;

    push_chunk(L, file);
    if (name != NULL) {
        lua_pushstring(L, name);
        lua_pushstring(L, file->name);
    }
    loader->running = &running;
    *current = (struct pl_rules){ 0 };
    outer_draws = pl_sandbox_swap_draws(L, 0);
    status = name != NULL ? lua_pcall(L, 2, 1, 0) : run_module(L);
    *draws |= pl_sandbox_swap_draws(L, outer_draws);
    if (status != LUA_OK)
        pl_sandbox_swap_draws(L, outer_draws | *draws); /* the outer file may go on with its error */
    *current = outer_rules;
    loader->running = running.outer;
    return status;
}

static void push_result(lua_State *L, const struct pl_lua_file *file, const char *name)
{
    struct loader *loader = loader_of(L);
    unsigned draws = 0;
    int status;

    if (pl_variables_push_result(L, file))
        return;
    refuse_cycle(L, loader->running, file);
    status = run_file(L, file, name, &draws);
    /* A library expects its globals to keep their values, as in Lua. */
    if (status == LUA_OK && !file->is_rock) {
        lua_pushvalue(L, -2);
        pl_globals_add(L, file);
    }
    /* A function has required it, after the modules were loaded. Even if it has failed, the files that it required stay. */
    if (!pl_variables_are_loading(L) && loader->running == NULL)
        pl_globals_freeze(L);
    if (status != LUA_OK)
        lua_error(L);
    pl_bind_metatable_check_text(L, file);
    if (lua_isnil(L, -1))
        supply_result(L, file, name);
    pl_variables_add_file(L, file, draws);
    lua_remove(L, -2);
}

void pl_require_file(lua_State *L, const struct pl_lua_file *file)
{
    push_result(L, file, NULL);
}

const struct pl_lua_files *pl_require_files(lua_State *L)
{
    const struct loader *loader = loader_of(L);

    return loader != NULL ? loader->files : NULL;
}

const struct pl_lua_file *pl_require_running_file(lua_State *L)
{
    const struct running *running = loader_of(L)->running;

    return running != NULL ? running->file : NULL;
}

bool pl_require_is_running(lua_State *L, const struct pl_lua_file *file)
{
    return find_running(loader_of(L)->running, file) != NULL;
}

/* ---- the function ------------------------------------------------------------------------------------ */

struct pl_bytes pl_require_missing_name(const char *message)
{
    const char *name = strstr(message, BEFORE_MISSING);
    const char *end = name != NULL ? strstr(name += strlen(BEFORE_MISSING), AFTER_MISSING) : NULL;

    return end != NULL ? pl_bytes(name, (size_t)(end - name)) : pl_str("");
}

static int refuse_name(lua_State *L, const struct pl_lua_files *files, struct pl_bytes name)
{
    const char *path;

    if (name.len == 0 || name.len > NAME_MAX || strlen(name.data) != name.len)
        return luaL_argerror(L, 1, "expected a name such as 'lib.mail'");
    if (files->count == 0)
        return luaL_error(L,
                          "cannot require '%s': EVAL has no access to the scripts directory, so use shared "
                          "code in a procedure",
                          name.data);
    if (pl_lua_files_find(files, NULL, name) != NULL)
        return luaL_error(
            L, "cannot require '%s': a name that a library computes must be in " PL_ROCKS_FOLDER, name.data);
    path = luaL_gsub(L, name.data, ".", "/");
    if (path[0] == '/' || strstr(path, "//") != NULL)
        return luaL_error(L,
                          "cannot require '%s': only files inside the scripts directory can be required, by "
                          "a name such as 'lib.mail'",
                          name.data);
    return luaL_error(
        L, BEFORE_MISSING "%s" AFTER_MISSING "there is no file %s.lua inside the scripts directory%s",
        name.data, path, files->has_rocks ? " or its " PL_ROCKS_FOLDER : "");
}

/* The first upvalue has the libraries by name. `rock` is as for pl_lua_files_find(). */
static int require_from(lua_State *L, const struct pl_lua_file *rock)
{
    const struct pl_lua_files *files = loader_of(L)->files;
    const struct pl_lua_file *file;
    struct pl_bytes name;

    name.data = luaL_checklstring(L, 1, &name.len);
    pl_sandbox_charge(L, (size_t)files->count * LOOKUP_CHARGE_BYTES +
                             (rock != NULL ? rock->required_names.len : 0));
    file = pl_lua_files_find(files, rock, name);
    if (pl_bytes_equal(name, pl_str("perilune")) || (file == NULL && pl_imports_is_standard(name)) ||
        (rock != NULL && pl_stand_ins_have_library(name))) {
        lua_getfield(L, lua_upvalueindex(1), name.data);
        return 1;
    }
    if (file == NULL)
        return refuse_name(L, files, name);
    pl_variables_note_require(L, file);
    push_result(L, file, name.data);
    return 1;
}

static int require(lua_State *L)
{
    return require_from(L, NULL);
}

/* Its upvalues are the file's globals and the file. */
static int require_from_rock(lua_State *L)
{
    return require_from(L, lua_touserdata(L, lua_upvalueindex(2)));
}

void pl_require_function_push(lua_State *L, const struct pl_lua_files *files, int libraries)
{
    struct loader *loader;

    lua_pushvalue(L, libraries);
    lua_pushcclosure(L, require, 1);
    loader = lua_newuserdatauv(L, sizeof *loader, 0);
    *loader = (struct loader){ .files = files };
    lua_rawsetp(L, LUA_REGISTRYINDEX, &loader_key);
}
