/* SPDX-License-Identifier: MIT */
#include "engine/script/modules/module.h"

#include "engine/script/diagnostics/load_checks.h"
#include "engine/script/diagnostics/sentence.h"
#include "engine/script/modules/closure_hash.h"
#include "engine/script/modules/require.h"
#include "engine/script/modules/source.h"
#include "engine/script/sandbox/variables.h"
#include "model/definition_reader.h"

#include <cjson/cJSON.h>
#include <lauxlib.h>
#include <stdlib.h>

/*
 * One run, in the order in which it happens, inside one protected call:
 *
 *     load ─▸ run ─▸ read_definition (Lua ─▸ cJSON ─▸ pl_table) ─▸ find_functions
 *
 * Everything that is allocated is reachable from this struct at once, so that a Lua error leaks nothing.
 */
struct run {
    struct pl_module *module;
    const struct pl_lua_file *file;
    cJSON *definition;
    struct pl_table *table;       /* of a first run, until it is known to be valid */
    struct pl_findings *findings; /* NULL: nothing is checked */
    struct pl_buf unknown;        /* a struct pl_reason for each unknown field */
    uint32_t values_left;
    int rc;
    struct pl_reason *why;
};

enum { DEFINITION_DEPTH_MAX = 16, DEFINITION_VALUES_MAX = 20000, PATH_MAX_BYTES = 256 };

/* A field's path while the definition is read, such as "indexes.ByUser". */
struct path {
    char text[PATH_MAX_BYTES];
    size_t len;
};

static void path_push(struct path *path, const char *separator, const char *name)
{
    int written = snprintf(path->text + path->len, sizeof path->text - path->len, "%s%s",
                           path->len == 0 ? "" : separator, name);

    path->len += (size_t)written;
    if (path->len >= sizeof path->text)
        path->len = sizeof path->text - 1;
}

static void path_cut(struct path *path, size_t len)
{
    path->len = len;
    path->text[len] = '\0';
}

/* `file:line: path: sentence`. The line is found by looking for the field in the text. */
static int wrong(struct run *run, const struct path *path, const char *sentence)
{
    run->rc =
        pl_reason_set(run->why, PL_ECONFIG, "%s:%u: %s%s%s", run->file->name,
                      (unsigned)pl_source_line_of_field(run->file->text, pl_bytes(path->text, path->len)),
                      path->text, path->len > 0 ? ": " : "", sentence);
    return run->rc;
}

static int out_of_memory(struct run *run)
{
    run->rc = pl_reason_set(run->why, PL_ENOMEM, "%s", pl_error_sentence(PL_ENOMEM));
    return run->rc;
}

static int convert(lua_State *L, struct run *run, int index, struct path *path, int depth, cJSON **out);

/* Add `value` to the array or object `to`, which is already reachable from `run`. */
static int attach(struct run *run, cJSON *to, const char *name, cJSON *value)
{
    bool attached = name == NULL ? cJSON_AddItemToArray(to, value) : cJSON_AddItemToObject(to, name, value);

    if (attached)
        return 0;
    cJSON_Delete(value);
    return out_of_memory(run);
}

static int convert_list(lua_State *L, struct run *run, int index, struct path *path, int depth, cJSON *list)
{
    lua_Integer count = (lua_Integer)lua_rawlen(L, index);

    for (lua_Integer i = 1; i <= count; i++) {
        size_t len = path->len;
        cJSON *value = NULL;
        char place[32];
        int rc;

        snprintf(place, sizeof place, "[%lld]", (long long)i);
        path_push(path, "", place);
        lua_rawgeti(L, index, i);
        rc = convert(L, run, lua_gettop(L), path, depth + 1, &value);
        lua_pop(L, 1);
        if (rc == 0)
            rc = attach(run, list, NULL, value);
        if (rc != 0)
            return rc;
        path_cut(path, len);
    }
    return 0;
}

