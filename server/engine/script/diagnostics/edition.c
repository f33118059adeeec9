/* SPDX-License-Identifier: MIT */
#include "engine/script/diagnostics/edition.h"

#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/diagnostics/sentence.h"
#include "engine/script/modules/files.h"
#include "engine/script/program.h"
#include "engine/script/sandbox/sandbox.h"
#include "model/json/tree.h"

#include <lauxlib.h>
#include <xxhash.h>

#define ERROR_SUFFIX " (edition 2027)"

enum {
    NAME_SHOWN_MAX = 100,
    NAMES_PER_LINE_MAX = 16, /* that get advice. A line can compute its names from data */
};
enum { ERROR_FLAG = 2 }; /* in the place where a refusal with details has 1 */

static const char places_key; /* in the registry: how many warnings each place has had, by its hash */
static const char error_key;  /* in the registry: the last error that the edition has raised */

/* ---- the field -------------------------------------------------------------------------------------- */

int pl_edition_take(cJSON *definition, bool *has_edition, struct pl_reason *why)
{
    const cJSON *edition = pl_json_get(definition, "edition"),
                *triggers = pl_json_get(definition, "triggers");

    *has_edition = edition != NULL;
    if (edition == NULL)
        return 0;
    if (!cJSON_IsNumber(edition) || edition->valuedouble != PL_EDITION)
        return pl_reason_set(why, PL_EINVALID,
                             "edition: expected the number %d, which is the only edition of this release",
                             PL_EDITION);
    cJSON_DeleteItemFromObjectCaseSensitive(definition, "edition");
    for (cJSON *trigger = triggers != NULL ? triggers->child : NULL; trigger != NULL; trigger = trigger->next)
        if (pl_json_get(trigger, "run") != NULL && pl_json_get(trigger, "atomic") == NULL &&
            cJSON_AddTrueToObject(trigger, "atomic") == NULL)
            return PL_ENOMEM;
    return 0;
}

bool pl_edition_is_declared(lua_State *L)
{
    bool is_declared;

    if (!lua_istable(L, -1))
        return false;
    lua_pushliteral(L, "edition");
    is_declared = lua_rawget(L, -2) == LUA_TNUMBER && lua_tointeger(L, -1) == PL_EDITION;
    lua_pop(L, 1);
    return is_declared;
}

/* ---- runs ------------------------------------------------------------------------------------------- */

struct pl_rules *pl_edition_rules(lua_State *L)
{
    struct pl_sandbox *sandbox = pl_sandbox_of(L);

    return sandbox != NULL ? pl_sandbox_rules(sandbox) : pl_program_running_rules(L);
}

bool pl_edition_is_on(lua_State *L)
{
    const struct pl_rules *rules = pl_edition_rules(L);

    return rules != NULL && rules->module != NULL;
}

/* C functions, such as pcall and the iterator of ipairs, have no line. */
static int level_of_line(lua_State *L, lua_Debug *out)
{
    for (int level = 1; lua_getstack(L, level, out) && lua_getinfo(L, "Sl", out); level++)
        if (out->currentline > 0)
            return level;
    return 0;
}

int pl_edition_raise(lua_State *L, const char *before, const char *name, const char *after)
{
    struct pl_reason *project_error = pl_edition_rules(L)->project_error;
    struct pl_bytes shown = pl_bytes_shortened(pl_str(name), NAME_SHOWN_MAX);
    lua_Debug line;

    luaL_checkstack(L, 6, NULL);
    luaL_where(L, level_of_line(L, &line));
    lua_pushstring(L, before);
    lua_pushlstring(L, shown.data, shown.len);
    lua_pushfstring(L, "%s" ERROR_SUFFIX, after);
    lua_concat(L, 4);
    pl_sentence_set(project_error, 0, pl_str(lua_tostring(L, -1)));
    lua_pushvalue(L, -1);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &error_key);
    return lua_error(L);
}

void pl_edition_note_error(lua_State *L)
{
    struct pl_rules *rules = pl_edition_rules(L);

    if (rules == NULL || rules->module == NULL)
        return;
    rules->has_raised = lua_rawgetp(L, LUA_REGISTRYINDEX, &error_key) == LUA_TSTRING &&
                        lua_type(L, 1) == LUA_TSTRING &&
                        strstr(lua_tostring(L, 1), lua_tostring(L, -1)) != NULL;
    lua_pop(L, 1);
}

