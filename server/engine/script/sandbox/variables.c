/* SPDX-License-Identifier: MIT */
#include "engine/script/sandbox/variables.h"

#include "engine/script/sandbox/baseline.h"
#include "engine/script/sandbox/globals.h"
#include "engine/script/sandbox/library_additions.h"

#include <lauxlib.h>
#include <stdlib.h>

enum {
    COST_OF_SAVING = 4,  /* one value */
    COST_OF_LOAD = 8192, /* beside the work of the files, and saving the baseline */
    COST_OF_SLOW_LOAD = 8 * COST_OF_LOAD,
    SLOW_LOADS_UNTIL_WARNING = 8,
    WORK_PER_COST = PL_WORK_OF_INSTRUCTION / 2,
};

/*
 * The registry has a Lua table for each loaded file, under the address of its struct. That has the fields "result" and
 * "globals", and the module's functions by their references. All of a file's variables can be reached from it.
 */
struct file {
    uint32_t parent; /* towards the root of its component, which is its own parent */
    uint32_t load_cost;
    unsigned draws;
    bool is_loaded;
    bool is_late; /* a function has loaded it, so a real load would leave it out */

    /* The number of the last run with an undo that has saved its variables, or loaded it. */
    uint64_t saved_in_run, loaded_in_run;

    /* Of a root. The registry has the component's baseline under the address of `baseline_values`. */
    uint32_t baseline_values; /* 0: there is none */
    int64_t load_second;      /* in which the load before that baseline began */
    uint32_t slow_loads;      /* those that only a draw has made necessary */
    char additions_key;       /* in the registry */
};

struct pl_variables {
    struct pl_sandbox *sandbox;
    const struct pl_lua_files *files;
    struct pl_script_log *log;
    struct file *entered;
    bool is_loading;
    bool has_grown; /* the current component, since it was unloaded */

    /* The registry has the list of this run's baselines under the address of `undo`. */
    struct {
        bool is_possible;
        uint64_t run;
        uint32_t values, values_max;
    } undo;

    struct file all[]; /* in the order of `files` */
};

static const char variables_key; /* in the registry */

struct pl_variables *pl_variables_new(struct pl_sandbox *sandbox, const struct pl_lua_files *files,
                                      struct pl_script_log *log)
{
    struct pl_variables *v = calloc(1, sizeof *v + files->count * sizeof v->all[0]);

    if (v == NULL)
        return NULL;
    v->sandbox = sandbox;
    v->files = files;
    v->log = log;
    v->is_loading = true;
    for (uint32_t i = 0; i < files->count; i++)
        v->all[i].parent = i;
    return v;
}

void pl_variables_free(struct pl_variables *variables)
{
    free(variables);
}

void pl_variables_open(lua_State *L, struct pl_variables *variables)
{
    lua_pushlightuserdata(L, variables);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &variables_key);
}

static struct pl_variables *variables_of(lua_State *L)
{
    struct pl_variables *v;

    lua_rawgetp(L, LUA_REGISTRYINDEX, &variables_key);
    v = lua_touserdata(L, -1);
    lua_pop(L, 1);
    return v;
}

static struct file *file_of(struct pl_variables *v, const struct pl_lua_file *file)
{
    return &v->all[file - v->files->all];
}

static void clear_registry_key(lua_State *L, const void *key)
{
    lua_pushnil(L);
    lua_rawsetp(L, LUA_REGISTRYINDEX, key);
}

/* ---- components ------------------------------------------------------------------------------------- */

static struct file *root_of(struct pl_variables *v, struct file *file)
{
    while (file != &v->all[file->parent]) {
        file->parent = v->all[file->parent].parent;
        file = &v->all[file->parent];
    }
    return file;
}

/* The file of the current component that follows `file`, or the first one after NULL. NULL: there is no more. */
static struct file *next_current(struct pl_variables *v, struct file *file)
{
    const struct file *root = root_of(v, v->entered);

    for (file = file == NULL ? v->all : file + 1; file < v->all + v->files->count; file++)
        if (root_of(v, file) == root)
            return file;
    return NULL;
}

static void drop_baseline(lua_State *L, struct file *root)
{
    if (root->baseline_values == 0)
        return;
    root->baseline_values = 0;
    clear_registry_key(L, &root->baseline_values);
}

void pl_variables_push_additions(lua_State *L)
{
    static const char key_without_files;
    struct pl_variables *v = variables_of(L);
    const char *key = v == NULL ? &key_without_files : &root_of(v, v->entered)->additions_key;

    if (lua_rawgetp(L, LUA_REGISTRYINDEX, key) == LUA_TTABLE)
        return;
    lua_pop(L, 1);
    lua_newtable(L);
    lua_pushvalue(L, -1);
    lua_rawsetp(L, LUA_REGISTRYINDEX, key);
}

