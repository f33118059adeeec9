/* SPDX-License-Identifier: MIT */
#include "engine/script/db/bind_db.h"

#include "engine/script/db/call.h"
#include "engine/script/db/call_methods.h"
#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/diagnostics/rules.h"
#include "engine/script/library/bind_caller.h"
#include "engine/script/library/bind_schedule.h"
#include "engine/script/modules/source.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_number.h"
#include "engine/script/values/bind_stored.h"
#include "model/call_wait.h"

#include <lauxlib.h>
#include <math.h>
#include <stddef.h>
#include <stdlib.h>

#define DB_TYPE "perilune.db"

enum { BEGUN_MAX = 16, KEPT_BYTES_MAX = 256 << 10 };

/* One request, with its memory. It is on the list of spares, or in a call's box on Lua's stack. */
struct pl_db_request {
    struct pl_db *db;
    struct pl_db_request *next;
    struct pl_operation op;
    struct pl_buf rows;
};

/* The userdata that Lua has as `db`. */
struct box {
    struct pl_loan *loan;
    uint64_t call;
    struct pl_db *db;
};

static void free_request(struct pl_db_request *request)
{
    pl_operation_deinit(&request->op);
    pl_buf_deinit(&request->rows);
    free(request);
}

void pl_db_deinit(struct pl_db *db)
{
    while (db->spare != NULL) {
        struct pl_db_request *request = db->spare;

        db->spare = request->next;
        free_request(request);
    }
    *db = (struct pl_db){ 0 };
}

/* ---- requests --------------------------------------------------------------------------------------- */

static struct pl_db *check_db(lua_State *L, int arg)
{
    struct box *box = pl_diagnostics_check_self(L, arg, DB_TYPE);

    luaL_argcheck(L, box->call == box->loan->call && box->db->callbacks != NULL, arg,
                  "db used after its function returned");
    return box->db;
}

/* Finding the type by its name takes long, so the call remembers its metatable. The registry keeps that alive. */
static struct pl_db *check_db_of_call(lua_State *L, int arg, struct pl_call *call)
{
    const struct box *box = lua_type(L, arg) == LUA_TUSERDATA ? lua_touserdata(L, arg) : NULL;
    const void *type = NULL;
    struct pl_db *db;

    if (box != NULL && lua_getmetatable(L, arg)) {
        type = lua_topointer(L, -1);
        lua_pop(L, 1);
    }
    if (type != NULL && type == call->db_type && box->call == box->loan->call && box->db->callbacks != NULL)
        return box->db;
    db = check_db(L, arg);
    call->db_type = type;
    return db;
}

static struct pl_db_request *take_request(struct pl_db *db)
{
    struct pl_db_request *request = db->spare;

    if (request == NULL)
        return calloc(1, sizeof *request);
    db->spare = request->next;
    return request;
}

static void begin(lua_State *L, int arg, enum pl_operation_name name, struct pl_call *call)
{
    struct pl_db *db = check_db_of_call(L, arg, call);
    struct pl_db_request *request;

    /*
     * The box of a call that raised is kept until it is collected. Lua does not count its memory, so ask for
     * a collection.
     */
    if (db->begun >= BEGUN_MAX)
        lua_gc(L, LUA_GCCOLLECT);
    request = take_request(db);
    if (request == NULL) {
        pl_sandbox_fail_memory(L);
        luaL_error(L, "out of memory");
    }
    request->db = db;
    request->next = NULL;
    request->op.name = name; /* it is new, or end() has reset it */
    pl_buf_clear(&request->rows);
    db->begun++;
    call->owner = request;
    call->op = &request->op;
    call->rows = &request->rows;
    call->skips_blind_writes = db->callbacks->skips_blind_writes;
    call->is_of_procedure = db->callbacks->wait != NULL;
    call->is_in_transaction = call->is_of_procedure || db->callbacks->is_transaction;
}

static int keep_row(struct pl_operation *op, struct pl_item item)
{
    struct pl_operation *asked = op->parent != NULL ? op->parent : op;
    struct pl_db_request *request = pl_container_of(asked, struct pl_db_request, op);

    pl_rows_append(&request->rows, op, item);
    return pl_buf_status(&request->rows);
}

int pl_db_refuse_waiting_call(struct pl_operation *call)
{
    return pl_operation_refuse(call, PL_EINVALID,
                               "wait_ms is only for clients: a module's function cannot wait for a call");
}