static int convert_fields(lua_State *L, struct run *run, int index, struct path *path, int depth,
                          cJSON *object)
{
    lua_pushnil(L);
    while (lua_next(L, index) != 0) {
        size_t len = path->len;
        cJSON *value = NULL;
        const char *name;
        int rc;

        if (lua_type(L, -2) != LUA_TSTRING)
            return wrong(run, path, "expected field names that are strings");
        name = lua_tostring(L, -2);
        if (strlen(name) != lua_rawlen(L, -2) || !pl_bytes_is_utf8(pl_str(name)))
            return wrong(run, path, "expected field names of UTF-8 text without zero bytes");
        path_push(path, ".", name);
        rc = convert(L, run, lua_gettop(L), path, depth + 1, &value);
        if (rc == 0)
            rc = attach(run, object, name, value);
        if (rc != 0)
            return rc;
        path_cut(path, len);
        lua_pop(L, 1);
    }
    return 0;
}

static int convert_string(lua_State *L, struct run *run, int index, struct path *path, cJSON **out)
{
    struct pl_bytes text;

    text.data = lua_tolstring(L, index, &text.len);
    if (strlen(text.data) != text.len || !pl_bytes_is_utf8(text))
        return wrong(run, path, "expected UTF-8 text without zero bytes");
    *out = cJSON_CreateString(text.data);
    return *out != NULL ? 0 : out_of_memory(run);
}

static int convert_table(lua_State *L, struct run *run, int index, struct path *path, int depth, cJSON **out)
{
    bool list = lua_rawlen(L, index) > 0;
    cJSON *made;
    int rc;

    if (depth > DEFINITION_DEPTH_MAX || !lua_checkstack(L, 6))
        return wrong(run, path, "the table nests too deep, or contains itself");
    made = list ? cJSON_CreateArray() : cJSON_CreateObject();
    if (made == NULL)
        return out_of_memory(run);
    rc = list ? convert_list(L, run, index, path, depth, made)
              : convert_fields(L, run, index, path, depth, made);
    if (rc != 0) {
        cJSON_Delete(made);
        return rc;
    }
    *out = made;
    return 0;
}

static int convert_function(struct run *run, cJSON **out)
{
    cJSON *made = cJSON_CreateObject();

    if (made == NULL || cJSON_AddTrueToObject(made, "$function") == NULL) {
        cJSON_Delete(made);
        return out_of_memory(run);
    }
    *out = made;
    return 0;
}

/* It uses only raw access, so nothing here raises and no code of the script runs. */
static int convert(lua_State *L, struct run *run, int index, struct path *path, int depth, cJSON **out)
{
    char sentence[96];

    if (run->values_left-- == 0)
        return wrong(run, path, "the definition has too many values");
    switch (lua_type(L, index)) {
    case LUA_TTABLE:
        return convert_table(L, run, index, path, depth, out);
    case LUA_TFUNCTION:
        return convert_function(run, out);
    case LUA_TSTRING:
        return convert_string(L, run, index, path, out);
    case LUA_TNUMBER:
        *out = cJSON_CreateNumber(lua_tonumber(L, index));
        return *out != NULL ? 0 : out_of_memory(run);
    case LUA_TBOOLEAN:
        *out = cJSON_CreateBool(lua_toboolean(L, index));
        return *out != NULL ? 0 : out_of_memory(run);
    default:
        snprintf(sentence, sizeof sentence, "expected data or a function, got a %s", luaL_typename(L, index));
        return wrong(run, path, sentence);
    }
}

/* The check of a table's definition knows only the table's own fields. */
static const char *hint_for(const struct run *run, struct pl_bytes field, const struct pl_reason *why)
{
    if (memchr(field.data, '.', field.len) != NULL || strstr(why->text, "no such field") == NULL)
        return "";
    return cJSON_HasObjectItem(run->definition, "table")
               ? ", procedures, jobs"
               : ", procedures, jobs. If this is shared code, require it or move it to a subfolder";
}