void pl_edition_flag_error(struct pl_reason *why)
{
    size_t len;

    if (why == NULL)
        return;
    len = pl_bytes_shortened(pl_str(why->text), sizeof why->text - 2).len;
    why->text[len] = '\0';
    why->text[len + 1] = ERROR_FLAG;
}

bool pl_edition_has_raised(const struct pl_reason *why)
{
    size_t len = why != NULL ? strlen(why->text) : 0;

    return len > 0 && len + 1 < sizeof why->text && why->text[len + 1] == ERROR_FLAG;
}

void pl_edition_raise_or_warn(lua_State *L, const char *message)
{
    if (pl_edition_is_on(L))
        pl_edition_raise(L, message, "", "");
    pl_diagnostics_warn_caller(L, message);
}

static uint64_t hash_of_place(const lua_Debug *line, const char *kind)
{
    return XXH3_64bits_withSeed(line->short_src, strlen(line->short_src),
                                XXH3_64bits(kind, strlen(kind)) + (uint64_t)line->currentline);
}

/* Add `added` to the warnings of a place, and return how many it had before. */
static lua_Integer count_warnings(lua_State *L, uint64_t place, int added)
{
    lua_Integer count;

    luaL_checkstack(L, 6, NULL);
    if (lua_rawgetp(L, LUA_REGISTRYINDEX, &places_key) == LUA_TNIL) {
        lua_newtable(L);
        lua_copy(L, -1, -2);
        lua_rawsetp(L, LUA_REGISTRYINDEX, &places_key);
    }
    lua_rawgeti(L, -1, (lua_Integer)place);
    count = lua_tointeger(L, -1);
    if (added > 0) {
        lua_pushinteger(L, count + added);
        lua_rawseti(L, -3, (lua_Integer)place);
    }
    lua_pop(L, 2);
    return count;
}

bool pl_edition_is_new_place(lua_State *L, const char *kind)
{
    lua_Debug line;

    return level_of_line(L, &line) != 0 && count_warnings(L, hash_of_place(&line, kind), 1) == 0;
}

bool pl_edition_advises(lua_State *L)
{
    const struct pl_rules *rules = pl_edition_rules(L);

    return rules != NULL && rules->advised != NULL;
}

void pl_edition_log_advice(struct pl_script_log *log, const char *text)
{
    pl_script_log_each_once(log, "the edition would refuse this", pl_str("Lua"), text);
}

void pl_edition_raise_or_advise(lua_State *L, const char *before, const char *name, const char *after)
{
    struct pl_reason text, printable;
    uint64_t place, named_place;
    lua_Debug line;

    if (pl_edition_is_on(L))
        pl_edition_raise(L, before, name, after);
    if (!pl_edition_advises(L) || level_of_line(L, &line) == 0)
        return;
    place = hash_of_place(&line, before);
    named_place = XXH3_64bits_withSeed(name, strlen(name), place);
    if (count_warnings(L, named_place, 0) > 0 || count_warnings(L, place, 1) >= NAMES_PER_LINE_MAX)
        return;
    count_warnings(L, named_place, 1);
    pl_reason_set(&text, 0, "%s:%d: %s%.*s%s", line.short_src, line.currentline, before,
                  (int)pl_bytes_shortened(pl_str(name), NAME_SHOWN_MAX).len, name, after);
    pl_sentence_set(&printable, 0, pl_str(text.text));
    pl_edition_log_advice(pl_diagnostics_find_log(L), printable.text);
}

void pl_edition_forbid_in_project(lua_State *L, const char *what)
{
    const struct pl_rules *rules = pl_edition_rules(L);

    if (rules->project_error != NULL || rules->advises_project)
        pl_edition_raise_or_advise(
            L, "project cannot use ", what,
            ", because an entry must depend only on its item: store the value in the item");
}

static bool is_of_rock(const lua_Debug *line)
{
    static const char prefix[] = "@" PL_ROCKS_FOLDER "/";

    return strncmp(line->source, prefix, sizeof prefix - 1) == 0;
}

bool pl_edition_is_read_by_lua(lua_State *L)
{
    lua_Debug line;

    return level_of_line(L, &line) == 1 && !is_of_rock(&line);
}

bool pl_edition_is_in_rock(lua_State *L)
{
    lua_Debug line;

    return level_of_line(L, &line) > 0 && is_of_rock(&line);
}
