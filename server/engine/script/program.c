/* SPDX-License-Identifier: MIT */
#include "engine/script/program.h"

#include "engine/script/diagnostics/sentence.h"
#include "engine/script/modules/closure_hash.h"
#include "engine/script/values/bind_refusal.h"

#include <lauxlib.h>
#include <stdlib.h>

/*
 * The keeper's stack. The registry cannot hold these values: a closure that uses its database would keep that from
 * being collected.
 */
enum {
    DB = 1,
    RUNNER,
    FUNCTIONS, /* by the address of a definition: the table that its references belong to */
    LENT,
};

static const char
    running_key; /* in the registry: a light userdata, the innermost program in a call or NULL */

void pl_program_init(struct pl_program *program, lua_State *L, int db)
{
    db = lua_absindex(L, db);
    luaL_checkstack(L, LENT + 2, NULL);
    *program = (struct pl_program){ .keeper = lua_newthread(L), .clock = pl_clock_system() };
    lua_pushvalue(L, db);
    program->runner = lua_newthread(L);
    lua_newtable(L);
    lua_pushnil(L);
    lua_xmove(L, program->keeper, LENT);
    /* Setting an existing field needs no memory, so pl_program_call() cannot raise there. */
    if (lua_rawgetp(L, LUA_REGISTRYINDEX, &running_key) == LUA_TNIL) {
        lua_pushlightuserdata(L, NULL);
        lua_rawsetp(L, LUA_REGISTRYINDEX, &running_key);
    }
    lua_pop(L, 1);
}

void pl_program_deinit(struct pl_program *program)
{
    free(program->parts.all);
    program->parts = (struct pl_program_parts){ 0 };
    pl_program_settle(program, true);
}

/* ---- calls ------------------------------------------------------------------------------------------ */

static void push_kept(const struct pl_program *program, lua_State *L, int slot)
{
    lua_pushvalue(program->keeper, slot);
    lua_xmove(program->keeper, L, 1);
}

void pl_program_push_db(const struct pl_program *program, lua_State *L)
{
    push_kept(program, L, DB);
}

void pl_program_push_function(const struct pl_program_definition *definition, lua_State *L, int reference)
{
    lua_State *keeper = definition->program->keeper;

    lua_rawgetp(keeper, FUNCTIONS, definition);
    lua_rawgeti(keeper, -1, reference);
    lua_xmove(keeper, L, 1);
    lua_pop(keeper, 1);
}

void pl_program_lend(const struct pl_program *program, lua_State *L)
{
    lua_xmove(L, program->keeper, 1);
    lua_replace(program->keeper, LENT);
}

static void take_back_lent(lua_State *keeper)
{
    if (lua_isnil(keeper, LENT))
        return;
    lua_pushnil(keeper);
    lua_setupvalue(keeper, LENT, 1);
    lua_settop(keeper, LENT - 1);
    lua_pushnil(keeper);
}

static struct pl_program *running_program(lua_State *L)
{
    struct pl_program *program;

    lua_rawgetp(L, LUA_REGISTRYINDEX, &running_key);
    program = lua_touserdata(L, -1);
    lua_pop(L, 1);
    return program;
}

static void set_running_program(lua_State *L, struct pl_program *program)
{
    lua_pushlightuserdata(L, program);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &running_key);
}

const struct pl_clock *pl_program_running_clock(lua_State *L)
{
    const struct pl_program *program = running_program(L);

    return program == NULL ? NULL : &program->clock;
}

struct pl_rules *pl_program_running_rules(lua_State *L)
{
    struct pl_program *program = running_program(L);

    return program == NULL ? NULL : &program->rules;
}

const char *pl_program_running_writer(lua_State *L)
{
    const struct pl_program *program = running_program(L);

    return program == NULL ? NULL : program->writer;
}

struct pl_script_log *pl_program_running_log(lua_State *L)
{
    const struct pl_program *program = running_program(L);

    return program == NULL ? NULL : program->log;
}