/* A description of an attached table has all fields, but its module has only functions. */
static int check_attached(const cJSON *definition, struct pl_reason *why)
{
    if (!cJSON_IsTrue(cJSON_GetObjectItemCaseSensitive(definition, "attach")))
        return 0;
    for (const cJSON *field = definition->child; field != NULL; field = field->next)
        if (strcmp(field->string, "table") != 0 &&
            pl_table_field_has(field->string,
                               PL_TABLE_FIELD_FIXED | PL_TABLE_FIELD_SHARED | PL_TABLE_FIELD_OF_ONE_REGION))
            return pl_reason_set(
                why, PL_EINVALID,
                "%s: a module with attach leaves the table's definition alone: remove this field, or attach",
                field->string);
    return 0;
}

/* The message does not quote the URL, which may be a secret. */
static int check_lambdas(const struct pl_table *table, struct pl_reason *why)
{
    for (uint32_t i = 0; table != NULL && i < table->trigger_count; i++) {
        const struct pl_trigger *trigger = &table->triggers[i];

        if (trigger->is_lambda && !pl_bytes_has_prefix(trigger->url, pl_str("http://")) &&
            !pl_bytes_has_prefix(trigger->url, pl_str("https://")))
            return pl_reason_set(why, PL_EINVALID,
                                 "triggers.%.*s.lambda: expected a URL that begins with http:// or https://",
                                 (int)trigger->name.len, trigger->name.data);
    }
    return 0;
}

static int read_fields(struct run *run, struct pl_reason *why)
{
    struct pl_definition_reader reader = { .functions = true, .why = why, .unknown = &run->unknown };
    int rc = pl_routines_take(&reader, run->definition, &run->module->routines);

    if (rc == 0 && cJSON_IsObject(run->definition))
        rc = pl_definition_check_table_fields(&reader, run->definition);
    if (rc == 0)
        rc = check_attached(run->definition, why);
    if (rc == 0 && (run->module->routines.all == NULL || run->definition->child != NULL))
        rc = pl_definition_read_table(reader, run->definition, &run->table);
    return rc != 0 ? rc : check_lambdas(run->table, why);
}

/* `why` begins with a field's path. Add the hint to it, and return the field's line. */
static uint32_t explain(const struct run *run, struct pl_reason *why)
{
    struct pl_reason plain = *why;
    struct pl_bytes place = pl_bytes(plain.text, strcspn(plain.text, ": "));

    pl_reason_set(why, 0, "%s%s", plain.text, hint_for(run, place, &plain));
    return pl_source_line_of_field(run->file->text, place);
}

/* Accepted code may have fields of an earlier release, so those are findings. A misspelt field best explains any other error. */
static int read_definition(lua_State *L, struct run *run)
{
    struct pl_reason why = { 0 }, *unknown;
    struct path path = { .len = 0 };
    uint32_t line;
    int rc = convert(L, run, lua_gettop(L), &path, 0, &run->definition);

    if (rc != 0)
        return rc;
    rc = read_fields(run, &why);
    if (rc == PL_ENOMEM || pl_buf_status(&run->unknown) != 0)
        return out_of_memory(run);
    unknown = (void *)run->unknown.data;
    if (rc != 0) {
        why = run->unknown.len > 0 ? *unknown : why;
        line = explain(run, &why);
        return run->rc = pl_reason_set(run->why, PL_ECONFIG, "%s:%u: %s", run->file->name, (unsigned)line,
                                       pl_reason_text(&why, rc));
    }
    for (size_t i = 0; run->findings != NULL && i < run->unknown.len / sizeof *unknown; i++) {
        line = explain(run, &unknown[i]);
        pl_findings_add(run->findings, run->file->code_hash, run->file->name, line, unknown[i].text);
    }
    return 0;
}

/* Push table[name], raw, when there is a table; else nil. */
static void push_field(lua_State *L, int index, struct pl_bytes name)
{
    if (!lua_istable(L, index)) {
        lua_pushnil(L);
        return;
    }
    index = lua_absindex(L, index);
    lua_pushlstring(L, name.data, name.len);
    lua_rawget(L, index);
}

