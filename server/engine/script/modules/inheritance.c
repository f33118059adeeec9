/* SPDX-License-Identifier: MIT */
#include "engine/script/modules/inheritance.h"

#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/diagnostics/spelling.h"
#include "engine/script/modules/source.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_contents.h"
#include "model/table.h"

#include <lauxlib.h>

enum { STACK_SLOTS = 12, DEPTH_MAX = 16, ANCESTORS_MAX = 16, ENTRY_CHARGE_BYTES = 256 };

static bool has_own_field(lua_State *L, int table, const char *name)
{
    bool has;

    lua_pushstring(L, name);
    has = lua_rawget(L, table) != LUA_TNIL;
    lua_pop(L, 1);
    return has;
}

static bool has_parent(lua_State *L, int table)
{
    if (luaL_getmetafield(L, table, "__index") == LUA_TNIL)
        return false;
    lua_pop(L, 1);
    return true;
}

/* ---- the fields that are inherited ------------------------------------------------------------------ */

static bool is_name(lua_State *L, int index)
{
    size_t len = 0;
    const char *name = lua_type(L, index) == LUA_TSTRING ? lua_tolstring(L, index, &len) : "";

    return len > 0 && len <= PL_TABLE_NAME_MAX && strlen(name) == len && pl_bytes_is_utf8(pl_str(name));
}

/* The table is on top of the stack. */
static bool are_valid_conditions(lua_State *L)
{
    int table = lua_gettop(L);
    bool are_valid = false;

    for (lua_pushnil(L); lua_next(L, table) != 0; lua_pop(L, 1)) {
        are_valid = is_name(L, -2) && lua_isfunction(L, -1);
        if (!are_valid)
            break;
    }
    lua_settop(L, table);
    return are_valid;
}

/* The value on top of the stack is inherited under `name`. True if the definition stays valid with it. */
static bool can_inherit(lua_State *L, int definition, const char *name)
{
    if (!has_own_field(L, definition, "table"))
        return false;
    if (strcmp(name, "before_write") == 0)
        return lua_isfunction(L, -1);
    return strcmp(name, "conditions") == 0 && lua_istable(L, -1) && are_valid_conditions(L);
}

static void inherit(lua_State *L, int definition, const char *name)
{
    int copy = lua_gettop(L);

    if (!has_own_field(L, copy, name) && pl_contents_try_field(L, definition, name) != LUA_TNIL &&
        can_inherit(L, copy, name))
        lua_setfield(L, copy, name);
    lua_settop(L, copy);
}

void pl_inheritance_push_definition(lua_State *L, int index)
{
    index = lua_absindex(L, index);
    luaL_checkstack(L, STACK_SLOTS, NULL);
    if (!has_parent(L, index)) {
        lua_pushvalue(L, index);
        return;
    }
    pl_contents_push_own(L, index);
    inherit(L, index, "before_write");
    inherit(L, index, "conditions");
}

/* ---- the fields that are ignored -------------------------------------------------------------------- */

#define FIELD_NAME(name, ...) name,
static const char *const top_fields[] = { PL_TABLE_FIELDS(FIELD_NAME) "procedures", "jobs", NULL };
#undef FIELD_NAME

/* Of indexes, triggers, migrations, jobs, procedures, declared types and throughput. A test compares them with the readers' lists. */
static const char *const nested_fields[] = {
    "args",
    "batch",
    "batch_window_ms",
    "callers",
    "concurrency",
    "cron",
    "deliver",
    "dimensions",
    "distance",
    "fields",
    "filter",
    "filters",
    "from",
    "integer",
    "lambda",
    "max",
    "max_age",
    "max_age_s",
    "min",
    "name",
    "of",
    "on",
    "one_of",
    "ordered",
    "parallel",
    "partial",
    "paused",
    "partition_key",
    "project",
    "ranked",
    "raw",
    "read",
    "region",
    "result",
    "retries",
    "route",
    "run",
    "sort_key",
    "throughput",
    "type",
    "unique",
    "vector",
    "version",
    "write",
    "zone",
    "wait_for_handler",
    "language",
    "text",
    NULL,
};

bool pl_inheritance_knows_field(struct pl_bytes name)
{
    for (const char *const *field = top_fields; *field != NULL; field++)
        if (pl_bytes_equal(name, pl_str(*field)))
            return true;
    for (const char *const *field = nested_fields; *field != NULL; field++)
        if (pl_bytes_equal(name, pl_str(*field)))
            return true;
    return false;
}

/* Under any other name, an inherited function is a method of a class. */
#define FUNCTION_FIELDS " before_write deliver filter project run "

