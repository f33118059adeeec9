/* SPDX-License-Identifier: MIT */
#include "engine/script/sandbox/baseline.h"

#include "engine/script/sandbox/environment.h"

#include <limits.h>
#include <math.h>

/*
 * A baseline is one Lua array. Each table and function has a range of it, which follows the number of its values:
 *
 *     a table      count, itself, its metatable, key, value, key, value ...
 *     a function   count, itself, upvalue, upvalue ...
 */
struct range {
    int first, count;
};

static const char
    library_key; /* in the registry: the library's tables and functions, as the keys of a table */

/* ---- the values of one object ----------------------------------------------------------------------- */

/* A visitor gets each value on top of the stack, and pops it. */
struct visit {
    void (*visitor)(lua_State *L, struct visit *visit);
    int baseline;      /* its index in the stack */
    int position, end; /* in the baseline */
    bool is_stopped;
};

static void visit_top(lua_State *L, struct visit *visit)
{
    visit->visitor(L, visit);
    visit->position++;
}

/* Visit the values of the object on top, in the order of its range. Pops it. */
static void visit_values(lua_State *L, struct visit *visit)
{
    int object = lua_gettop(L);

    lua_pushvalue(L, object);
    visit_top(L, visit);
    if (lua_istable(L, object)) {
        if (!lua_getmetatable(L, object))
            lua_pushnil(L);
        visit_top(L, visit);
        for (lua_pushnil(L); !visit->is_stopped && lua_next(L, object) != 0; visit_top(L, visit)) {
            lua_pushvalue(L, -2);
            visit_top(L, visit);
        }
    } else if (lua_isfunction(L, object)) {
        for (int i = 1; lua_getupvalue(L, object, i) != NULL; i++)
            visit_top(L, visit);
    }
    lua_settop(L, object - 1);
}

static void store(lua_State *L, struct visit *visit)
{
    lua_rawseti(L, visit->baseline, visit->position);
}

/* ---- saving ----------------------------------------------------------------------------------------- */

/* `library` and `found` are stack indexes of tables. Both have objects as keys, and `found` also lists them in order. */
struct search {
    struct visit visit;
    int library, found;
    int found_count;
};

static bool is_key_of(lua_State *L, int table)
{
    bool is_key;

    lua_pushvalue(L, -1);
    is_key = lua_rawget(L, table) != LUA_TNIL;
    lua_pop(L, 1);
    return is_key;
}

/* Add the value on top of the stack to those that are found, and leave it there. */
static void add_found(lua_State *L, struct search *search)
{
    lua_pushvalue(L, -1);
    lua_pushboolean(L, true);
    lua_rawset(L, search->found);
    lua_pushvalue(L, -1);
    lua_rawseti(L, search->found, ++search->found_count);
}

static void store_and_follow(lua_State *L, struct visit *visit)
{
    struct search *search = (struct search *)visit;

    if ((lua_istable(L, -1) || lua_isfunction(L, -1)) && !is_key_of(L, search->library) &&
        !is_key_of(L, search->found))
        add_found(L, search);
    visit->is_stopped = visit->position > visit->end;
    store(L, visit);
}

/* With the root and then the library on top of the stack, push `found` and the baseline. Returns as pl_baseline_save(). */
static uint32_t search_from_root(lua_State *L, uint32_t values_max)
{
    int library = lua_gettop(L);
    struct search search = { .visit = { .visitor = store_and_follow,
                                        .baseline = library + 2,
                                        .position = 1,
                                        .end = values_max < INT_MAX / 2 ? (int)values_max : INT_MAX / 2 },
                             .library = library,
                             .found = library + 1 };

    lua_newtable(L);
    lua_newtable(L);
    lua_pushvalue(L, library - 1);
    add_found(L, &search);
    lua_pop(L, 1);
    for (int i = 1; i <= search.found_count && !search.visit.is_stopped; i++) {
        int head = search.visit.position++;

        lua_rawgeti(L, search.found, i);
        visit_values(L, &search.visit);
        lua_pushinteger(L, search.visit.position - head - 1);
        lua_rawseti(L, search.visit.baseline, head);
    }
    return search.visit.is_stopped ? 0 : (uint32_t)search.visit.position - 1;
}