/* Test libraries raise tables that have __tostring. */
static int describe_error(lua_State *L)
{
    struct pl_traceback *traceback = &running_program(L)->traceback;

    if (pl_refusal_read(L, 1, NULL))
        return 1;
    if (lua_type(L, 1) != LUA_TSTRING && luaL_callmeta(L, 1, "__tostring") && lua_type(L, -1) == LUA_TSTRING)
        return 1;
    pl_diagnostics_describe_error(L, traceback);
    lua_pushstring(L, traceback->position);
    lua_insert(L, -2);
    lua_concat(L, 2);
    return 1;
}

int pl_program_call(struct pl_program *program, lua_CFunction body, void *arg,
                    const struct pl_db_callbacks *callbacks, struct pl_reason *why)
{
    const struct pl_db_callbacks *outer_callbacks = program->callbacks;
    lua_State *L = program->runner;
    int top = lua_gettop(L), rc = 0, status;
    struct pl_program *outer;

    if (!lua_checkstack(L, 4))
        return pl_reason_set(why, PL_ENOMEM, "%s", pl_error_sentence(PL_ENOMEM));
    outer = running_program(L);
    set_running_program(L, program);
    program->callbacks = callbacks;
    program->depth++;
    program->traceback.calls[0] = '\0';
    lua_pushcfunction(L, describe_error);
    lua_pushcfunction(L, body);
    lua_pushlightuserdata(L, arg);
    status = lua_pcall(L, 1, 0, top + 1);
    if (--program->depth == 0)
        take_back_lent(program->keeper);
    program->callbacks = outer_callbacks;
    set_running_program(L, outer);
    if (status == LUA_ERRMEM)
        rc = pl_reason_set(why, PL_ENOMEM, "%s", pl_error_sentence(PL_ENOMEM));
    else if (status != LUA_OK && pl_refusal_read(L, -1, why))
        rc = PL_EREJECTED;
    else if (status != LUA_OK)
        rc = pl_sentence_set(why, PL_ESCRIPT, pl_bytes(lua_tostring(L, -1), lua_rawlen(L, -1)));
    lua_settop(L, top);
    return rc;
}

/* ---- reading a definition --------------------------------------------------------------------------- */

struct reading {
    struct pl_program_definition *definition;
    lua_State *from;
    int index;
    int rc;
    struct pl_reason *why;
};

/* Computed indexes are rebuilt when this hash changes, so it covers only their functions. */
static void examine_table(lua_State *L, struct pl_program_definition *definition)
{
    const struct pl_table *table = definition->module.table;
    bool follows_code = false; /* some computed index has no version */

    definition->has_table_functions = table->has_before_write || table->condition_count > 0 ||
                                      table->trigger_count > 0 || table->migration_count > 0;
    lua_newtable(L);
    for (uint32_t i = 0; i < table->index_count; i++) {
        if (table->indexes[i].projection != PL_PROJECT_FUNCTION)
            continue;
        definition->has_table_functions = true;
        follows_code = follows_code || table->indexes[i].version == 0;
        lua_pushlstring(L, table->indexes[i].name.data, table->indexes[i].name.len);
        pl_program_push_function(definition, L, definition->module.projects[i]);
        lua_rawset(L, -3);
    }
    if (!definition->has_table_functions)
        return;                                 /* it is an ordinary table, as from CREATE */
    pl_program_push_db(definition->program, L); /* a projection cannot use it */
    if (!pl_closure_hash(L, -2, -1, &definition->file.code_hash) && follows_code) {
        struct pl_random random = pl_random_system();

        /* The functions may have changed, and a needless rebuild is better than a stale index. */
        definition->file.code_hash = pl_random_next(&random);
    }
    definition->file.may_use_terms = true; /* there is no text that could show otherwise */
    definition->module.table->module = pl_str(PL_PROGRAM_MODULE);
}

static int read_body(lua_State *L)
{
    struct reading *reading = lua_touserdata(L, 1);
    struct pl_program_definition *definition = reading->definition;

    push_kept(definition->program, L, FUNCTIONS);
    lua_newtable(L);
    lua_pushvalue(L, -1);
    lua_rawsetp(L, -3, definition);
    lua_pushvalue(reading->from, reading->index);
    lua_xmove(reading->from, L, 1);
    reading->rc = pl_module_read(&definition->module, L, &definition->file, reading->why);
    if (reading->rc != 0)
        return 0;
    for (uint32_t i = 0; i < definition->module.routines.count; i++)
        definition->module.routines.all[i].definition = definition;
    if (definition->module.table != NULL)
        examine_table(L, definition);
    return 0;
}

