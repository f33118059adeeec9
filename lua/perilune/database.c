/* SPDX-License-Identifier: MIT */
#include "database.h"

#include "engine/script/db/bind_db.h"
#include "engine/script/db/call.h"
#include "engine/script/db/call_methods.h"
#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/library/bind_caller.h"
#include "engine/script/library/bind_errand.h"
#include "engine/script/library/bind_json.h"
#include "engine/script/library/bind_schedule.h"
#include "engine/script/modules/inheritance.h"
#include "injected.h"
#include "model/call_wait.h"
#include "tail.h"

#include <lauxlib.h>
#include <stdlib.h>

#define DATABASE_TYPE "perilune.database"

struct handle {
    struct pl_perilune *db;                 /* NULL: closed */
    struct pl_logger logger, script_logger; /* both write to stderr */
    struct pl_program program;
    struct pl_http_sender http;
    bool has_clock;
};

enum { PROGRAM_VALUE = PL_INJECTED_COUNT + 1 }; /* the last user value of a handle */

/* In the registry: all handles, as weak keys. A later one has a higher number as its value. */
static const char handles_key;

/* `db` may be NULL. */
static void refuse_inherited(lua_State *L, const struct pl_perilune *db)
{
    if (db != NULL && pl_perilune_is_inherited(db))
        luaL_error(L, "the database was opened before a fork, so only the parent process can use it");
}

void pl_database_refuse_inherited(lua_State *L, int arg)
{
    const struct handle *handle = lua_touserdata(L, arg);

    refuse_inherited(L, handle->db);
}

static struct handle *check_open(lua_State *L, int arg)
{
    struct handle *handle = pl_diagnostics_check_self(L, arg, DATABASE_TYPE);

    luaL_argcheck(L, handle->db != NULL, arg, "the database is closed");
    refuse_inherited(L, handle->db);
    return handle;
}

/* The engine is in the middle of its work while it calls a function of the program. */
static void refuse_within_function(lua_State *L, const struct handle *handle)
{
    if (handle->program.depth == 0)
        return;
    luaL_error(
        L,
        handle->program.callbacks != NULL
            ? "a trigger, procedure or job can only read and write items of its database"
            : "the database cannot be used within its before_write, conditions, projections, clock or http");
}

static struct pl_perilune *enter(lua_State *L, struct handle *handle)
{
    refuse_within_function(L, handle);
    if (handle->has_clock)
        pl_perilune_set_time(handle->db, pl_injected_time_ms(L, &handle->program));
    return handle->db;
}

struct pl_perilune *pl_database_check(lua_State *L, int arg)
{
    return enter(L, check_open(L, arg));
}

struct pl_perilune *pl_database_check_still_open(lua_State *L, int arg)
{
    return check_open(L, arg)->db;
}

bool pl_database_is_callable(lua_State *L, int index)
{
    if (luaL_getmetafield(L, index, "__call") == LUA_TNIL)
        return lua_isfunction(L, index);
    lua_pop(L, 1);
    return true;
}

/* ---- opening ---------------------------------------------------------------------------------------- */

/* The options of perilune.open() are the engine's settings, under their fields' names (base/settings.h). */
static const struct pl_setting *next_option(const struct pl_setting *row)
{
    while (row->name != NULL && row->embedded_most == 0)
        row++;
    return row->name == NULL ? NULL : row;
}

static void read_number(lua_State *L, const struct pl_setting *setting, uint64_t *out)
{
    int is_integer;
    lua_Integer value = lua_tointegerx(L, -1, &is_integer);

    if (!is_integer || value < 1 || (uint64_t)value > setting->embedded_most)
        luaL_error(L, "open: %s: expected an integer from 1 to %I, got %s", setting->field,
                   (LUAI_UACINT)setting->embedded_most, luaL_tolstring(L, -1, NULL));
    *out = (uint64_t)value;
}

