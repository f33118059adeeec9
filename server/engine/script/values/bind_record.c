/* SPDX-License-Identifier: MIT */
#include "engine/script/values/bind_record.h"

#include "engine/script/diagnostics/rules.h"
#include "engine/script/diagnostics/spelling.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_stored.h"

#include <inttypes.h>
#include <lauxlib.h>
#include <stdio.h>

enum { KEPT_METATABLES = 256 };

static const char list_key, page_key; /* in the registry: their metatables */
static const char records_key; /* a table of recent metatables of records, each with its source at index 1 */

static void push_id(lua_State *L, const struct pl_script_source *source, uint64_t sequence)
{
    char id[64];

    snprintf(id, sizeof id, "%016" PRIx64 "-%u-%u-%" PRIu64, source->database_id, source->stream_id,
             source->partition, sequence);
    lua_pushstring(L, id);
}

void pl_record_set_id(lua_State *L, const struct pl_script_batch *batch)
{
    push_id(L, &batch->source, batch->records[0].sequence);
    lua_setfield(L, -2, "id");
}

/* Otherwise a loop copied from a `run` function would find nothing, and drop the record. */
static int refuse_list_access(lua_State *L)
{
    luaL_where(L, 1);
    if (lua_rawlen(L, -1) == 0)
        luaL_where(L, 2); /* the caller is a C function, such as the iterator of ipairs */
    lua_pushliteral(L, "deliver gets one record, not a list of records");
    lua_concat(L, 2);
    return lua_error(L);
}

static int push_raw_length(lua_State *L)
{
    lua_pushinteger(L, (lua_Integer)lua_rawlen(L, 1));
    return 1;
}

static int length_of_record(lua_State *L)
{
    return pl_rules_is_in_rock(L) ? push_raw_length(L) : refuse_list_access(L);
}

static void report(lua_State *L, const char *before, const char *name, const char *after)
{
    if (!pl_rules_is_in_rock(L))
        pl_rules_raise(L, before, name, after);
}

static void check_image(lua_State *L, const char *name)
{
    /* The record of a conflict can lack an image in any stream. */
    lua_pushliteral(L, "conflict");
    if (lua_rawget(L, 1) != LUA_TNIL)
        return;
    lua_pushliteral(L, "event");
    if (lua_rawget(L, 1) == LUA_TSTRING &&
        strcmp(lua_tostring(L, -1), name[0] == 'o' ? "insert" : "remove") != 0)
        report(L, "the record's field ", name,
               " is nil because the stream does not keep it: use stream = \"new_and_old_images\"");
}

/* Upvalues: the batch's source, and whether it is for `deliver`. */
static int read_absent_field(lua_State *L)
{
    const char *name = lua_type(L, 2) == LUA_TSTRING ? lua_tostring(L, 2) : NULL;

    if (name == NULL)
        return lua_toboolean(L, lua_upvalueindex(2)) && !pl_rules_is_in_rock(L) ? refuse_list_access(L) : 0;
    if (strcmp(name, "old") == 0 || strcmp(name, "new") == 0) {
        check_image(L, name);
    } else if (strcmp(name, "id") == 0) {
        lua_pushliteral(L, "sequence");
        lua_rawget(L, 1);
        push_id(L, lua_touserdata(L, lua_upvalueindex(1)), (uint64_t)lua_tointeger(L, -1));
        return 1;
    } else if (strcmp(name, "region") != 0 && strcmp(name, "conflict") != 0) {
        report(L, "a record has no field ", name,
               ": the item's attributes are in its fields new, old and keys");
    }
    return 0;
}

static void push_new_metatable(lua_State *L, const struct pl_script_batch *batch)
{
    lua_createtable(L, 1, 4);
    memcpy(lua_newuserdatauv(L, sizeof batch->source, 0), &batch->source, sizeof batch->source);
    lua_pushvalue(L, -1);
    lua_rawseti(L, -3, 1);
    lua_pushboolean(L, batch->http != NULL);
    lua_pushcclosure(L, read_absent_field, 2);
    lua_setfield(L, -2, "__index");
    if (batch->http == NULL)
        return;
    lua_pushcfunction(L, length_of_record);
    lua_setfield(L, -2, "__len");
}

