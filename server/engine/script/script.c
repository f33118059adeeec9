/* SPDX-License-Identifier: MIT */
#include "engine/script/script.h"

#include "base/feature.h"
#include "engine/script/diagnostics/repairs.h"
#include "engine/script/diagnostics/rules.h"
#include "engine/script/diagnostics/sentence.h"
#include "engine/script/library/bind_schedule.h"
#include "engine/script/modules/foreign_additions.h"
#include "engine/script/modules/module.h"
#include "engine/script/modules/require.h"
#include "engine/script/modules/source.h"
#include "engine/script/modules/zones.h"
#include "engine/script/program.h"
#include "engine/script/sandbox/environment.h"
#include "engine/script/sandbox/globals.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/sandbox/variables.h"
#include "engine/script/script_modules.h"
#include "model/refusal.h"
#include "model/signature.h"

#include <lauxlib.h>
#include <stdio.h>
#include <stdlib.h>

/* For files that have kept their limit once. They may be loaded again on a busy machine, or by many threads at once. */
enum { LATE_LOAD_TIME_MS = 30000 };

/* In values (variables.h). */
enum {
    BUDGETED_COST_MAX = 8192, /* less work than a budget allows the run itself */
    UNDO_CREDIT_MIN = 2048,   /* a cheaper reset is not worth avoiding */
    UNDO_GAIN_MIN = 8,        /* a reset must cost so many times the values that an undo saves */
    UNDO_CREDIT_OF_SECONDS =
        8192, /* an undo spares the next load, and continues a counter beside that time */
};

/* A file, the table that it defines, and its functions in the present state. */
struct pl_table_script {
    struct pl_script *script;
    const struct pl_lua_file *file;
    const struct pl_program_definition *definition; /* not NULL: `module` is a view of one of its parts */
    struct pl_module module;
    struct pl_functions functions;
    uint32_t defined_at; /* in element `i` of `tables`: which element has definition `i` */
};

struct pl_script {
    struct pl_call_checker checker;
    struct pl_script_limits limits;
    struct pl_clock clock;
    struct pl_script_log *log;
    struct pl_log_outlet outlet;    /* of the state; closed while texts run that have run before */
    struct pl_sandbox *sandbox;     /* NULL: it was replaced, but the new one could not be made yet */
    struct pl_variables *variables; /* of the sandbox */
    bool is_reset_due;              /* of the variables of the function that has run last */
    bool has_loaded;                /* its files have kept their time limit once */
    bool is_scout;                  /* its results are only hints, so an interrupted run needs no reset */
    bool is_lazy;                   /* it has only the texts */
    bool has_scout_failed;          /* to load. Only a reload tries again */
    struct pl_script *scout;        /* see pl_script_scout() */
    struct pl_db db;                /* for the requests of triggers; outlives the sandbox */
    struct pl_lua_files files;
    struct pl_findings findings;
    uint32_t table_count;
    uint32_t
        file_count; /* of top-level files and parts of a program, each of which has an element in `tables` */
    struct pl_table_script tables[];
};

static int check_scheduled_call(const struct pl_call_checker *checker, struct pl_bytes name,
                                struct pl_item args, struct pl_arena *arena, struct pl_reason *why)
{
    const struct pl_routine *routine = pl_script_find_routine(
        pl_container_of(checker, const struct pl_script, checker), PL_ROUTINE_PROCEDURE, name);

    name = pl_bytes_shortened(name, PL_ROUTINE_NAME_MAX);
    if (routine == NULL)
        return pl_reason_set(why, PL_EINVALID, "no module defines a procedure named %.*s", (int)name.len,
                             name.data);
    if (pl_routine_is_route(routine) || routine->callers == PL_CALLERS_SIGNED_IN)
        return pl_reason_set(why, PL_EINVALID, "%s needs a request or a caller, which a scheduled call lacks",
                             routine->name);
    return pl_routine_check_args(routine, args, arena, why);
}

const struct pl_call_checker *pl_script_checker(const struct pl_script *script)
{
    return script == NULL || script->checker.check == NULL ? NULL : &script->checker;
}

