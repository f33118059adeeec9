/* SPDX-License-Identifier: MIT */
#include "engine/script/baseline.h"

#include <lauxlib.h>
#include <limits.h>
#include <math.h>
#include <stdbool.h>

/*
 * One Lua array holds the saved values, and so keeps them from being collected. Each object has a range of it:
 *
 *     a table      itself, its metatable, key, value, key, value ...
 *     a function   itself, upvalue, upvalue ...
 */
struct object {
    int first, count; /* its range */
    int parent;       /* towards the root of its component, which is its own parent */
    int next;         /* the objects of a component form a circular list */
    int size;         /* of a root: the values of its component */
};

/* A userdata in the registry. */
struct baseline {
    bool is_joined;
    int object_count, value_count;
    struct object objects[]; /* by number, from REGISTRY on */
};

enum { LIBRARY = 0, REGISTRY = 1 }; /* numbers of objects. All parts of the library have the same */
enum { SAVED_VALUES = 1, ROOTS };   /* the baseline's user values. ROOTS maps references to numbers */

/* Stack indexes. NUMBERS maps objects, and the IDs of upvalues, to numbers. FOUND lists the objects by number. */
enum { BASELINE = 1, VALUES, NUMBERS, FOUND };

static const char baseline_key, library_key; /* in the registry */

static struct baseline *push_baseline(lua_State *L)
{
    lua_rawgetp(L, LUA_REGISTRYINDEX, &baseline_key);
    return lua_touserdata(L, -1);
}

/* ---- the values of one object ----------------------------------------------------------------------- */

/* A visitor gets each value on top of the stack, and pops it. */
struct visit {
    void (*visitor)(lua_State *L, struct visit *visit);
    int position, end; /* in VALUES */
    bool differs;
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
        for (lua_pushnil(L); !visit->differs && lua_next(L, object) != 0; visit_top(L, visit)) {
            lua_pushvalue(L, -2);
            visit_top(L, visit);
        }
    } else {
        for (int i = 1; lua_getupvalue(L, object, i) != NULL; i++)
            visit_top(L, visit);
    }
    lua_settop(L, object - 1);
}

static void store(lua_State *L, struct visit *visit)
{
    lua_rawseti(L, VALUES, visit->position);
}

/* Store the values of the object on top, and pop it. */
static void save_object(lua_State *L, struct object *object)
{
    struct visit visit = { .visitor = store, .position = object->first };

    visit_values(L, &visit);
    object->count = visit.position - object->first;
}

/* ---- finding the objects ---------------------------------------------------------------------------- */

/* The number of the value on top, or -1 if it has none. Pops it. */
static int take_number(lua_State *L)
{
    int number = lua_rawget(L, NUMBERS) == LUA_TNIL ? -1 : (int)lua_tointeger(L, -1);

    lua_pop(L, 1);
    return number;
}

/* Pops the value. */
static void give_number(lua_State *L, int number)
{
    lua_pushinteger(L, number);
    lua_rawset(L, NUMBERS);
}

/* Here `end` is the number of objects so far. */
static void discover(lua_State *L, struct visit *visit)
{
    if (visit->position == INT_MAX / 2)
        luaL_error(L, "the modules have too many values");
    if (lua_istable(L, -1) || lua_isfunction(L, -1)) {
        lua_pushvalue(L, -1);
        if (take_number(L) < 0) {
            lua_pushvalue(L, -1);
            give_number(L, ++visit->end);
            lua_rawseti(L, FOUND, visit->end);
            return;
        }
    }
    lua_pop(L, 1);
}

/* Push FOUND, with the registry and all objects without a number that it leads to. Returns the number of their values. */
static int find_objects(lua_State *L)
{
    struct visit visit = { .visitor = discover };

    lua_newtable(L);
    lua_pushvalue(L, LUA_REGISTRYINDEX);
    discover(L, &visit);
    for (int number = REGISTRY; number <= visit.end; number++) {
        lua_rawgeti(L, FOUND, number);
        visit_values(L, &visit);
    }
    return visit.position;
}