static void read_text(lua_State *L, const struct pl_setting *setting, struct pl_engine_settings *out)
{
    struct pl_reason why = { 0 };
    const char *text;

    if (lua_type(L, -1) != LUA_TSTRING)
        luaL_error(L, "open: %s: expected a string, got %s", setting->field, luaL_typename(L, -1));
    text = lua_tostring(L, -1);
    if (setting->kind == PL_SETTING_TEXT)
        *(const char **)((char *)out + setting->place) = text;
    else if (pl_setting_read(setting, text, out, &why) != 0 && setting->kind == PL_SETTING_SYNC)
        luaL_error(L, "open: sync: expected \"always\", \"interval:MS\" or \"never\", got \"%s\"", text);
    else if (why.text[0] != '\0')
        luaL_error(L, "open: %s", why.text);
}

/* Pushes the option, because a text must stay on the stack as long as the settings are used. */
static void read_option(lua_State *L, const struct pl_setting *setting, struct pl_engine_settings *out)
{
    luaL_checkstack(L, 4, NULL);
    if (lua_getfield(L, 1, setting->field) == LUA_TNIL)
        return;
    if (pl_setting_is_number(setting))
        read_number(L, setting, (uint64_t *)((char *)out + setting->place));
    else
        read_text(L, setting, out);
}

static void refuse_option(lua_State *L, const char *name)
{
    const struct pl_setting *row = next_option(pl_engine_setting_rows);
    luaL_Buffer known;

    luaL_buffinit(L, &known);
    for (; row != NULL; row = next_option(row + 1)) {
        luaL_addstring(&known, luaL_bufflen(&known) > 0 ? ", " : "");
        luaL_addstring(&known, row->field);
    }
    luaL_pushresult(&known);
    luaL_error(L, "open: there is no option '%s'; there are %s, memory, clock, http and log", name,
               lua_tostring(L, -1));
}

/*
 * The lowest level that is written to stderr. By default that is all that modules log, and warnings of the
 * engine. The program knows that it has opened a database, so that is not logged.
 */
static void log_field(lua_State *L, int options, struct handle *handle)
{
    static const char *const words[] = { "debug", "info", "warn", "error", "off", NULL };
    int level = PL_LOG_INFO, top = lua_gettop(L);

    if (lua_istable(L, options) && lua_getfield(L, options, "log") != LUA_TNIL) {
        const char *text = lua_type(L, -1) == LUA_TSTRING ? lua_tostring(L, -1) : "";

        for (level = 0; words[level] != NULL && strcmp(words[level], text) != 0;)
            level++;
        if (words[level] == NULL)
            luaL_error(L, "open: log: expected \"debug\", \"info\", \"warn\", \"error\" or \"off\", got %s",
                       luaL_tolstring(L, -1, NULL));
    }
    lua_settop(L, top);
    handle->script_logger.least = (enum pl_log_level)level;
    handle->script_logger.out = level > PL_LOG_ERROR ? NULL : stderr;
    handle->logger = handle->script_logger;
    if (level == PL_LOG_INFO)
        handle->logger.least = PL_LOG_WARN;
}

static bool is_own_option(const char *name)
{
    return strcmp(name, "memory") == 0 || strcmp(name, "clock") == 0 || strcmp(name, "http") == 0 ||
           strcmp(name, "log") == 0;
}

static void check_known(lua_State *L, int options)
{
    for (lua_pushnil(L); lua_next(L, options) != 0; lua_pop(L, 1)) {
        const struct pl_setting *row = next_option(pl_engine_setting_rows);
        const char *name = lua_type(L, -2) == LUA_TSTRING ? lua_tostring(L, -2) : "";

        while (row != NULL && strcmp(name, row->field) != 0)
            row = next_option(row + 1);
        if (row == NULL && !is_own_option(name))
            refuse_option(L, luaL_tolstring(L, -2, NULL));
    }
}