static int open_environment(lua_State *L)
{
    struct pl_script *script = lua_touserdata(L, 1);

    script->checker.check = check_scheduled_call;
    pl_schedule_set_checker(L, &script->checker);
    pl_environment_open(L, &script->outlet);
    pl_environment_add_require(L, &script->files);
    pl_variables_open(L, script->variables);
    return 0;
}

static int freeze_globals(lua_State *L)
{
    pl_globals_freeze(L);
    return 0;
}

static uint32_t load_time_ms(const struct pl_script *script)
{
    uint32_t first_ms = pl_sandbox_limits(script->sandbox)->load_time_ms;

    return script->has_loaded && first_ms < LATE_LOAD_TIME_MS ? LATE_LOAD_TIME_MS : first_ms;
}

static int run_file(struct pl_table_script *table, struct pl_reason *why)
{
    struct pl_script *script = table->script;
    int rc;

    pl_variables_enter(script->variables, table->file);
    rc = pl_module_run(&table->module, script->sandbox, table->file, load_time_ms(script),
                       script->has_loaded ? NULL : &script->findings, why);
    pl_variables_note_load(script->variables, pl_sandbox_work(script->sandbox));
    for (uint32_t i = 0; i < table->module.routines.count; i++)
        table->module.routines.all[i].module_index = (uint32_t)(table - script->tables);
    return rc;
}

static int run_module(struct pl_table_script *table, struct pl_reason *why)
{
    struct pl_sandbox *sandbox = table->script->sandbox;
    struct pl_module *module = &table->module;
    int rc = table->definition != NULL ? 0 : run_file(table, why);

    if (rc != 0 || module->table == NULL)
        return rc;
    table->functions = (struct pl_functions){ .definition = table->definition,
                                              .module = module,
                                              .sandbox = sandbox,
                                              .log = table->script->log,
                                              .loan = pl_sandbox_loan(sandbox),
                                              .file = table->file->name,
                                              .before_write = module->before_write,
                                              .conditions = module->conditions,
                                              .projects = module->projects,
                                              .runs = module->runs,
                                              .filters = module->filters,
                                              .trigger_count = module->table->trigger_count,
                                              .condition_count = module->table->condition_count,
                                              .project_count = module->table->index_count };
    return 0;
}

/* The first route that `fits`, unless a later one beats it. */
static const struct pl_routine *
find_route(const struct pl_script *script,
           bool (*fits)(const struct pl_route_pattern *route, const void *wanted), const void *wanted)
{
    const struct pl_routine *best = NULL;

    for (uint32_t file = 0; file < script->file_count; file++) {
        const struct pl_routines *routines = &script->tables[file].module.routines;

        for (uint32_t i = 0; i < routines->count; i++)
            if (pl_routine_is_route(&routines->all[i]) && fits(&routines->all[i].route, wanted) &&
                (best == NULL || pl_route_beats(&routines->all[i].route, &best->route)))
                best = &routines->all[i];
    }
    return best;
}

static bool is_equivalent(const struct pl_route_pattern *route, const void *other)
{
    return pl_route_is_equivalent(route, other);
}

static bool matches(const struct pl_route_pattern *route, const void *request)
{
    return pl_route_matches(route, request);
}

const struct pl_routine *pl_script_find_route(const struct pl_script *script,
                                              const struct pl_route_request *request)
{
    return find_route(script, matches, request);
}

static int refuse_double(struct pl_table_script *file, struct pl_reason *why)
{
    const struct pl_table *table = file->module.table;
    const struct pl_table_script *first = table == NULL ? file : pl_script_table(file->script, table->name);

    if (first != file)
        return pl_reason_set(why, PL_ECONFIG, "%s: table: %.*s is defined by %s already", file->file->name,
                             (int)table->name.len, table->name.data, first->file->name);
    for (uint32_t i = 0; i < file->module.routines.count; i++) {
        const struct pl_routine *routine = &file->module.routines.all[i];
        const struct pl_routine *other =
            pl_script_find_routine(file->script, routine->kind, pl_str(routine->name));

        if (other != routine)
            return pl_reason_set(why, PL_ECONFIG, "%s:%u: %s.%s is already defined in %s", file->file->name,
                                 routine->line, pl_routine_field(routine->kind), routine->name, other->file);
        other =
            pl_routine_is_route(routine) ? find_route(file->script, is_equivalent, &routine->route) : routine;
        if (other != routine)
            return pl_reason_set(why, PL_ECONFIG,
                                 "%s:%u: procedures.%s.route: %s in %s takes the same requests",
                                 file->file->name, routine->line, routine->name, other->name, other->file);
    }
    return 0;
}