void pl_baseline_begin(lua_State *L)
{
    lua_settop(L, VALUES);
    lua_newtable(L);
    find_objects(L);
    lua_newtable(L);
    lua_replace(L, NUMBERS);
    for (int number = REGISTRY + 1; lua_rawgeti(L, FOUND, number) != LUA_TNIL; number++)
        give_number(L, LIBRARY);
    lua_settop(L, NUMBERS);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &library_key);
}

/* ---- components ------------------------------------------------------------------------------------- */

static int find_root(struct object *objects, int number)
{
    for (; objects[number].parent != number; number = objects[number].parent)
        objects[number].parent = objects[objects[number].parent].parent;
    return number;
}

static void join(struct object *objects, int one, int other)
{
    struct object *a = &objects[find_root(objects, one)], *b = &objects[find_root(objects, other)];
    int next = a->next;

    if (a == b)
        return;
    b->parent = a->parent;
    a->size += b->size;
    a->next = b->next;
    b->next = next;
}

static void join_by_values(lua_State *L, struct object *objects, int number)
{
    for (int i = 1; i < objects[number].count; i++) {
        int other;

        lua_rawgeti(L, VALUES, objects[number].first + i);
        other = take_number(L);
        if (other > REGISTRY)
            join(objects, number, other);
    }
}

static void join_by_upvalues(lua_State *L, struct object *objects, int number)
{
    bool is_function = lua_rawgeti(L, FOUND, number) == LUA_TFUNCTION;

    for (int i = 1; is_function && i < objects[number].count; i++) {
        int other;

        lua_pushlightuserdata(L, lua_upvalueid(L, -1, i));
        lua_pushvalue(L, -1);
        other = take_number(L);
        if (other > REGISTRY)
            join(objects, number, other);
        give_number(L, number);
    }
    lua_pop(L, 1);
}

static void push_roots(lua_State *L, struct object *objects)
{
    int roots = lua_gettop(L) + 1;

    lua_newtable(L);
    for (lua_pushnil(L); lua_next(L, LUA_REGISTRYINDEX) != 0;) {
        int number = take_number(L);

        if (number > REGISTRY && lua_isinteger(L, -1)) {
            lua_pushinteger(L, find_root(objects, number));
            lua_rawseti(L, roots, lua_tointeger(L, -2));
        }
    }
}

/* ---- saving ----------------------------------------------------------------------------------------- */

/* Fill BASELINE and VALUES for the objects in FOUND. The registry does not have the baseline yet, so it gains two values. */
static struct baseline *make_baseline(lua_State *L, int value_count)
{
    size_t count = lua_rawlen(L, FOUND);
    struct baseline *baseline =
        lua_newuserdatauv(L, sizeof *baseline + (count + 1) * sizeof baseline->objects[0], ROOTS);

    *baseline = (struct baseline){ .object_count = (int)count };
    lua_copy(L, -1, BASELINE);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &baseline_key);
    lua_createtable(L, value_count + 2, 0);
    lua_copy(L, -1, VALUES);
    lua_setiuservalue(L, BASELINE, SAVED_VALUES);
    return baseline;
}

void pl_baseline_save(lua_State *L)
{
    struct baseline *baseline;

    lua_settop(L, VALUES);
    lua_rawgetp(L, LUA_REGISTRYINDEX, &library_key);
    lua_pushnil(L);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &library_key);
    baseline = make_baseline(L, find_objects(L));
    for (int number = REGISTRY; number <= baseline->object_count; number++) {
        struct object *object = &baseline->objects[number];

        *object = (struct object){ .first = baseline->value_count + 1, .parent = number, .next = number };
        lua_rawgeti(L, FOUND, number);
        save_object(L, object);
        object->size = object->count;
        baseline->value_count += object->count;
    }
    for (int number = REGISTRY + 1; number <= baseline->object_count; number++) {
        join_by_values(L, baseline->objects, number);
        join_by_upvalues(L, baseline->objects, number);
    }
    push_roots(L, baseline->objects);
    lua_setiuservalue(L, BASELINE, ROOTS);
}

