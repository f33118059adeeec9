/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DB_BIND_DB_H
#define PL_ENGINE_SCRIPT_DB_BIND_DB_H

#include "engine/script/sandbox/loan.h"
#include "model/operation.h"
#include "model/tables.h"

#include <lua.h>

/**
 * The `db` that a trigger's function gets. It has the same methods, arguments and results as a database of
 * the Lua module (engine/script/call_*.c). The caller of the function provides the callbacks that run its requests.
 */
struct pl_db_callbacks {
    /**
     * Run the operation and wait for its reply; rows go to `op->row`. Returns the reply's `rc`. When the
     * reply would be empty anyway, it may take the operation's contents to make the write later. Then `op` is
     * left as one that succeeded. `site` is good during the call.
     */
    int (*run)(void *state, struct pl_operation *op, struct pl_call_site site);
    /**
     * A write was refused with `rc`, here or by `run`, and the function may ignore that because it asked for
     * no result.
     */
    void (*refused)(void *state, const struct pl_operation *op, int rc, struct pl_call_site site);
    /** Any request has failed, perhaps before `run`. May be NULL. */
    void (*failed)(void *state, const struct pl_operation *op, int rc, struct pl_call_site site);
    /**
     * A db:call with `on_failure` has failed. Returns the message of an error that the function may catch, which is good until
     * the next request. NULL: the failure goes to `refused`, as it does without this callback.
     */
    const char *(*call_failed)(void *state, const struct pl_operation *call, int rc,
                               struct pl_call_site site);
    /** The newest tables, good until the next request. May be NULL. */
    const struct pl_tables *(*tables)(void *state);
    /** db:wait(), with its time or 0. True: the function must end. NULL unless it is a procedure. */
    bool (*wait)(void *state, int64_t until_ms);
    void *state;
    struct pl_run_context *context; /* library/run_context.h. NULL unless it is a procedure or a task */
    const bool *aborted; /* may be NULL. If true after `run`, the function ends, whatever pcall does */
    const uint32_t
        *paused_ms;      /* may be NULL. So much of the last `run` does not count against the time limit */
    bool is_transaction; /* so a batch may have any size */
    bool skips_blind_writes; /* a put, update or delete without options returns true, and does nothing else */
};

/**
 * The requests of one Lua state's `db`. Their memory is kept for the next call of a function. It must outlive
 * the state, because userdata there point to it. Zeroed memory is an empty one.
 */
struct pl_db {
    const struct pl_db_callbacks *callbacks; /* NULL: no function is running */
    struct pl_db_request *spare;             /* ended */
    uint32_t begun;                          /* and not ended */
};

void pl_db_deinit(struct pl_db *db);

/** Make the type of `db`. Call it once for each state. */
void pl_bind_db_open(lua_State *L);

/** Let the table of `db`'s methods, on top of the stack, notice a function that takes `db` for another argument. May raise. */
void pl_db_guard_methods(lua_State *L);

/** The method db:wait([time]). True: the caller must end the function. `callbacks` may be NULL. Raises outside a procedure. */
bool pl_db_wait(lua_State *L, const struct pl_db_callbacks *callbacks);

/** The table of this name, or NULL. `callbacks` may be NULL. */
const struct pl_table *pl_db_find_table(const struct pl_db_callbacks *callbacks, struct pl_bytes name);

/** Refuse a call with `wait_ms` that a function makes, because it would hold that function's thread. */
int pl_db_refuse_waiting_call(struct pl_operation *call);

/** Push a `db`, good until `loan->call` changes. */
void pl_db_push(lua_State *L, struct pl_loan *loan, struct pl_db *db);

#endif