static void drop_state(struct pl_script *script)
{
    pl_sandbox_free(script->sandbox);
    pl_variables_free(script->variables);
    script->sandbox = NULL;
    script->variables = NULL;
    script->is_reset_due = false;
}

static int finish_loading(struct pl_script *script, struct pl_reason *why)
{
    pl_variables_loaded(script->variables);
    return pl_sandbox_call(script->sandbox, UINT32_MAX, freeze_globals, NULL, why);
}

/* The shard walks the definitions in its regular checks, and there can be thousands. */
static void number_tables(struct pl_script *script)
{
    script->table_count = 0;
    for (uint32_t i = 0; i < script->file_count; i++)
        if (script->tables[i].module.table != NULL)
            script->tables[script->table_count++].defined_at = i;
}

/* A state with the functions of all files, from the texts. On failure there is none. */
static int make_state(struct pl_script *script, struct pl_reason *why)
{
    int rc = pl_sandbox_new(&script->limits, script->clock, &script->sandbox);

    if (rc == 0 &&
        (script->variables = pl_variables_new(script->sandbox, &script->files, script->log)) == NULL)
        rc = PL_ENOMEM;
    if (rc != 0) {
        drop_state(script);
        return pl_reason_set(why, rc, "%s", pl_error_sentence(rc));
    }
    rc = pl_sandbox_call(script->sandbox, load_time_ms(script), open_environment, script, why);
    for (uint32_t i = 0; rc == 0 && i < script->file_count; i++) {
        rc = run_module(&script->tables[i], why);
        if (rc == 0)
            rc = refuse_double(&script->tables[i], why);
    }
    if (rc == 0)
        rc = finish_loading(script, why);
    if (rc == 0)
        pl_sandbox_loaded(script->sandbox);
    if (rc != 0) {
        drop_state(script);
        return rc;
    }
    script->outlet.log = script->log;
    script->has_loaded = true;
    return 0;
}

void pl_script_redact(const struct pl_script *script, struct pl_reason *why)
{
    char redacted[PL_REASON_MAX];

    if (why == NULL || script == NULL || script->limits.settings == NULL)
        return;
    pl_sentence_set(
        why, 0,
        pl_script_settings_redact(script->limits.settings, pl_str(why->text), redacted, sizeof redacted));
}

/* Like a result, the details go only to the caller, and stay as they are. */
static void redact_refusal(const struct pl_script *script, struct pl_reason *why)
{
    struct pl_reason original = *why;
    struct pl_item details;

    pl_script_redact(script, why);
    if (pl_reason_details(&original, PL_EREJECTED, &details))
        pl_reason_set_details(why, details.bytes);
}

/* For messages that a script has returned, or that quote its values. The sandbox does this for raised errors. */
static int redact(const struct pl_script *script, int rc, struct pl_reason *why)
{
    if (rc == PL_EREJECTED && why != NULL)
        redact_refusal(script, why);
    else if (rc == PL_ECONFIG)
        pl_script_redact(script, why);
    return rc;
}

/* Store the name of the file in the table, for DESCRIBE and the catalog. */
static int name_module(struct pl_table_script *table, struct pl_reason *why)
{
    struct pl_table *definition = table->module.table;
    struct pl_bytes name = pl_arena_copy(&definition->arena, pl_str(table->file->name));

    if (name.data == NULL)
        return pl_reason_set(why, PL_ENOMEM, "%s", pl_error_sentence(PL_ENOMEM));
    definition->module = name;
    return 0;
}

static void add_parts(struct pl_script *script, const struct pl_program_parts *parts)
{
    for (uint32_t i = 0; i < parts->count; i++)
        script->tables[script->file_count++] =
            (struct pl_table_script){ .script = script,
                                      .file = &parts->all[i].definition->file,
                                      .definition = parts->all[i].definition,
                                      .module = parts->all[i].module };
}