/* ---- restoring -------------------------------------------------------------------------------------- */

/* A script can tell 1 from 1.0, and 0.0 from -0.0. */
static bool are_same_numbers(lua_State *L)
{
    if (lua_isinteger(L, -1))
        return lua_isinteger(L, -2);
    return !lua_isinteger(L, -2) && !signbit(lua_tonumber(L, -1)) == !signbit(lua_tonumber(L, -2));
}

static void compare(lua_State *L, struct visit *visit)
{
    bool is_number = lua_rawgeti(L, VALUES, visit->position) == LUA_TNUMBER;

    if (visit->position >= visit->end || !lua_rawequal(L, -1, -2) || (is_number && !are_same_numbers(L)))
        visit->differs = true;
    lua_pop(L, 2);
}

static bool has_changed(lua_State *L, const struct object *object)
{
    struct visit visit = { .visitor = compare,
                           .position = object->first,
                           .end = object->first + object->count };

    lua_rawgeti(L, VALUES, object->first);
    visit_values(L, &visit);
    return visit.differs || visit.position != visit.end;
}

static void restore_table(lua_State *L, const struct object *object)
{
    int table = lua_gettop(L);

    for (lua_pushnil(L); lua_next(L, table) != 0; lua_rawset(L, table)) {
        lua_copy(L, -2, -1);
        lua_pushnil(L);
    }
    lua_rawgeti(L, VALUES, object->first + 1);
    lua_setmetatable(L, table);
    for (int i = 2; i < object->count; i += 2) {
        lua_rawgeti(L, VALUES, object->first + i);
        lua_rawgeti(L, VALUES, object->first + i + 1);
        lua_rawset(L, table);
    }
}

static void restore_upvalues(lua_State *L, const struct object *object)
{
    for (int i = 1; i < object->count; i++) {
        lua_rawgeti(L, VALUES, object->first + i);
        lua_setupvalue(L, -2, i);
    }
}

static void restore_object(lua_State *L, struct object *object)
{
    if (!has_changed(L, object))
        return;
    if (lua_rawgeti(L, VALUES, object->first) == LUA_TTABLE)
        restore_table(L, object);
    else
        restore_upvalues(L, object);
    save_object(L, object); /* a table's keys may be in another order now */
}

/* The root of the function's component, or 0 for all components. The baseline is on top of the stack. */
static int root_of(lua_State *L, const struct baseline *baseline, int function)
{
    int root;

    lua_getiuservalue(L, -1, ROOTS);
    lua_rawgeti(L, -1, function);
    root = (int)lua_tointeger(L, -1);
    lua_pop(L, 2);
    return baseline->is_joined ? 0 : root;
}

void pl_baseline_restore(lua_State *L, int function)
{
    struct baseline *baseline;
    int root, number;

    lua_settop(L, 0);
    baseline = push_baseline(L);
    root = number = root_of(L, baseline, function);
    lua_getiuservalue(L, BASELINE, SAVED_VALUES);
    do {
        number = root != 0 ? baseline->objects[number].next : number + 1;
        restore_object(L, &baseline->objects[number]);
    } while (number != (root != 0 ? root : baseline->object_count));
    baseline->is_joined = false;
}

size_t pl_baseline_size(lua_State *L, int function)
{
    const struct baseline *baseline = push_baseline(L);
    int root = root_of(L, baseline, function);

    lua_pop(L, 1);
    return (size_t)(root != 0 ? baseline->objects[root].size : baseline->value_count);
}

void pl_baseline_join_all(lua_State *L)
{
    struct baseline *baseline = push_baseline(L);

    if (baseline != NULL)
        baseline->is_joined = true;
    lua_pop(L, 1);
}