/* A class may have these for its own purposes. */
#define FIELDS_OF_CLASSES " name type "

/* Fields whose entries have names of the author's choice. In the first ones, those entries can be functions. */
#define FUNCTION_COLLECTIONS " conditions procedures "
#define COLLECTIONS          FUNCTION_COLLECTIONS "args attributes fields indexes jobs migrations triggers "

struct review {
    const struct pl_lua_file *file;
    struct pl_findings *findings; /* NULL: all ignored fields cause a warning */
    bool takes_functions;
    struct pl_reason ignored;    /* the paths of those fields, with commas */
    struct pl_reason first_path; /* of the table that inherits the first one */
};

/* A table inside the definition. */
struct place {
    const char *path;       /* "triggers.mail"; empty for the definition itself */
    const char *collection; /* its name if it is one of COLLECTIONS, and otherwise NULL */
    int depth;
};

/* The key is at `key`, and stays as it is. */
static const char *push_path(lua_State *L, const struct place *place, int key)
{
    if (lua_type(L, key) != LUA_TSTRING)
        return lua_pushfstring(L, "%s[%I]", place->path, (LUAI_UACINT)lua_tointeger(L, key));
    return lua_pushfstring(L, "%s%s%s", place->path, place->depth > 0 ? "." : "", lua_tostring(L, key));
}

/* `path` gives the line. */
static void warn(lua_State *L, const struct review *review, const char *path, const char *message)
{
    const struct pl_lua_file *file = review->file;
    int line;

    if (review->findings != NULL && pl_sandbox_of(L) == NULL)
        return; /* a program gets its warnings afterwards, at its own line */
    if (file == NULL) {
        pl_diagnostics_warn_caller(L, message);
        return;
    }
    line = (int)pl_source_line_of_field(file->text, pl_str(path));
    pl_diagnostics_warn_at(L, lua_pushfstring(L, "%s:%d", file->name, line), message);
}

static void add_finding(const struct review *review, const char *path, const char *message)
{
    const struct pl_lua_file *file = review->file;

    pl_findings_add(review->findings, file->code_hash, file->name,
                    pl_source_line_of_field(file->text, pl_str(path)), message);
}

/* Those that may be harmless get one warning together, because the log shows only one for each line. */
static void note_ignored(lua_State *L, struct review *review, const struct place *place, int key,
                         bool may_be_harmless)
{
    struct pl_reason before = review->ignored;
    const char *path = push_path(L, place, key);

    if (review->findings != NULL && !may_be_harmless) {
        add_finding(
            review, path,
            lua_pushfstring(L, "%s is inherited, and so is ignored: assign it in its own table", path));
        lua_pop(L, 2);
        return;
    }
    if (before.text[0] == '\0')
        pl_reason_set(&review->first_path, 0, "%s", place->path);
    pl_reason_set(&review->ignored, 0, "%s%s%s", before.text, before.text[0] == '\0' ? "" : ", ", path);
    lua_pop(L, 1);
}

static void review_known_fields(lua_State *L, struct review *review, const struct place *place)
{
    int table = lua_gettop(L);
    /* A default for every name is not meant as any one field. */
    bool has_default = pl_contents_try_field(L, table, "no_such_field") != LUA_TNIL;

    lua_settop(L, table);
    for (const char *const *name = place->depth == 0 ? top_fields : nested_fields; *name != NULL; name++) {
        int type = has_own_field(L, table, *name) ? LUA_TNIL : pl_contents_try_field(L, table, *name);
        bool is_method = type == LUA_TFUNCTION && !pl_source_is_among(pl_str(*name), FUNCTION_FIELDS);

        if (type != LUA_TNIL && !is_method &&
            !(review->takes_functions && place->depth == 0 && can_inherit(L, table, *name))) {
            bool is_off = !lua_toboolean(L, -1);

            lua_pushstring(L, *name);
            note_ignored(L, review, place, lua_gettop(L),
                         is_off || has_default || pl_source_is_among(pl_str(*name), FIELDS_OF_CLASSES));
        }
        lua_settop(L, table);
    }
}

/* Any name could be inherited, so this looks into the tables to which __index leads. */
static void review_entries(lua_State *L, struct review *review, const struct place *place)
{
    bool has_functions = pl_source_is_among(pl_str(place->collection), FUNCTION_COLLECTIONS);
    int table = lua_gettop(L), ancestor = table + 1, key = table + 2, value = table + 3;

    lua_pushvalue(L, table);
    for (int i = 0; i < ANCESTORS_MAX && luaL_getmetafield(L, ancestor, "__index") == LUA_TTABLE; i++) {
        lua_replace(L, ancestor);
        for (lua_pushnil(L); lua_next(L, ancestor) != 0; lua_settop(L, key)) {
            bool is_of_class = (lua_isfunction(L, value) && !has_functions) ||
                               (lua_type(L, key) == LUA_TSTRING && lua_tostring(L, key)[0] == '_');

            pl_sandbox_charge(L, ENTRY_CHARGE_BYTES);
            lua_pushvalue(L, key);
            if (!is_of_class && lua_rawget(L, table) == LUA_TNIL)
                note_ignored(L, review, place, key, has_functions); /* calling it is an error */
        }
    }
    lua_settop(L, table);
}