static void push_library(lua_State *L)
{
    int top = lua_gettop(L);

    if (lua_rawgetp(L, LUA_REGISTRYINDEX, &library_key) == LUA_TTABLE)
        return;
    pl_environment_push_template(L);
    lua_newtable(L);
    search_from_root(L, UINT32_MAX);
    lua_copy(L, -2, top + 1);
    lua_settop(L, top + 1);
    lua_pushvalue(L, -1);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &library_key);
}

uint32_t pl_baseline_save(lua_State *L, uint32_t values_max)
{
    int root = lua_gettop(L);
    uint32_t count;

    push_library(L);
    count = search_from_root(L, values_max);
    if (count == 0)
        lua_pushnil(L);
    lua_replace(L, root);
    lua_settop(L, root);
    return count;
}

/* ---- comparing -------------------------------------------------------------------------------------- */

/* Go on to the next object of the baseline on top of the stack. A zeroed range is before the first. */
static bool advance(lua_State *L, struct range *range)
{
    int head = range->first == 0 ? 1 : range->first + range->count;

    lua_rawgeti(L, -1, head);
    *range = (struct range){ .first = head + 1, .count = (int)lua_tointeger(L, -1) };
    lua_pop(L, 1);
    return range->count > 0;
}

/* A script can tell 1 from 1.0, and 0.0 from -0.0. NaN is not equal to itself, but has not changed. */
static bool are_same_numbers(lua_State *L)
{
    lua_Number saved, present;

    if (lua_type(L, -2) != LUA_TNUMBER || lua_isinteger(L, -1) != lua_isinteger(L, -2))
        return false;
    if (lua_isinteger(L, -1))
        return lua_rawequal(L, -1, -2);
    saved = lua_tonumber(L, -1);
    present = lua_tonumber(L, -2);
    return (saved == present || (isnan(saved) && isnan(present))) && !signbit(saved) == !signbit(present);
}

static void compare(lua_State *L, struct visit *visit)
{
    bool is_number = lua_rawgeti(L, visit->baseline, visit->position) == LUA_TNUMBER;

    if (visit->position >= visit->end || !(is_number ? are_same_numbers(L) : lua_rawequal(L, -1, -2)))
        visit->is_stopped = true;
    lua_pop(L, 2);
}

static bool has_changed(lua_State *L, struct range range)
{
    struct visit visit = { .visitor = compare,
                           .baseline = lua_gettop(L),
                           .position = range.first,
                           .end = range.first + range.count };

    lua_rawgeti(L, visit.baseline, range.first);
    visit_values(L, &visit);
    return visit.is_stopped || visit.position != visit.end;
}

bool pl_baseline_differs(lua_State *L)
{
    for (struct range range = { 0 }; advance(L, &range);)
        if (has_changed(L, range))
            return true;
    return false;
}

/* ---- restoring -------------------------------------------------------------------------------------- */

/* The baseline is below the table on top of the stack. */
static void restore_table(lua_State *L, struct range range)
{
    int table = lua_gettop(L), baseline = table - 1;

    for (lua_pushnil(L); lua_next(L, table) != 0; lua_rawset(L, table)) {
        lua_copy(L, -2, -1);
        lua_pushnil(L);
    }
    lua_rawgeti(L, baseline, range.first + 1);
    lua_setmetatable(L, table);
    for (int i = 2; i < range.count; i += 2) {
        lua_rawgeti(L, baseline, range.first + i);
        lua_rawgeti(L, baseline, range.first + i + 1);
        lua_rawset(L, table);
    }
}

/* The baseline is below the function on top of the stack. */
static void restore_upvalues(lua_State *L, struct range range)
{
    for (int i = 1; i < range.count; i++) {
        lua_rawgeti(L, -2, range.first + i);
        lua_setupvalue(L, -2, i);
    }
}

static void restore_object(lua_State *L, struct range range)
{
    struct visit visit = { .visitor = store, .baseline = lua_gettop(L), .position = range.first };

    if (lua_rawgeti(L, visit.baseline, range.first) == LUA_TTABLE)
        restore_table(L, range);
    else
        restore_upvalues(L, range);
    visit_values(L, &visit); /* a table's keys may be in another order now */
}

void pl_baseline_restore(lua_State *L)
{
    for (struct range range = { 0 }; advance(L, &range);)
        if (has_changed(L, range))
            restore_object(L, range);
}