static int run(lua_State *L, struct pl_call *call)
{
    struct pl_db_request *request = call->owner;
    const struct pl_db_callbacks *callbacks = request->db->callbacks;
    int rc;

    if (callbacks == NULL)
        return pl_operation_refuse(&request->op, PL_ECLOSED, "db used after its function returned");
    if (pl_call_wait_ms(&request->op) > 0)
        return pl_db_refuse_waiting_call(&request->op);
    request->op.row = keep_row;
    rc = callbacks->run(callbacks->state, &request->op, pl_call_site_of(L));
    if (callbacks->aborted != NULL && *callbacks->aborted && rc == PL_ECONFLICT)
        pl_sandbox_restart(L);
    else if (callbacks->aborted != NULL && *callbacks->aborted)
        pl_sandbox_abort(L);
    if (callbacks->paused_ms != NULL && *callbacks->paused_ms > 0)
        pl_sandbox_extend(L, *callbacks->paused_ms);
    pl_sandbox_charge_slow(L, PL_WORK_OF_REQUEST);
    return rc;
}

static void refused(lua_State *L, struct pl_call *call, int rc)
{
    struct pl_db_request *request = call->owner;
    const struct pl_db_callbacks *callbacks = request->db->callbacks;

    if (callbacks != NULL)
        callbacks->refused(callbacks->state, &request->op, rc, pl_call_site_of(L));
}

static void failed(lua_State *L, struct pl_call *call, int rc)
{
    struct pl_db_request *request = call->owner;
    const struct pl_db_callbacks *callbacks = request->db->callbacks;

    if (callbacks != NULL && callbacks->failed != NULL)
        callbacks->failed(callbacks->state, &request->op, rc, pl_call_site_of(L));
}

static void call_failed(lua_State *L, struct pl_call *call, int rc)
{
    struct pl_db_request *request = call->owner;
    const struct pl_db_callbacks *callbacks = request->db->callbacks;
    const char *message;

    if (callbacks == NULL || callbacks->call_failed == NULL)
        return;
    message = callbacks->call_failed(callbacks->state, &request->op, rc, pl_call_site_of(L));
    if (message == NULL)
        return;
    pl_call_end(call);
    lua_pushstring(L, message);
    lua_error(L);
}

const struct pl_table *pl_db_find_table(const struct pl_db_callbacks *callbacks, struct pl_bytes name)
{
    return callbacks == NULL || callbacks->tables == NULL
               ? NULL
               : pl_tables_find(callbacks->tables(callbacks->state), name);
}

static const struct pl_table *find_table(const struct pl_call *call, struct pl_bytes name)
{
    const struct pl_db_request *request = call->owner;

    return pl_db_find_table(request->db->callbacks, name);
}

static bool hides_all_nulls(const struct pl_call *call)
{
    return pl_stored_hides_all_nulls(call->sandbox);
}

static void end(struct pl_call *call)
{
    struct pl_db_request *request = call->owner;
    struct pl_db *db = request->db;

    db->begun--;
    if (request->rows.capacity > KEPT_BYTES_MAX || pl_operation_buffer_bytes(&request->op) > KEPT_BYTES_MAX) {
        free_request(request);
        return;
    }
    pl_operation_reset(&request->op, PL_OP_GET);
    request->next = db->spare;
    db->spare = request;
}

static const struct pl_call_engine engine = { .begin = begin,
                                              .run = run,
                                              .end = end,
                                              .refused = refused,
                                              .failed = failed,
                                              .call_failed = call_failed,
                                              .find_table = find_table,
                                              .hides_all_nulls = hides_all_nulls };

/* ---- db --------------------------------------------------------------------------------------------- */

#define ARGUMENTS                                                                                            \
    "the arguments are run(records, db) in a trigger, deliver(record, db, http), and (db, args) in a "       \
    "procedure"

/* ipairs(db) would find nothing, so a trigger with swapped arguments would use up its records. */
static int read_absent_method(lua_State *L)
{
    if (lua_type(L, 2) == LUA_TNUMBER) {
        lua_pushliteral(L, "db is not a list: " ARGUMENTS);
        return lua_error(L);
    }
    if (lua_type(L, 2) == LUA_TSTRING && strcmp(lua_tostring(L, 2), "caller") == 0)
        return pl_caller_push(L);
    if (lua_type(L, 2) != LUA_TSTRING || pl_rules_is_in_rock(L))
        return 0;
    if (pl_source_is_among(pl_str(lua_tostring(L, 2)), " run_job stop_job "))
        return pl_rules_raise(L, "db:", lua_tostring(L, 2),
                              " is only for programs: to start work from a function, write an item that a "
                              "webhook or a scheduled job acts on");
    return pl_rules_raise(L, "db has no method or field ", lua_tostring(L, 2),
                          ": check the name; " ARGUMENTS);
}