static void read_options(lua_State *L, struct pl_perilune_options *out)
{
    if (lua_type(L, 1) == LUA_TSTRING) {
        out->settings.path = lua_tostring(L, 1);
        return;
    }
    luaL_argexpected(L, lua_istable(L, 1), 1, "string or table");
    check_known(L, 1);
    for (const struct pl_setting *row = next_option(pl_engine_setting_rows); row != NULL;
         row = next_option(row + 1))
        read_option(L, row, &out->settings);
    if (lua_getfield(L, 1, "memory") != LUA_TNIL && !lua_isboolean(L, -1))
        luaL_error(L, "open: memory: expected true or false, got %s", luaL_typename(L, -1));
    out->in_memory = lua_toboolean(L, -1);
    if (out->in_memory)
        luaL_argcheck(L, out->settings.path == NULL, 1, "path: a database in memory has none");
    else
        luaL_argcheck(L, out->settings.path != NULL, 1, "path: expected where the data directory is");
}

/* If the option is given, it becomes a user value of the handle on top of the stack. */
static bool take_function(lua_State *L, const char *name, int user_value)
{
    if (!lua_istable(L, 1))
        return false;
    if (lua_getfield(L, 1, name) == LUA_TNIL) {
        lua_pop(L, 1);
        return false;
    }
    if (!pl_database_is_callable(L, -1))
        luaL_error(L, "open: %s: expected a function, got %s", name, luaL_typename(L, -1));
    lua_setiuservalue(L, -2, user_value);
    return true;
}

/* The handle is on top of the stack. */
static void connect_program(lua_State *L, struct handle *handle, struct pl_perilune_options *options)
{
    pl_program_init(&handle->program, L, -1);
    lua_setiuservalue(L, -2, PROGRAM_VALUE);
    options->program = &handle->program;
    handle->http = (struct pl_http_sender){ .send = pl_injected_send, .state = &handle->program };
    if (take_function(L, "http", PL_INJECTED_HTTP))
        options->http = &handle->http;
    handle->has_clock = options->has_given_clock = take_function(L, "clock", PL_INJECTED_CLOCK);
    if (handle->has_clock)
        options->wall_ms = pl_injected_time_ms(L, &handle->program);
}

/* The handle is on top of the stack. */
static void register_handle(lua_State *L)
{
    lua_Integer highest = 0;

    lua_rawgetp(L, LUA_REGISTRYINDEX, &handles_key);
    for (lua_pushnil(L); lua_next(L, -2) != 0; lua_pop(L, 1))
        if (lua_tointeger(L, -1) > highest)
            highest = lua_tointeger(L, -1);
    lua_pushvalue(L, -2);
    lua_pushinteger(L, highest + 1);
    lua_rawset(L, -3);
    lua_pop(L, 1);
}

int pl_database_setting(lua_State *L)
{
    struct pl_bytes name, value = { 0 };
    lua_Integer highest = 0;

    name.data = luaL_checklstring(L, 1, &name.len);
    lua_rawgetp(L, LUA_REGISTRYINDEX, &handles_key);
    for (lua_pushnil(L); lua_next(L, -2) != 0; lua_pop(L, 1)) {
        const struct handle *handle = lua_touserdata(L, -2);

        if (handle->db != NULL && lua_tointeger(L, -1) > highest &&
            pl_perilune_setting(handle->db, name, &value))
            highest = lua_tointeger(L, -1);
    }
    if (highest == 0)
        lua_pushnil(L);
    else
        lua_pushlstring(L, value.data, value.len);
    return 1;
}

/* The most recently opened database has the keys of providers, and the settings to fetch them. */
static void check_token(lua_State *L, struct pl_errand *errand)
{
    int top = lua_gettop(L);
    lua_Integer highest = 0;

    lua_pushnil(L);
    lua_rawgetp(L, LUA_REGISTRYINDEX, &handles_key);
    for (lua_pushnil(L); lua_next(L, -2) != 0; lua_pop(L, 1)) {
        if (((const struct handle *)lua_touserdata(L, -2))->db != NULL && lua_tointeger(L, -1) > highest) {
            highest = lua_tointeger(L, -1);
            lua_copy(L, -2, top + 1);
        }
    }
    if (highest == 0)
        luaL_error(L, "perilune.check_jwt needs an open database, which fetches the provider's keys");
    pl_perilune_run_errand(pl_database_check(L, top + 1), errand);
    lua_settop(L, top);
}