/* The value is on top of the stack. */
static bool is_metatable_of(lua_State *L, const struct pl_script_source *source)
{
    bool is;

    if (!lua_istable(L, -1))
        return false;
    is = lua_rawgeti(L, -1, 1) == LUA_TUSERDATA && lua_rawlen(L, -1) == sizeof *source &&
         memcmp(lua_touserdata(L, -1), source, sizeof *source) == 0;
    lua_pop(L, 1);
    return is;
}

/* Many batches have a single record, and a new metatable would cost as much as that. */
void pl_record_push_metatable(lua_State *L, const struct pl_script_batch *batch)
{
    const struct pl_script_source *source = &batch->source;
    lua_Integer slot =
        1 + ((source->stream_id * 37 + source->partition) * 2 + (batch->http != NULL)) % KEPT_METATABLES;

    if (lua_rawgetp(L, LUA_REGISTRYINDEX, &records_key) == LUA_TNIL) {
        lua_createtable(L, KEPT_METATABLES, 0);
        lua_copy(L, -1, -2);
        lua_rawsetp(L, LUA_REGISTRYINDEX, &records_key);
    }
    lua_rawgeti(L, -1, slot);
    if (!is_metatable_of(L, source)) {
        lua_pop(L, 1);
        push_new_metatable(L, batch);
        lua_pushvalue(L, -1);
        lua_rawseti(L, -3, slot);
    }
    lua_remove(L, -2);
}

static int read_absent_element(lua_State *L)
{
    if (lua_type(L, 2) == LUA_TSTRING)
        report(L, "the list of records has no field ", lua_tostring(L, 2),
               ": a trigger is called as run(records, db), and loops over ipairs(records)");
    return 0;
}

/* `length` may be NULL. */
static void guard(lua_State *L, const char *key, lua_CFunction read_absent, lua_CFunction length)
{
    if (lua_rawgetp(L, LUA_REGISTRYINDEX, key) == LUA_TNIL) {
        lua_pop(L, 1);
        lua_newtable(L);
        lua_pushcfunction(L, read_absent);
        lua_setfield(L, -2, "__index");
        if (length != NULL) {
            lua_pushcfunction(L, length);
            lua_setfield(L, -2, "__len");
        }
        lua_pushvalue(L, -1);
        lua_rawsetp(L, LUA_REGISTRYINDEX, key);
    }
    lua_setmetatable(L, -2);
}

void pl_record_guard_list(lua_State *L)
{
    guard(L, &list_key, read_absent_element, NULL);
}

#define PAGE_IS_NO_LIST "a page is not a list: its items are in the field items"

static int length_of_page(lua_State *L)
{
    report(L, PAGE_IS_NO_LIST, "", "");
    return push_raw_length(L);
}

static int read_page_as_list(lua_State *L)
{
    if (lua_type(L, 2) == LUA_TNUMBER)
        report(L, PAGE_IS_NO_LIST, "", "");
    return 0;
}

void pl_record_guard_page(lua_State *L)
{
    if (pl_sandbox_of(L) != NULL)
        guard(L, &page_key, read_page_as_list, length_of_page);
}

bool pl_record_is_guarded(lua_State *L, int index)
{
    lua_CFunction reader;

    if (luaL_getmetafield(L, index, "__index") == LUA_TNIL)
        return false;
    reader = lua_tocfunction(L, -1);
    lua_pop(L, 1);
    return reader == read_absent_field || reader == read_absent_element || reader == read_page_as_list ||
           (reader != NULL && (pl_spelling_is_watched(L, index) || pl_stored_is_adapted(L, index)));
}
