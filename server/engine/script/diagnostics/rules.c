/* SPDX-License-Identifier: MIT */
#include "engine/script/diagnostics/rules.h"

#include "engine/script/diagnostics/sentence.h"
#include "engine/script/modules/files.h"
#include "engine/script/program.h"
#include "engine/script/sandbox/sandbox.h"

#include <lauxlib.h>

enum { NAME_SHOWN_MAX = 100 };

static const char error_key; /* in the registry: the last error that a rule has raised */

struct pl_rules *pl_rules_of_run(lua_State *L)
{
    struct pl_sandbox *sandbox = pl_sandbox_of(L);

    return sandbox != NULL ? pl_sandbox_rules(sandbox) : pl_program_running_rules(L);
}

/* C functions, such as pcall and the iterator of ipairs, have no line. */
static int level_of_line(lua_State *L, lua_Debug *out)
{
    for (int level = 1; lua_getstack(L, level, out) && lua_getinfo(L, "Sl", out); level++)
        if (out->currentline > 0)
            return level;
    return 0;
}

int pl_rules_raise(lua_State *L, const char *before, const char *name, const char *after)
{
    const struct pl_rules *rules = pl_rules_of_run(L);
    struct pl_bytes shown = pl_bytes_shortened(pl_str(name), NAME_SHOWN_MAX);
    lua_Debug line;

    luaL_checkstack(L, 6, NULL);
    luaL_where(L, level_of_line(L, &line));
    lua_pushstring(L, before);
    lua_pushlstring(L, shown.data, shown.len);
    lua_pushstring(L, after);
    lua_concat(L, 4);
    if (rules != NULL)
        pl_sentence_set(rules->project_error, 0, pl_str(lua_tostring(L, -1)));
    lua_pushvalue(L, -1);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &error_key);
    return lua_error(L);
}

void pl_rules_note_error(lua_State *L)
{
    struct pl_rules *rules = pl_rules_of_run(L);

    if (rules == NULL || rules->module == NULL)
        return;
    rules->has_raised = lua_rawgetp(L, LUA_REGISTRYINDEX, &error_key) == LUA_TSTRING &&
                        lua_type(L, 1) == LUA_TSTRING &&
                        strstr(lua_tostring(L, 1), lua_tostring(L, -1)) != NULL;
    lua_pop(L, 1);
}

void pl_rules_flag_error(struct pl_reason *why)
{
    if (why != NULL)
        why->is_from_rule = true;
}

bool pl_rules_has_raised(const struct pl_reason *why)
{
    return why != NULL && why->text[0] != '\0' && why->is_from_rule;
}

void pl_rules_forbid_in_project(lua_State *L, const char *what)
{
    if (pl_rules_of_run(L)->project_error != NULL)
        pl_rules_raise(L, "project cannot use ", what,
                       ", because an entry must depend only on its item: store the value in the item");
}

static bool is_of_rock(const lua_Debug *line)
{
    static const char prefix[] = "@" PL_ROCKS_FOLDER "/";

    return strncmp(line->source, prefix, sizeof prefix - 1) == 0;
}

bool pl_rules_is_read_by_lua(lua_State *L)
{
    lua_Debug line;

    return level_of_line(L, &line) == 1 && !is_of_rock(&line);
}

bool pl_rules_is_in_rock(lua_State *L)
{
    lua_Debug line;

    return level_of_line(L, &line) > 0 && is_of_rock(&line);
}