void pl_db_guard_methods(lua_State *L)
{
    lua_createtable(L, 0, 1);
    lua_pushcfunction(L, read_absent_method);
    lua_setfield(L, -2, "__index");
    lua_setmetatable(L, -2);
}

/* Rounded up, so that perilune.now() has reached the time when the procedure runs again. */
static int64_t check_time_ms(lua_State *L, int arg)
{
    static const lua_Number latest_ms = 1e15, earliest_ms = 365 * 86400e3;
    bool is_decimal = lua_type(L, arg) != LUA_TNUMBER;
    lua_Number seconds, ms;

    luaL_argexpected(L, !is_decimal || pl_number_is(L, arg), arg, "a time in seconds since 1970");
    if (is_decimal) {
        luaL_tolstring(L, arg, NULL);
        lua_replace(L, arg);
    }
    seconds = lua_tonumber(L, arg);
    ms = ceil(seconds * 1000);
    /* The product may have been rounded down to a whole number, and so may the digits that no float holds. */
    if (ms / 1000 < seconds || (is_decimal && ms / 1000 == seconds))
        ms++;
    luaL_argcheck(L, !isnan(ms), arg, "the time is not a number");
    if (ms > 0 && ms < earliest_ms)
        pl_rules_raise(L, "db:wait takes a time, and this one is in 1970", "",
                       ": to wait for N seconds, use db:wait(perilune.now() + N)");
    return ms < 1 ? 1 : (int64_t)(ms < latest_ms ? ms : latest_ms);
}

bool pl_db_wait(lua_State *L, const struct pl_db_callbacks *callbacks)
{
    pl_diagnostics_take_arguments(L, 2);
    if (callbacks == NULL || callbacks->wait == NULL)
        return luaL_error(L, "db:wait is only allowed in a procedure");
    return callbacks->wait(callbacks->state, lua_toboolean(L, 2) ? check_time_ms(L, 2) : 0);
}

static int wait_for_change(lua_State *L)
{
    if (pl_db_wait(L, check_db(L, 1)->callbacks)) {
        pl_sandbox_restart(L);
        pl_sandbox_check(L);
    }
    return 0;
}

static int open_session(lua_State *L)
{
    const struct pl_db_callbacks *callbacks = check_db(L, 1)->callbacks;

    return pl_caller_open_session(L, callbacks->tables == NULL ? NULL : callbacks->tables(callbacks->state),
                                  pl_clock_latest_wall_ms(pl_sandbox_clock(pl_sandbox_of(L))));
}

static int schedule(lua_State *L)
{
    const struct pl_db_callbacks *callbacks = check_db(L, 1)->callbacks;

    return pl_schedule_add(L, callbacks->tables == NULL ? NULL : callbacks->tables(callbacks->state),
                           pl_schedule_find_checker(L), pl_clock_wall_ms(pl_sandbox_clock(pl_sandbox_of(L))));
}

static int unschedule(lua_State *L)
{
    const struct pl_db_callbacks *callbacks = check_db(L, 1)->callbacks;

    return pl_schedule_remove(L, callbacks->tables == NULL ? NULL : callbacks->tables(callbacks->state));
}

void pl_bind_db_open(lua_State *L)
{
    pl_call_engine_set(L, &engine);
    luaL_newmetatable(L, DB_TYPE);
    lua_newtable(L);
    luaL_setfuncs(L, pl_item_methods, 0);
    luaL_setfuncs(L, pl_page_methods, 0);
    luaL_setfuncs(L, pl_batch_methods, 0);
    luaL_setfuncs(L, pl_transaction_methods, 0);
    lua_pushcfunction(L, wait_for_change);
    lua_setfield(L, -2, "wait");
    lua_pushcfunction(L, open_session);
    lua_setfield(L, -2, "open_session");
    lua_pushcfunction(L, schedule);
    lua_setfield(L, -2, "schedule");
    lua_pushcfunction(L, unschedule);
    lua_setfield(L, -2, "unschedule");
    pl_db_guard_methods(L);
    lua_setfield(L, -2, "__index");
    lua_pushboolean(L, 0);
    lua_setfield(L, -2, "__metatable");
    lua_pop(L, 1);
}

void pl_db_push(lua_State *L, struct pl_loan *loan, struct pl_db *db)
{
    struct box *box = lua_newuserdatauv(L, sizeof *box, 0);

    *box = (struct box){ .loan = loan, .call = loan->call, .db = db };
    luaL_setmetatable(L, DB_TYPE);
}