/* Pop a value and return a reference to it when it is a function. */
static int take_function(lua_State *L)
{
    if (lua_isfunction(L, -1))
        return pl_sandbox_of(L) != NULL ? pl_variables_ref(L) : luaL_ref(L, lua_upvalueindex(1));
    lua_pop(L, 1);
    return LUA_NOREF;
}

/* The module's table is on top. */
static void find_functions(lua_State *L, struct pl_module *module)
{
    const struct pl_table *table = module->table;

    push_field(L, -1, pl_str("before_write"));
    module->before_write = take_function(L);
    push_field(L, -1, pl_str("conditions"));
    for (uint32_t i = 0; i < table->condition_count; i++) {
        push_field(L, -1, table->conditions[i]);
        module->conditions[i] = take_function(L);
    }
    lua_pop(L, 1);
    push_field(L, -1, pl_str("indexes"));
    for (uint32_t i = 0; i < table->index_count; i++) {
        push_field(L, -1, table->indexes[i].name);
        push_field(L, -1, pl_str("project"));
        module->projects[i] = take_function(L);
        lua_pop(L, 1);
    }
    lua_pop(L, 1);
    push_field(L, -1, pl_str("migrations"));
    for (uint32_t i = 0; i < table->migration_count && lua_istable(L, -1); i++) {
        lua_rawgeti(L, -1, i + 1);
        push_field(L, -1, pl_str("run"));
        /* After the first run, other threads may read the table. */
        if (table->migrations[i].code_hash == 0 && lua_isfunction(L, -1))
            table->migrations[i].code_hash = pl_closure_hash_logic(L, -1, 1);
        module->migrations[i] = take_function(L);
        lua_pop(L, 1);
    }
    lua_pop(L, 1);
    push_field(L, -1, pl_str("triggers"));
    for (uint32_t i = 0; i < table->trigger_count; i++) {
        push_field(L, -1, table->triggers[i].name);
        push_field(L, -1, pl_str(table->triggers[i].deliver ? "deliver" : "run"));
        module->runs[i] = take_function(L);
        push_field(L, -1, pl_str("filter"));
        module->filters[i] = take_function(L);
        lua_pop(L, 1);
    }
    lua_pop(L, 1);
}

/* The module's table is on top. */
static void find_routine(lua_State *L, const struct run *run, struct pl_routine *routine)
{
    const char *field = pl_routine_field(routine->kind);
    char path[PATH_MAX_BYTES];
    int top = lua_gettop(L);

    snprintf(path, sizeof path, "%s.%s", field, routine->name);
    routine->file = run->file->name;
    routine->line = pl_source_line_of_field(run->file->text, pl_str(path));
    push_field(L, -1, pl_str(field));
    push_field(L, -1, pl_str(routine->name));
    if (lua_istable(L, -1))
        push_field(L, -1, pl_str("run"));
    routine->function = take_function(L);
    lua_settop(L, top);
}

static int *new_references(uint32_t count)
{
    int *references = malloc(sizeof *references * (count > 0 ? count : 1));

    if (references == NULL)
        return NULL;
    for (uint32_t i = 0; i < count; i++)
        references[i] = LUA_NOREF;
    return references;
}

/* The module takes the table only when there is memory for its functions too. */
static int keep_table(struct run *run)
{
    struct pl_module *module = run->module;

    if (run->table == NULL)
        return 0;
    module->conditions = new_references(run->table->condition_count);
    module->projects = new_references(run->table->index_count);
    module->runs = new_references(run->table->trigger_count);
    module->filters = new_references(run->table->trigger_count);
    module->migrations = new_references(run->table->migration_count);
    if (module->migrations == NULL || module->conditions == NULL || module->projects == NULL ||
        module->runs == NULL || module->filters == NULL)
        return out_of_memory(run);
    module->table = run->table;
    run->table = NULL;
    return 0;
}

static bool has_field(lua_State *L, int index, const char *name, int type)
{
    bool has;

    push_field(L, index, pl_str(name));
    has = lua_type(L, -1) == type;
    lua_pop(L, 1);
    return has;
}