/* A script with a copy of `files`, which have not run yet. NULL: no memory. */
static struct pl_script *new_script(const struct pl_script_limits *limits, struct pl_clock clock,
                                    struct pl_script_log *log, const struct pl_lua_files *files)
{
    struct pl_program_parts parts =
        limits->program != NULL ? limits->program->parts : (struct pl_program_parts){ 0 };
    struct pl_script *script =
        calloc(1, sizeof *script + (files->count + parts.count) * sizeof script->tables[0]);

    if (script == NULL)
        return NULL;
    script->limits = *limits;
    script->clock = clock;
    script->log = log;
    if (pl_lua_files_copy(&script->files, files) != 0) {
        pl_script_free(script);
        return NULL;
    }
    for (uint32_t i = 0; i < files->count; i++)
        if (script->files.all[i].is_top_level)
            script->tables[script->file_count++] =
                (struct pl_table_script){ .script = script, .file = &script->files.all[i] };
    add_parts(script, &parts);
    number_tables(script);
    return script;
}

/* Run the files of a new script, which may be NULL. A failure frees it. */
static int load(struct pl_script *script, struct pl_script **out, struct pl_reason *why)
{
    int rc;

    if (script == NULL) {
        pl_reason_set(why, PL_ENOMEM, "%s", pl_error_sentence(PL_ENOMEM));
        return PL_ENOMEM;
    }
    rc = redact(script, make_state(script, why), why);
    number_tables(script);
    for (uint32_t i = 0; rc == 0 && i < script->file_count; i++)
        if (script->tables[i].module.table != NULL && script->tables[i].definition == NULL)
            rc = name_module(&script->tables[i], why);
    if (rc != 0) {
        pl_script_free(script);
        return rc;
    }
    *out = script;
    return 0;
}

int pl_script_load(const struct pl_script_limits *limits, struct pl_clock clock, struct pl_script_log *log,
                   const struct pl_script_file *files, uint32_t file_count, struct pl_script **out,
                   struct pl_reason *why)
{
    struct pl_lua_files prepared = { 0 };
    int rc = pl_lua_files_init(&prepared, files, file_count);
    struct pl_script *script = rc == 0 ? new_script(limits, clock, log, &prepared) : NULL;

    pl_lua_files_deinit(&prepared);
    if (script != NULL)
        script->outlet.log = log;
    rc = load(script, &script, why);
    if (rc == 0 && (pl_foreign_additions_hash(script, &script->files) != 0 ||
                    pl_buf_status(&script->findings.all) != 0)) {
        pl_script_free(script);
        return pl_reason_set(why, PL_ENOMEM, "%s", pl_error_sentence(PL_ENOMEM));
    }
    if (rc == 0)
        *out = script;
    if (rc == 0) {
        pl_zones_warn(script, &script->files, log);
        pl_repairs_find(&script->files, log);
    }
    for (size_t i = 0; rc == 0 && i < pl_findings_count(&script->findings); i++)
        pl_script_redact(script, &pl_findings_at(&script->findings, i)->message);
    return rc;
}

void pl_script_free(struct pl_script *script)
{
    if (script == NULL)
        return;
    drop_state(script);
    pl_db_deinit(&script->db);
    pl_script_free(script->scout);
    for (uint32_t i = 0; i < script->file_count; i++)
        if (script->tables[i].definition == NULL)
            pl_module_deinit(&script->tables[i].module);
    pl_lua_files_deinit(&script->files);
    pl_buf_deinit(&script->findings.all);
    free(script);
}

const struct pl_findings *pl_script_findings(const struct pl_script *script)
{
    return &script->findings;
}

const struct pl_lua_files *pl_script_files(const struct pl_script *script)
{
    return &script->files;
}

uint32_t pl_script_table_count(const struct pl_script *script)
{
    return script->table_count;
}

struct pl_table *pl_script_definition(const struct pl_script *script, uint32_t i)
{
    return script->tables[script->tables[i].defined_at].module.table;
}