int pl_database_open(lua_State *L)
{
    struct pl_perilune_options options = { 0 };
    struct pl_reason why = { 0 };
    struct handle *handle;
    int rc;

    pl_diagnostics_take_arguments(L, 1);
    read_options(L, &options);
    handle = lua_newuserdatauv(L, sizeof *handle, PROGRAM_VALUE);
    *handle =
        (struct handle){ .db = NULL }; /* closed first, opened second: an error in between leaks nothing */
    luaL_setmetatable(L, DATABASE_TYPE);
    log_field(L, 1, handle);
    luaL_checkstack(L, 4, NULL);
    connect_program(L, handle, &options);
    register_handle(L);
    options.logger = &handle->logger;
    options.script_logger = &handle->script_logger;
    rc = pl_perilune_open(&options, &handle->db, &why);
    return rc != 0 ? pl_call_fail(L, rc, &why) : 1;
}

/* ---- calls ------------------------------------------------------------------------------------------ */

/* These are the requests that a module's functions can make too. */
static bool is_for_items(enum pl_operation_name name)
{
    return name <= PL_OP_TRANSACT_WRITE || name == PL_OP_CALL;
}

/* A finalizer may have closed the database while the call's box was made, so check again. */
static void begin_call(lua_State *L, int arg, enum pl_operation_name name, struct pl_call *call)
{
    struct handle *handle = check_open(L, arg);
    struct pl_perilune_call *inner;

    if (handle->program.callbacks == NULL || !is_for_items(name))
        enter(L, handle);
    pl_call_end(call); /* the clock may have used the box, for another database */
    inner = pl_perilune_begin(handle->db, name);
    if (inner == NULL)
        luaL_error(L, "out of memory");
    call->is_of_program = pl_perilune_transaction(handle->db) == NULL;
    call->is_in_transaction = !call->is_of_program && pl_perilune_transaction(handle->db)->is_transaction;
    call->owner = inner;
    call->op = &inner->op;
    call->rows = &inner->rows;
}

static int run_call(lua_State *L, struct pl_call *call)
{
    struct pl_perilune_call *inner = call->owner;
    const struct pl_db_callbacks *transaction = pl_perilune_transaction(inner->db);
    int rc;

    refuse_inherited(L, inner->db);
    if (transaction != NULL)
        inner->site = pl_call_site_of(L);
    rc = pl_perilune_run(inner);
    call->lost = inner->running;
    refuse_inherited(L, inner->db); /* a function of the program may have forked during the call */
    if (transaction != NULL && transaction->aborted != NULL && *transaction->aborted)
        luaL_error(L, "%s", pl_reply_sentence(&call->op->reply)); /* db:transact returns the error */
    return rc;
}

static void end_call(struct pl_call *call)
{
    pl_perilune_end(call->owner);
}

static void refused(lua_State *L, struct pl_call *call, int rc)
{
    const struct pl_perilune_call *inner = call->owner;
    const struct pl_db_callbacks *transaction = pl_perilune_transaction(inner->db);

    if (transaction != NULL)
        transaction->refused(transaction->state, call->op, rc, pl_call_site_of(L));
}

static void failed(lua_State *L, struct pl_call *call, int rc)
{
    const struct pl_perilune_call *inner = call->owner;
    const struct pl_db_callbacks *transaction = pl_perilune_transaction(inner->db);

    if (transaction != NULL && transaction->failed != NULL)
        transaction->failed(transaction->state, call->op, rc, pl_call_site_of(L));
}

static const struct pl_table *find_table(const struct pl_call *call, struct pl_bytes name)
{
    const struct pl_perilune_call *inner = call->owner;

    return pl_db_find_table(pl_perilune_transaction(inner->db), name);
}

static bool hides_all_nulls(const struct pl_call *call)
{
    const struct pl_perilune_call *inner = call->owner;

    return (pl_perilune_features(inner->db) & PL_FEATURE_RELEASE_8) != 0;
}

static int wait_for_change(lua_State *L)
{
    return pl_db_wait(L, pl_perilune_transaction(check_open(L, 1)->db)) ? luaL_error(L, PL_WORDS_CALL_WAITS)
                                                                        : 0;
}