/* The table is on top of the stack. Its children come first, because an __index may add to the table that is being walked. */
static void review_table(lua_State *L, struct review *review, const struct place *place)
{
    int table = lua_gettop(L), key = table + 1, value = table + 2;

    luaL_checkstack(L, STACK_SLOTS, NULL);
    for (lua_pushnil(L); lua_next(L, table) != 0; lua_settop(L, key)) {
        const char *name = lua_type(L, key) == LUA_TSTRING ? lua_tostring(L, key) : "-";
        struct place inner = { .depth = place->depth + 1 };

        /* An __index may have added cycles since the definition was read. */
        pl_sandbox_charge(L, ENTRY_CHARGE_BYTES);
        if (!lua_istable(L, value) || inner.depth > DEPTH_MAX)
            continue;
        inner.path = push_path(L, place, key);
        if (place->collection == NULL && pl_source_is_among(pl_str(name), COLLECTIONS))
            inner.collection = name;
        lua_pushvalue(L, value);
        review_table(L, review, &inner);
    }
    if (place->depth > 0 && pl_contents_are_hidden(L, table))
        warn(L, review, place->path, lua_pushfstring(L, "%s: " PL_CONTENTS_HIDDEN, place->path));
    else if (place->collection != NULL)
        review_entries(L, review, place);
    else if (has_parent(L, table))
        review_known_fields(L, review, place);
}

/* The definition is on top of the stack. Its own misspelt fields are errors anyway. */
static void find_misspelt_hook(lua_State *L, const struct review *review)
{
    int table = lua_gettop(L), ancestor = table + 1, key = table + 2;

    if (!has_own_field(L, table, "table") || pl_contents_try_field(L, table, "before_write") != LUA_TNIL) {
        lua_settop(L, table);
        return;
    }
    lua_settop(L, table);
    lua_pushvalue(L, table);
    for (int i = 0; i < ANCESTORS_MAX && luaL_getmetafield(L, ancestor, "__index") == LUA_TTABLE; i++) {
        lua_replace(L, ancestor);
        for (lua_pushnil(L); lua_next(L, ancestor) != 0; lua_settop(L, key)) {
            const char *name = lua_type(L, key) == LUA_TSTRING ? lua_tostring(L, key) : "";

            pl_sandbox_charge(L, ENTRY_CHARGE_BYTES);
            if (name[0] != '_' && lua_isfunction(L, -1) &&
                pl_spelling_is_alike(pl_str(name), pl_str("before_write")))
                add_finding(
                    review, name,
                    lua_pushfstring(L, "the inherited function %s never runs: name it before_write", name));
        }
    }
    lua_settop(L, table);
}

static int review_definition(lua_State *L)
{
    struct review *review = lua_touserdata(L, 1);

    if (review->findings != NULL)
        find_misspelt_hook(L, review);
    review_table(L, review, &(struct place){ .path = "" });
    if (review->ignored.text[0] != '\0')
        warn(L, review, review->first_path.text,
             lua_pushfstring(L, "inherited fields are ignored, so assign these in their own table: %s",
                             review->ignored.text));
    return 0;
}

/* Whatever an __index does to the definition, a warning must not become an error. */
static void run_review(lua_State *L, int index, struct review *review)
{
    int top = lua_gettop(L);

    index = lua_absindex(L, index);
    luaL_checkstack(L, 3, NULL);
    lua_pushcfunction(L, review_definition);
    lua_pushlightuserdata(L, review);
    lua_pushvalue(L, index);
    if (lua_pcall(L, 2, 0, 0) == LUA_ERRMEM)
        pl_sandbox_fail_memory(L);
    lua_settop(L, top);
    pl_sandbox_check(L);
}

void pl_inheritance_check(lua_State *L, int index, const struct pl_lua_file *file,
                          struct pl_findings *findings)
{
    run_review(L, index, &(struct review){ .file = file, .findings = findings, .takes_functions = true });
}

void pl_inheritance_warn(lua_State *L, int index, bool takes_functions)
{
    run_review(L, index, &(struct review){ .takes_functions = takes_functions });
}