const struct pl_routine *pl_script_routine(const struct pl_script *script, enum pl_routine_kind kind,
                                           uint32_t i)
{
    for (uint32_t file = 0; file < script->file_count; file++) {
        const struct pl_routines *routines = &script->tables[file].module.routines;

        for (uint32_t j = 0; j < routines->count; j++)
            if (routines->all[j].kind == kind && i-- == 0)
                return &routines->all[j];
    }
    return NULL;
}

const struct pl_routine *pl_script_find_routine(const struct pl_script *script, enum pl_routine_kind kind,
                                                struct pl_bytes name)
{
    for (uint32_t file = 0; file < script->file_count; file++) {
        const struct pl_routines *routines = &script->tables[file].module.routines;

        for (uint32_t i = 0; i < routines->count; i++)
            if (routines->all[i].kind == kind && pl_bytes_equal(pl_str(routines->all[i].name), name))
                return &routines->all[i];
    }
    return NULL;
}

uint64_t pl_script_routine_hash(const struct pl_script *script, const struct pl_routine *routine)
{
    return routine->definition != NULL ? 0 : pl_table_script_hash(&script->tables[routine->module_index]);
}

struct pl_table_script *pl_script_table(struct pl_script *script, struct pl_bytes name)
{
    for (uint32_t i = 0; i < script->file_count; i++)
        if (script->tables[i].module.table != NULL &&
            pl_bytes_equal(script->tables[i].module.table->name, name))
            return &script->tables[i];
    return NULL;
}

bool pl_script_module(const struct pl_script *script, uint32_t i, struct pl_script_module *out)
{
    if (i >= script->file_count || script->tables[i].definition != NULL)
        return false;
    *out = (struct pl_script_module){ &script->tables[i].module, script->tables[i].file, &script->files,
                                      script->sandbox };
    return true;
}

const struct pl_table *pl_table_script_definition(const struct pl_table_script *table)
{
    return table->module.table;
}

uint64_t pl_table_script_hash(const struct pl_table_script *table)
{
    return table->file->code_hash;
}

uint64_t pl_table_script_full_hash(const struct pl_table_script *table)
{
    return table->file->code_hash ^ table->file->additions_hash;
}

bool pl_table_script_may_use_terms(const struct pl_table_script *table)
{
    return table->file->may_use_terms;
}

uint32_t pl_table_script_line(const struct pl_table_script *table, const char *field)
{
    return pl_source_line_of_field(table->file->text, pl_str(field));
}

bool pl_script_needs_refresh(const struct pl_script *script)
{
    return script->sandbox == NULL || script->is_reset_due || pl_sandbox_is_exhausted(script->sandbox) ||
           pl_sandbox_was_interrupted(script->sandbox);
}

/* Run the files of the current component again. After a failure the whole state must be replaced. */
static bool load_component(struct pl_script *script)
{
    struct pl_reason why;
    int rc = 0;

    script->outlet.log = NULL;
    pl_variables_unload(script->variables);
    for (struct pl_table_script *table = script->tables; table < script->tables + script->file_count; table++)
        if (rc == 0 && table->definition == NULL && pl_variables_is_current(script->variables, table->file))
            rc = pl_sandbox_is_exhausted(script->sandbox) ? PL_ENOMEM : run_module(table, &why);
    script->outlet.log = script->log;
    return rc == 0 && finish_loading(script, &why) == 0 && pl_variables_save(script->variables);
}

static bool reset_variables(struct pl_script *script)
{
    script->is_reset_due = false;
    pl_sandbox_clear_interruption(script->sandbox);
    return pl_variables_restore(script->variables) || load_component(script);
}

int pl_script_refresh(struct pl_script *script, struct pl_reason *why)
{
    struct pl_reason inner;
    int rc;

    if (!pl_script_needs_refresh(script))
        return 0;
    if (script->sandbox != NULL && !pl_sandbox_is_exhausted(script->sandbox) && reset_variables(script))
        return 0;
    inner.text[0] = '\0';
    drop_state(script);
    script->outlet.log = NULL;
    rc = make_state(script, &inner);
    if (rc == 0)
        return 0;
    return pl_reason_set(why, rc == PL_ENOMEM ? rc : PL_ESCRIPT, "%s", pl_reason_text(&inner, rc));
}