static struct handle *enter_unless_in_function(lua_State *L)
{
    struct handle *handle = check_open(L, 1);

    if (handle->program.callbacks == NULL)
        enter(L, handle);
    return handle;
}

static int schedule(lua_State *L)
{
    struct handle *handle = enter_unless_in_function(L);
    const struct pl_call_checker *checker = pl_schedule_find_checker(L);

    if (checker == NULL)
        checker = pl_perilune_call_checker(handle->db);
    return pl_schedule_add(L, pl_perilune_tables(handle->db), checker,
                           pl_clock_wall_ms(&handle->program.clock));
}

static int unschedule(lua_State *L)
{
    return pl_schedule_remove(L, pl_perilune_tables(enter_unless_in_function(L)->db));
}

static int open_session(lua_State *L)
{
    struct handle *handle = enter_unless_in_function(L);

    return pl_caller_open_session(L, pl_perilune_tables(handle->db),
                                  pl_clock_latest_wall_ms(&handle->program.clock));
}

static const struct pl_call_engine call_engine = { .begin = begin_call,
                                                   .run = run_call,
                                                   .end = end_call,
                                                   .refused = refused,
                                                   .failed = failed,
                                                   .find_table = find_table,
                                                   .hides_all_nulls = hides_all_nulls,
                                                   .transact = pl_database_transact };

/* ---- the handle ------------------------------------------------------------------------------------- */

static int close(lua_State *L)
{
    struct handle *handle = pl_diagnostics_check_self(L, 1, DATABASE_TYPE);
    struct pl_perilune *db = handle->db;

    refuse_within_function(L, handle);
    handle->db = NULL;
    pl_perilune_close(db);
    pl_program_deinit(&handle->program);
    lua_pushboolean(L, 1);
    return 1;
}

static int describe_handle(lua_State *L)
{
    struct handle *handle = luaL_checkudata(L, 1, DATABASE_TYPE);

    if (handle->db == NULL)
        lua_pushliteral(L, "perilune database (closed)");
    else if (pl_perilune_is_inherited(handle->db))
        lua_pushliteral(L, "perilune database (of the parent process)");
    else
        lua_pushfstring(L, "perilune database (%p)", (void *)handle->db);
    return 1;
}

static int answer(lua_State *L, int rc, const struct pl_reason *why)
{
    if (rc != 0)
        return pl_call_fail(L, rc, why);
    lua_pushboolean(L, 1);
    return 1;
}

static int reload(lua_State *L)
{
    struct pl_reason why = { 0 };

    return answer(L, pl_perilune_reload(pl_database_check(L, 1), &why), &why);
}

/* A definition has no text, so the position that begins a module's messages would say nothing. */
static void drop_position(struct pl_reason *why)
{
    const char *rest = strstr(why->text, ": ");

    if (rest != NULL && pl_bytes_has_prefix(pl_str(why->text), pl_str(PL_PROGRAM_MODULE ":")))
        memmove(why->text, rest + 2, strlen(rest + 2) + 1);
}

static int define(lua_State *L)
{
    struct handle *handle = check_open(L, 1);
    struct pl_program_definition *definition;
    struct pl_reason why = { 0 };
    int rc;

    luaL_checktype(L, 2, LUA_TTABLE);
    if (pl_perilune_transaction(enter(L, handle)) != NULL)
        return luaL_error(L, "define: it cannot be part of a transaction");
    rc = pl_program_read(&handle->program, L, 2, &definition, &why);
    if (rc == 0)
        rc = pl_perilune_define(handle->db, definition, &why);
    else
        pl_program_settle(&handle->program, false);
    if (rc == 0)
        pl_inheritance_warn(L, 2, true);
    drop_position(&why);
    return answer(L, rc, &why);
}

static int backup(lua_State *L)
{
    struct pl_reason why = { 0 };
    const char *path;

    check_open(L, 1);
    luaL_checktype(L, 2, LUA_TSTRING);
    path = lua_tostring(L, 2);
    luaL_argcheck(L, path[0] != '\0' && strlen(path) == lua_rawlen(L, 2), 2,
                  "expected the path of a directory");
    return answer(L, pl_perilune_backup(pl_database_check(L, 1), path, &why), &why);
}