/* An undo would take the additions away again, although the components stay joined. */
static void take_additions(lua_State *L, struct file *other)
{
    int top = lua_gettop(L);

    if (lua_rawgetp(L, LUA_REGISTRYINDEX, &other->additions_key) == LUA_TTABLE) {
        pl_variables_push_additions(L);
        if (pl_library_additions_merge(L, top + 1, top + 2))
            pl_variables_demand_load(L);
        clear_registry_key(L, &other->additions_key);
    }
    lua_settop(L, top);
}

/* A file that has never run adds nothing to the baseline. */
static void join(lua_State *L, struct pl_variables *v, struct file *file)
{
    struct file *root = root_of(v, v->entered), *other = root_of(v, file);

    if (other == root)
        return;
    take_additions(L, other);
    if (other != file || file->is_loaded) {
        drop_baseline(L, root);
        drop_baseline(L, other);
        v->has_grown = true;
    }
    other->parent = root->parent;
}

void pl_variables_enter(struct pl_variables *variables, const struct pl_lua_file *module)
{
    variables->entered = file_of(variables, module);
}

bool pl_variables_is_current(struct pl_variables *variables, const struct pl_lua_file *file)
{
    return root_of(variables, file_of(variables, file)) == root_of(variables, variables->entered);
}

/* A file of the current component that a load runs, and that has made one of these draws. NULL: there is none. */
static const struct file *find_draw(struct pl_variables *v, unsigned draws)
{
    for (struct file *file = NULL; (file = next_current(v, file)) != NULL;)
        if (file->is_loaded && !file->is_late && (file->draws & draws) != 0)
            return file;
    return NULL;
}

static int64_t present_second(const struct pl_variables *v)
{
    return pl_clock_latest_wall_ms(pl_sandbox_clock(v->sandbox)) / 1000;
}

/* ---- unloading -------------------------------------------------------------------------------------- */

/* Two loads within a second read the same time, and each begins its counters again. */
static void warn_of_clock(struct pl_variables *v, const struct file *file)
{
    struct pl_reason text;

    pl_reason_set(
        &text, 0,
        "%s:1: this file reads the clock while it loads. If it makes ids from that time and a counter, "
        "they can repeat: use perilune.id()",
        v->files->all[file - v->all].name);
    pl_script_log_once(v->log, "a module is loaded again after an interrupted run", pl_str("Lua"), text.text);
}

static void warn_of_slow_loads(struct pl_variables *v)
{
    struct file *root = root_of(v, v->entered);
    const struct file *cause = find_draw(v, ~0u);
    struct pl_reason text;

    if (cause == NULL || root->baseline_values == 0 || pl_variables_load_cost(v) < COST_OF_SLOW_LOAD ||
        ++root->slow_loads != SLOW_LOADS_UNTIL_WARNING)
        return;
    pl_reason_set(&text, 0,
                  "%s:1: interrupted runs are slow, because this file uses %s while it loads, so %s must be "
                  "loaded again after them. Do that in a function, when the value is first needed",
                  v->files->all[cause - v->all].name,
                  cause->draws & PL_DRAW_RANDOM ? "a random value or the tostring of a table" : "the clock",
                  v->files->all[v->entered - v->all].name);
    pl_script_log_once(v->log, "a module is loaded again after an interrupted run", pl_str("slow loads"),
                       text.text);
}

static void unload_file(lua_State *L, struct pl_variables *v, struct file *file)
{
    if (!file->is_loaded)
        return;
    if (file->draws & (PL_DRAW_CLOCK | PL_DRAW_SECOND))
        warn_of_clock(v, file);
    file->is_loaded = file->is_late = false;
    lua_rawgetp(L, LUA_REGISTRYINDEX, file);
    for (lua_pushnil(L); lua_next(L, -2) != 0; lua_pop(L, 1))
        if (lua_isinteger(L, -2))
            luaL_unref(L, LUA_REGISTRYINDEX, (int)lua_tointeger(L, -2));
    lua_getfield(L, -1, "globals");
    pl_globals_remove(L);
    lua_pop(L, 1);
    clear_registry_key(L, file);
}

static int unload_component(lua_State *L)
{
    struct pl_variables *v = lua_touserdata(L, 1);

    drop_baseline(L, root_of(v, v->entered));
    clear_registry_key(L, &root_of(v, v->entered)->additions_key);
    for (struct file *file = NULL; (file = next_current(v, file)) != NULL;)
        unload_file(L, v, file);
    return 0;
}