/* Call this before each function of the module. */
static int enter(struct pl_table_script *table, struct pl_reason *why)
{
    int rc = pl_script_refresh(table->script, why);

    if (rc != 0 || table->definition != NULL)
        return rc;
    pl_variables_enter(table->script->variables, table->file);
    *pl_sandbox_rules(table->script->sandbox) = (struct pl_rules){ .module = table->file };
    return 0;
}

/* Log the failure of a function for its author too, because otherwise only a client sees it. */
static int tell(const struct pl_table_script *table, const char *kind, struct pl_bytes name, int rc,
                const struct pl_reason *why)
{
    char function[PL_TABLE_NAME_MAX + 32];

    if (rc != PL_ESCRIPT || table->script->log == NULL)
        return rc;
    snprintf(function, sizeof function, "%s%.*s", kind, (int)name.len, name.data);
    pl_script_log_failure(table->script->log, PL_LOG_ERROR, "a table's function failed",
                          table->module.table->name, pl_str(function), pl_reason_text(why, rc));
    return rc;
}

int pl_script_before_write(struct pl_table_script *table, struct pl_write_context *context,
                           const struct pl_item *old, const struct pl_item *new, struct pl_arena *arena,
                           struct pl_buf *buf, struct pl_item *out, bool *unchanged, struct pl_reason *why)
{
    int rc = enter(table, why);

    if (rc != 0)
        return rc;
    rc = pl_functions_before_write(&table->functions, context, old, new, arena, buf, out, unchanged, why);
    return redact(table->script, tell(table, "before_write", pl_str(""), rc, why), why);
}

int pl_script_condition(struct pl_table_script *table, uint32_t i, const struct pl_item *old,
                        const struct pl_item *new, const struct pl_value *args, bool *holds,
                        struct pl_reason *why)
{
    int rc = enter(table, why);

    if (rc != 0)
        return rc;
    rc = pl_functions_condition(&table->functions, i, old, new, args, holds, why);
    return redact(table->script, tell(table, "conditions.", table->module.table->conditions[i], rc, why),
                  why);
}

int pl_script_condition_named(struct pl_table_script *table, struct pl_bytes name, const struct pl_item *old,
                              const struct pl_item *new, const struct pl_value *args, bool *holds,
                              struct pl_reason *why)
{
    const struct pl_table *definition = table->module.table;

    for (uint32_t i = 0; i < definition->condition_count; i++)
        if (pl_bytes_equal(definition->conditions[i], name))
            return pl_script_condition(table, i, old, new, args, holds, why);
    return pl_reason_set(why, PL_EINVALID, "the table %.*s has no condition named %.*s",
                         (int)definition->name.len, definition->name.data, (int)name.len, name.data);
}

int pl_script_project(struct pl_table_script *table, uint32_t i, const struct pl_item *item,
                      struct pl_arena *arena, struct pl_buf *buf, struct pl_item *out,
                      enum pl_projected *kind, struct pl_reason *why)
{
    struct pl_reason error;
    int rc = enter(table, why);

    if (rc != 0)
        return rc;
    error.text[0] = '\0';
    if (table->definition == NULL)
        pl_sandbox_rules(table->script->sandbox)->project_error = &error;
    rc = pl_functions_project(&table->functions, i, table->module.table->indexes[i].global, item, arena, buf,
                              out, kind, why);
    if (table->definition == NULL)
        pl_sandbox_rules(table->script->sandbox)->project_error = NULL;
    /* If the function could catch this error, its entries would be wrong in silence. */
    if (error.text[0] != '\0' && rc != PL_ENOMEM) {
        pl_script_redact(table->script, &error);
        rc = pl_reason_set(why, PL_ESCRIPT, "%s", error.text);
        pl_rules_flag_error(why);
    }
    return tell(table, "indexes.", table->module.table->indexes[i].name, rc, why);
}

int pl_script_migrate(struct pl_table_script *table, struct pl_bytes name, const struct pl_item *item,
                      struct pl_arena *arena, struct pl_buf *buf, struct pl_item *out, bool *is_kept,
                      struct pl_reason *why)
{
    const struct pl_module *module = &table->module;
    uint32_t i = module->table->migration_count;
    int rc = enter(table, why);