int pl_program_read(struct pl_program *program, lua_State *L, int index, struct pl_program_definition **out,
                    struct pl_reason *why)
{
    struct reading reading = { .from = L, .index = lua_absindex(L, index), .why = why };
    int rc;

    reading.definition = malloc(sizeof *reading.definition);
    if (reading.definition == NULL)
        return PL_ENOMEM;
    *reading.definition = (struct pl_program_definition){
        .program = program,
        .next = program->definitions,
        .file = { .name = PL_PROGRAM_MODULE, .text = pl_str("") },
    };
    program->definitions = reading.definition;
    rc = pl_program_call(program, read_body, &reading, NULL, why);
    if (rc == 0)
        rc = reading.rc;
    if (rc == 0)
        *out = reading.definition;
    return rc;
}

/* ---- the parts -------------------------------------------------------------------------------------- */

static bool is_table(const struct pl_module *part, struct pl_bytes name)
{
    return part->table != NULL && pl_bytes_equal(part->table->name, name);
}

static bool is_replaced(const struct pl_module *part, const struct pl_module *by)
{
    if (part->table != NULL)
        return by->table != NULL && is_table(part, by->table->name);
    for (uint32_t i = 0; i < by->routines.count; i++)
        if (by->routines.all[i].kind == part->routines.all->kind &&
            strcmp(by->routines.all[i].name, part->routines.all->name) == 0)
            return true;
    return false;
}

static void add_parts(struct pl_program_parts *parts, struct pl_program_definition *definition)
{
    struct pl_module table = definition->module;

    table.routines = (struct pl_routines){ 0 };
    if (table.table != NULL)
        parts->all[parts->count++] = (struct pl_program_part){ definition, table };
    for (uint32_t i = 0; i < definition->module.routines.count; i++)
        parts->all[parts->count++] =
            (struct pl_program_part){ definition,
                                      { .routines = { &definition->module.routines.all[i], 1 } } };
}

int pl_program_stage(struct pl_program *program, struct pl_program_definition *added, struct pl_bytes removed)
{
    size_t room = program->parts.count + 1 + (added == NULL ? 0 : added->module.routines.count);
    struct pl_program_parts next = { .all = calloc(room, sizeof *next.all) };

    if (next.all == NULL)
        return PL_ENOMEM;
    for (uint32_t i = 0; i < program->parts.count; i++) {
        const struct pl_program_part *part = &program->parts.all[i];

        if (!is_table(&part->module, removed) &&
            (added == NULL || !is_replaced(&part->module, &added->module)))
            next.all[next.count++] = *part;
    }
    if (added != NULL)
        add_parts(&next, added);
    program->previous = program->parts;
    program->parts = next;
    program->is_staged = true;
    return 0;
}

static bool is_used(const struct pl_program_definition *definition)
{
    const struct pl_program_parts *parts = &definition->program->parts;

    for (uint32_t i = 0; i < parts->count; i++)
        if (parts->all[i].definition == definition)
            return true;
    return false;
}

static void free_definition(struct pl_program_definition *definition)
{
    lua_State *keeper = definition->program->keeper;

    lua_pushnil(keeper);
    lua_rawsetp(keeper, FUNCTIONS, definition);
    pl_module_deinit(&definition->module);
    free(definition);
}

void pl_program_settle(struct pl_program *program, bool is_kept)
{
    if (program->is_staged && !is_kept) {
        free(program->parts.all);
        program->parts = program->previous;
    } else {
        free(program->previous.all);
    }
    program->previous = (struct pl_program_parts){ 0 };
    program->is_staged = false;
    for (struct pl_program_definition **link = &program->definitions; *link != NULL;) {
        struct pl_program_definition *definition = *link;

        if (is_used(definition)) {
            link = &definition->next;
        } else {
            *link = definition->next;
            free_definition(definition);
        }
    }
}

const struct pl_table *pl_program_table(const struct pl_program *program, struct pl_bytes name)
{
    for (uint32_t i = 0; i < program->parts.count; i++)
        if (is_table(&program->parts.all[i].module, name))
            return program->parts.all[i].module.table;
    return NULL;
}