bool pl_module_is_definition(lua_State *L, int index)
{
    return has_field(L, index, "table", LUA_TSTRING) || has_field(L, index, "partition_key", LUA_TSTRING) ||
           has_field(L, index, "procedures", LUA_TTABLE) || has_field(L, index, "jobs", LUA_TTABLE);
}

/* The module's table is the only value on the stack. */
static int take_module(lua_State *L, struct run *run)
{
    bool is_first_run = !run->module->is_read;

    pl_inheritance_push_definition(L, 1);
    if (is_first_run && (read_definition(L, run) != 0 || keep_table(run) != 0))
        return 0;
    lua_settop(L, 2);
    if (run->findings != NULL)
        pl_load_checks_run(L, run->file, run->module, run->findings);
    run->module->is_read = true;
    if (run->module->table != NULL)
        find_functions(L, run->module);
    for (uint32_t i = 0; i < run->module->routines.count; i++)
        find_routine(L, run, &run->module->routines.all[i]);
    if (is_first_run)
        pl_inheritance_check(L, 1, run->file, run->findings);
    return 0;
}

static int body(lua_State *L)
{
    struct run *run = lua_touserdata(L, 1);
    struct path nowhere = { .len = 0 };

    lua_settop(L, 0);
    pl_require_file(L, run->file);
    if (run->file->is_required && !pl_module_is_definition(L, 1))
        return 0; /* shared code next to the modules */
    if (!lua_istable(L, 1)) {
        wrong(run, &nowhere, "expected the file to return the table's definition");
        return 0;
    }
    return take_module(L, run);
}

static int end_run(struct run *run, int rc)
{
    cJSON_Delete(run->definition);
    pl_buf_deinit(&run->unknown);
    if (run->table != NULL)
        pl_table_unref(run->table);
    return rc != 0 ? rc : run->rc;
}

int pl_module_run(struct pl_module *module, struct pl_sandbox *sandbox, const struct pl_lua_file *file,
                  uint32_t time_ms, struct pl_findings *findings, struct pl_reason *why)
{
    struct run run = {
        .module = module, .file = file, .findings = findings, .values_left = DEFINITION_VALUES_MAX, .why = why
    };
    int rc = pl_sandbox_call(sandbox, time_ms, body, &run, why);

    if (rc == PL_ESCRIPT || rc == PL_EREJECTED) {
        rc = PL_ECONFIG; /* the sentence is the script's own, and has its line */
        pl_sentence_name_file(why, file->name);
    }
    return end_run(&run, rc);
}

/* Its upvalue is the table for the references. */
static int read_body(lua_State *L)
{
    struct run *run = lua_touserdata(L, 2);

    lua_settop(L, 1);
    return take_module(L, run);
}

int pl_module_read(struct pl_module *module, lua_State *L, const struct pl_lua_file *file,
                   struct pl_reason *why)
{
    struct pl_findings findings = { 0 };
    struct run run = { .module = module,
                       .file = file,
                       .findings = &findings,
                       .values_left = DEFINITION_VALUES_MAX,
                       .why = why };

    lua_insert(L, -2);
    lua_pushcclosure(L, read_body, 1);
    lua_insert(L, -2);
    lua_pushlightuserdata(L, &run);
    if (lua_pcall(L, 2, 0, 0) != LUA_OK) {
        lua_pop(L, 1);
        out_of_memory(&run); /* nothing else raises there */
    } else if (pl_buf_status(&findings.all) != 0) {
        out_of_memory(&run);
    } else if (pl_findings_count(&findings) > 0) {
        run.rc = pl_reason_set(why, PL_ECONFIG, "%s", pl_findings_at(&findings, 0)->message.text);
    }
    pl_buf_deinit(&findings.all);
    return end_run(&run, 0);
}

void pl_module_deinit(struct pl_module *module)
{
    if (module->table != NULL)
        pl_table_unref(module->table);
    free(module->routines.all);
    pl_arena_deinit(&module->routines.arena);
    free(module->conditions);
    free(module->projects);
    free(module->migrations);
    free(module->runs);
    free(module->filters);
    *module = (struct pl_module){ .before_write = LUA_NOREF };
}