    if (rc != 0)
        return rc;
    while (i > 0 && !pl_bytes_equal(module->table->migrations[i - 1].name, name))
        i--;
    rc = pl_functions_migrate(&table->functions, i == 0 ? LUA_NOREF : module->migrations[i - 1], item, arena,
                              buf, out, is_kept, why);
    return tell(table, "migrations.", name, rc, why);
}

int pl_script_trigger(struct pl_table_script *table, uint32_t i, struct pl_script_batch *batch,
                      const struct pl_db_callbacks *callbacks, struct pl_reason *why)
{
    int rc = enter(table, why);

    if (rc != 0)
        return rc;
    batch->db = &table->script->db;
    batch->db->callbacks = callbacks;
    rc = pl_functions_trigger(&table->functions, i, batch, why);
    batch->db->callbacks = NULL;
    return redact(table->script, rc, why);
}

int pl_script_trigger_named(struct pl_table_script *table, struct pl_bytes name,
                            struct pl_script_batch *batch, const struct pl_db_callbacks *callbacks,
                            struct pl_reason *why)
{
    const struct pl_table *definition = table->module.table;

    for (uint32_t i = 0; i < definition->trigger_count; i++)
        if (pl_bytes_equal(definition->triggers[i].name, name) &&
            definition->triggers[i].deliver == (batch->http != NULL) &&
            definition->triggers[i].is_lambda == batch->only_filters)
            return pl_script_trigger(table, i, batch, callbacks, why);
    return pl_reason_set(why, PL_ENOTFOUND, "the table %.*s has no trigger named %.*s",
                         (int)definition->name.len, definition->name.data, (int)name.len, name.data);
}

/* A thread with a budget leaves a load, or a large baseline, to the next refresh. Returns the cost of the reset. */
static uint32_t begin_reset(struct pl_script *script, struct pl_run_budget *budget)
{
    uint32_t cost = pl_variables_restore_cost(script->variables);

    if (budget == NULL || cost <= BUDGETED_COST_MAX) {
        if (pl_variables_restore(script->variables))
            return cost;
        cost = pl_variables_have_drawn(script->variables) ? pl_variables_load_cost(script->variables) : 0;
    } else if (pl_variables_have_drawn(script->variables)) {
        cost = pl_variables_load_cost(script->variables);
    }
    script->is_reset_due = true;
    if (budget != NULL)
        budget->deferred_values = cost;
    return cost;
}

/*
 * Each interruption lets a procedure spend as much on undoing its later runs as one reset costs. So it never pays much
 * more than with resets alone. The run of a job has effects that stay, and is never undone.
 */
static int run_routine(struct pl_script *script, struct pl_routine *routine, struct pl_routine_call *call,
                       struct pl_reason *why)
{
    struct pl_variables *variables = script->variables;
    bool may_undo = routine->undo_credit >= UNDO_CREDIT_MIN && routine->kind == PL_ROUTINE_PROCEDURE;
    uint32_t values_max = (uint32_t)routine->undo_credit / UNDO_GAIN_MIN, cost = 0;
    bool is_interrupted, is_saved;
    int rc;

    if (may_undo)
        pl_variables_prepare_undo(variables, routine->function,
                                  call->budget == NULL || values_max < BUDGETED_COST_MAX ? values_max
                                                                                         : BUDGETED_COST_MAX);
    rc = pl_functions_routine(script->sandbox, script->log, routine, &script->db, call, why);
    is_interrupted =
        pl_sandbox_was_interrupted(script->sandbox) && routine->definition == NULL && !script->is_scout;
    pl_sandbox_clear_interruption(script->sandbox);
    is_saved = may_undo && pl_variables_finish_undo(variables, is_interrupted, &cost);
    routine->undo_credit = may_undo && !is_saved ? 0 : routine->undo_credit - cost;
    if (is_interrupted && !is_saved)
        routine->undo_credit = begin_reset(script, call->budget);
    else if (is_interrupted)
        routine->undo_credit = pl_variables_have_drawn(variables) ? pl_variables_load_cost(variables)
                                                                  : pl_variables_restore_cost(variables);
    if (is_interrupted && pl_variables_have_read_seconds(variables))
        routine->undo_credit += UNDO_CREDIT_OF_SECONDS;
    return rc;
}