void pl_variables_unload(struct pl_variables *variables)
{
    warn_of_slow_loads(variables);
    root_of(variables, variables->entered)->load_second = present_second(variables);
    variables->is_loading = true;
    variables->has_grown = false;
    pl_sandbox_maintain(variables->sandbox, unload_component, variables);
}

/* ---- undoing a run ---------------------------------------------------------------------------------- */

/* Add the baseline of the value on top of the stack to those of the run. */
static void save_for_undo(lua_State *L, struct pl_variables *v)
{
    uint32_t values = pl_baseline_save(L, v->undo.values_max - v->undo.values);

    v->undo.is_possible = values > 0;
    v->undo.values = values > 0 ? v->undo.values + values : v->undo.values_max;
    lua_rawgetp(L, LUA_REGISTRYINDEX, &v->undo);
    lua_insert(L, -2);
    lua_rawseti(L, -2, (lua_Integer)lua_rawlen(L, -2) + 1);
}

static int save_function(lua_State *L)
{
    struct pl_variables *v = variables_of(L);

    lua_newtable(L);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &v->undo);
    lua_createtable(L, 2, 0);
    lua_rawgeti(L, LUA_REGISTRYINDEX, *(const int *)lua_touserdata(L, 1));
    lua_rawseti(L, -2, 1);
    pl_variables_push_additions(L); /* any string leads to them */
    lua_rawseti(L, -2, 2);
    save_for_undo(L, v);
    return 0;
}

static int save_result(lua_State *L)
{
    lua_rawgetp(L, LUA_REGISTRYINDEX, lua_touserdata(L, 1));
    if (lua_getfield(L, -1, "result") == LUA_TTABLE || lua_isfunction(L, -1))
        save_for_undo(L, variables_of(L));
    return 0;
}

void pl_variables_prepare_undo(struct pl_variables *variables, int function, uint32_t values_max)
{
    variables->undo.run++;
    variables->undo.values = 0;
    variables->undo.values_max = values_max;
    pl_sandbox_maintain(variables->sandbox, save_function, &function);
}

/* A later baseline may have caught changes of this run, so the earliest is restored last. */
static int undo_run(lua_State *L)
{
    struct pl_variables *v = lua_touserdata(L, 1);

    lua_rawgetp(L, LUA_REGISTRYINDEX, &v->undo);
    for (lua_Integer i = (lua_Integer)lua_rawlen(L, -1); i > 0; i--) {
        lua_rawgeti(L, -1, i);
        pl_baseline_restore(L);
        lua_pop(L, 1);
    }
    for (struct file *file = v->all; file < v->all + v->files->count; file++)
        if (file->loaded_in_run == v->undo.run)
            unload_file(L, v, file);
    return 0;
}

static int drop_undo(lua_State *L)
{
    clear_registry_key(L, lua_touserdata(L, 1));
    return 0;
}

bool pl_variables_finish_undo(struct pl_variables *variables, bool undoes, uint32_t *cost)
{
    bool is_possible = variables->undo.is_possible;

    variables->undo.is_possible = false;
    if (is_possible && undoes)
        pl_sandbox_maintain(variables->sandbox, undo_run, variables);
    pl_sandbox_maintain(variables->sandbox, drop_undo, &variables->undo);
    *cost = variables->undo.values * COST_OF_SAVING;
    return is_possible;
}

/* ---- loading ---------------------------------------------------------------------------------------- */

void pl_variables_note_require(lua_State *L, const struct pl_lua_file *required)
{
    struct pl_variables *v = variables_of(L);
    struct file *file = file_of(v, required);

    join(L, v, file);
    if (!v->undo.is_possible || file->saved_in_run == v->undo.run)
        return;
    file->saved_in_run = v->undo.run;
    if (file->is_loaded)
        pl_sandbox_maintain(v->sandbox, save_result, file);
    else
        file->loaded_in_run = v->undo.run;
}

static bool push_field(lua_State *L, const struct pl_lua_file *file, const char *name)
{
    const struct file *found = file_of(variables_of(L), file);

    if (!found->is_loaded)
        return false;
    lua_rawgetp(L, LUA_REGISTRYINDEX, found);
    lua_getfield(L, -1, name);
    lua_remove(L, -2);
    return true;
}

bool pl_variables_push_result(lua_State *L, const struct pl_lua_file *file)
{
    return push_field(L, file, "result");
}

bool pl_variables_push_globals(lua_State *L, const struct pl_lua_file *file)
{
    return pl_variables_is_current(variables_of(L), file) && push_field(L, file, "globals");
}