/* The call is only a place for its memory: when Lua raises while the JSON is read, that frees it. */
static int check(lua_State *L)
{
    struct pl_call *call = pl_call_begin(L, 1, PL_OP_TABLES);
    int rc = pl_perilune_check(pl_database_check(L, 1), call->rows);

    return rc != 0 ? pl_call_fail(L, rc, NULL) : pl_lua_json_push_report(L, pl_buf_view(call->rows));
}

static int check_reload(lua_State *L)
{
    struct pl_reason why = { 0 };
    struct pl_call *call = pl_call_begin(L, 1, PL_OP_TABLES);
    int rc = pl_perilune_check_reload(pl_database_check(L, 1), call->rows, &why);

    return rc != 0 ? pl_call_fail(L, rc, &why) : pl_lua_json_push_report(L, pl_buf_view(call->rows));
}

static int stats(lua_State *L)
{
    const char *table = luaL_optstring(L, 2, "");
    struct pl_call *call = pl_call_begin(L, 1, PL_OP_TABLES);

    pl_perilune_stats(pl_database_check(L, 1), pl_str(table), call->rows);
    if (pl_buf_status(call->rows) != 0 || call->rows->len == 0)
        return pl_call_fail(L, PL_ENOMEM, NULL);
    if (table[0] != '\0' && pl_bytes_equal(pl_buf_view(call->rows), pl_str("{}")))
        pl_diagnostics_warn_caller(L, "stats is empty, because there is no such table: check its name");
    return pl_lua_json_push_report(L, pl_buf_view(call->rows));
}

static int identity(lua_State *L)
{
    char text[PL_NODE_DATABASE_ID_LEN + 1];

    pl_perilune_identity(pl_database_check_still_open(L, 1), text);
    lua_pushstring(L, text);
    return 1;
}

static const luaL_Reg methods[] = {
    { "tail", pl_tail_open },
    { "close", close },
    { "reload", reload },
    { "check", check },
    { "stats", stats },
    { "define", define },
    { "backup", backup },
    { "load", pl_database_load },
    { "check_reload", check_reload },
    { "identity", identity },
    { "pipeline", pl_database_pipeline },
    { "read", pl_database_read },
    { "subscribe", pl_database_subscribe },
    { "open_session", open_session },
    { "schedule", schedule },
    { "unschedule", unschedule },
    { "request", pl_database_request },
    { NULL, NULL },
};

static const luaL_Reg metamethods[] = {
    { "__gc", close },
    { "__close", close },
    { "__tostring", describe_handle },
    { NULL, NULL },
};

void pl_database_register(lua_State *L)
{
    static const struct pl_errand_host errand_host = { .check = check_token };

    pl_call_engine_set(L, &call_engine);
    pl_errand_host_set(L, &errand_host);
    pl_tail_register(L);
    lua_newtable(L);
    lua_newtable(L);
    lua_pushliteral(L, "k");
    lua_setfield(L, -2, "__mode");
    lua_setmetatable(L, -2);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &handles_key);
    luaL_newmetatable(L, DATABASE_TYPE);
    luaL_setfuncs(L, metamethods, 0);
    luaL_newlib(L, methods);
    luaL_setfuncs(L, pl_item_methods, 0);
    luaL_setfuncs(L, pl_page_methods, 0);
    luaL_setfuncs(L, pl_batch_methods, 0);
    luaL_setfuncs(L, pl_transaction_methods, 0);
    lua_pushcfunction(L, wait_for_change);
    lua_setfield(L, -2, "wait");
    lua_pushcfunction(L, pl_call_eval);
    lua_setfield(L, -2, "eval");
    luaL_setfuncs(L, pl_table_methods, 0);
    luaL_setfuncs(L, pl_dead_letter_methods, 0);
    pl_db_guard_methods(L);
    lua_setfield(L, -2, "__index");
    lua_pop(L, 1);
}