int pl_script_call_routine(struct pl_script *script, const struct pl_routine *routine,
                           struct pl_routine_call *call, const struct pl_db_callbacks *callbacks,
                           struct pl_reason *why)
{
    struct pl_buf held = { 0 };
    int rc = routine->definition != NULL ? pl_script_refresh(script, why)
                                         : enter(&script->tables[routine->module_index], why);

    if (rc != 0)
        return rc;
    script->db.callbacks = callbacks;
    script->outlet.held = call->budget != NULL ? &held : NULL;
    pl_sandbox_set_budget(script->sandbox, call->budget);
    rc = run_routine(script, (struct pl_routine *)routine, call, why); /* it belongs to the script */
    pl_sandbox_set_budget(script->sandbox, NULL);
    script->outlet.held = NULL;
    if (call->budget != NULL && !call->budget->is_abandoned)
        pl_log_write_held(script->log, &held);
    pl_buf_deinit(&held);
    script->db.callbacks = NULL;
    return redact(script, rc, why);
}

static struct pl_script *copy(const struct pl_script *script, struct pl_script_limits limits,
                              struct pl_clock clock)
{
    struct pl_script *made;

    limits.settings = script->limits.settings;
    limits.program = script->limits.program;
    limits.features = script->limits.features;
    made = new_script(&limits, clock, script->log, &script->files);
    if (made != NULL)
        made->has_loaded = true;
    return made;
}

int pl_script_clone(const struct pl_script *script, const struct pl_script_limits *limits,
                    struct pl_clock clock, struct pl_script **out, struct pl_reason *why)
{
    return load(copy(script, *limits, clock), out, why);
}

int pl_script_clone_lazily(const struct pl_script *script, const struct pl_script_limits *limits,
                           struct pl_clock clock, struct pl_script **out)
{
    struct pl_script *made = copy(script, *limits, clock);

    if (made == NULL)
        return PL_ENOMEM;
    made->is_lazy = true;
    *out = made;
    return 0;
}

bool pl_script_finish_clone(struct pl_script **script)
{
    struct pl_script *lazy = *script;
    struct pl_reason why = { 0 };

    if (!lazy->is_lazy)
        return true;
    if (pl_script_clone(lazy, &lazy->limits, lazy->clock, script, &why) != 0) {
        pl_script_log_once(lazy->log, "a thread cannot load the Lua modules", pl_str("Lua"), why.text);
        return false;
    }
    pl_script_free(lazy);
    return true;
}

static int load_scout(struct pl_script *script, struct pl_reason *why)
{
    struct pl_script *made;

    if (script->scout != NULL)
        return pl_script_refresh(script->scout, why);
    made = copy(script, script->limits, script->clock);
    if (made != NULL) {
        made->log = NULL;
        made->is_scout = true;
    }
    return load(made, &script->scout, why);
}

struct pl_script *pl_script_scout(struct pl_script *script, bool may_load)
{
    struct pl_reason why = { 0 };
    int rc = may_load && !script->has_scout_failed ? load_scout(script, &why) : 0;

    if (rc != 0) {
        script->has_scout_failed = true;
        pl_script_log_once(script->log, "a thread cannot load the Lua modules", pl_str("scouting runs"),
                           pl_reason_text(&why, rc));
    }
    return script->scout == NULL || pl_script_needs_refresh(script->scout) ? NULL : script->scout;
}

uint32_t pl_script_reset_scout(struct pl_script *script, struct pl_bytes procedure)
{
    struct pl_script *scout = script->scout;
    const struct pl_routine *routine = scout == NULL || pl_script_needs_refresh(scout)
                                           ? NULL
                                           : pl_script_find_routine(scout, PL_ROUTINE_PROCEDURE, procedure);
    struct pl_run_budget budget = { 0 };

    if (routine == NULL || routine->definition != NULL)
        return 0;
    pl_variables_enter(scout->variables, scout->tables[routine->module_index].file);
    return begin_reset(scout, &budget);
}

size_t pl_script_used_bytes(const struct pl_script *script)
{
    return script->sandbox == NULL ? 0 : pl_sandbox_used_bytes(script->sandbox);
}