void pl_variables_add_file(lua_State *L, const struct pl_lua_file *file, unsigned draws)
{
    struct pl_variables *v = variables_of(L);
    struct file *added = file_of(v, file);

    lua_createtable(L, 0, 2);
    lua_pushvalue(L, -3);
    lua_setfield(L, -2, "globals");
    lua_pushvalue(L, -2);
    lua_setfield(L, -2, "result");
    lua_rawsetp(L, LUA_REGISTRYINDEX, added);
    added->is_loaded = true;
    added->is_late = !v->is_loading;
    added->draws = draws;
}

int pl_variables_ref(lua_State *L)
{
    int reference;

    lua_rawgetp(L, LUA_REGISTRYINDEX, variables_of(L)->entered);
    lua_pushvalue(L, -2);
    reference = luaL_ref(L, LUA_REGISTRYINDEX);
    lua_insert(L, -2);
    lua_rawseti(L, -2, reference);
    lua_pop(L, 1);
    return reference;
}

bool pl_variables_are_loading(lua_State *L)
{
    return variables_of(L)->is_loading;
}

void pl_variables_demand_load(lua_State *L)
{
    struct pl_variables *v = variables_of(L);

    v->undo.is_possible = false;
    drop_baseline(L, root_of(v, v->entered));
}

void pl_variables_note_load(struct pl_variables *variables, uint64_t work)
{
    variables->entered->load_cost =
        work / WORK_PER_COST < UINT32_MAX ? (uint32_t)(work / WORK_PER_COST) : UINT32_MAX;
}

void pl_variables_loaded(struct pl_variables *variables)
{
    variables->is_loading = false;
}

/* ---- the baseline of a component -------------------------------------------------------------------- */

static int save_component(lua_State *L)
{
    struct pl_variables *v = lua_touserdata(L, 1);
    struct file *root = root_of(v, v->entered);
    uint32_t values;

    lua_newtable(L);
    for (struct file *file = NULL; (file = next_current(v, file)) != NULL;) {
        lua_rawgetp(L, LUA_REGISTRYINDEX, file);
        lua_rawsetp(L, -2, file);
    }
    pl_variables_push_additions(L);
    lua_rawseti(L, -2, 1);
    values = pl_baseline_save(L, UINT32_MAX);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &root->baseline_values);
    root->baseline_values = values;
    return 0;
}

bool pl_variables_save(struct pl_variables *variables)
{
    return !variables->has_grown && pl_sandbox_maintain(variables->sandbox, save_component, variables);
}

bool pl_variables_have_drawn(struct pl_variables *variables)
{
    return find_draw(variables, PL_DRAW_RANDOM | PL_DRAW_CLOCK) != NULL;
}

bool pl_variables_have_read_seconds(struct pl_variables *variables)
{
    return find_draw(variables, PL_DRAW_SECOND) != NULL;
}

static bool would_load_alike(struct pl_variables *v)
{
    return !pl_variables_have_drawn(v) &&
           (!pl_variables_have_read_seconds(v) || root_of(v, v->entered)->load_second == present_second(v));
}

static bool has_late_file(struct pl_variables *v)
{
    for (struct file *file = NULL; (file = next_current(v, file)) != NULL;)
        if (file->is_late)
            return true;
    return false;
}

/* Sets the boolean that it is given. A late file counts as a change: it may have the counter for a drawn prefix. */
static int restore_component(lua_State *L)
{
    struct pl_variables *v = variables_of(L);

    lua_rawgetp(L, LUA_REGISTRYINDEX, &root_of(v, v->entered)->baseline_values);
    if (would_load_alike(v))
        pl_baseline_restore(L);
    else if (has_late_file(v) || pl_baseline_differs(L))
        return 0;
    for (struct file *file = NULL; (file = next_current(v, file)) != NULL;)
        if (file->is_late)
            unload_file(L, v, file);
    *(bool *)lua_touserdata(L, 1) = true;
    return 0;
}

bool pl_variables_restore(struct pl_variables *variables)
{
    bool is_restored = false;

    if (pl_variables_restore_cost(variables) > 0)
        pl_sandbox_maintain(variables->sandbox, restore_component, &is_restored);
    return is_restored;
}

uint32_t pl_variables_restore_cost(struct pl_variables *variables)
{
    return root_of(variables, variables->entered)->baseline_values;
}

uint32_t pl_variables_load_cost(struct pl_variables *variables)
{
    uint64_t cost = COST_OF_LOAD + (uint64_t)pl_variables_restore_cost(variables) * (1 + COST_OF_SAVING);

    for (struct file *file = NULL; (file = next_current(variables, file)) != NULL;)
        cost += file->load_cost;
    return cost < INT32_MAX ? (uint32_t)cost : INT32_MAX;
}
