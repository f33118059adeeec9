/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DB_CALL_H
#define PL_ENGINE_SCRIPT_DB_CALL_H

#include "model/operation.h"
#include "model/rows.h"

#include <lua.h>

/**
 * One request of a Lua program or of a script. It is a box on Lua's stack that gives the engine's call back
 * when it is collected. So a Lua error anywhere between pl_call_begin() and pl_call_end() leaks nothing.
 *
 * Failures that can happen in a correct program (a condition that does not hold, a missing table, a disk) are
 * three results: nil, a sentence, and DynamoDB's name for it. A mistake in the calling code raises an error
 * at the caller's line.
 */

struct pl_sandbox;

enum { PL_CALL_GOOD_CONDITIONS = 32 };

struct pl_call {
    const struct pl_call_engine *engine;
    bool open;   /* begun and not ended */
    void *owner; /* the engine's */
    struct pl_operation *op;
    struct pl_buf *rows; /* of QUERY, SCAN and BATCH_GET (model/rows.h); scratch before the call is run */
    struct pl_sandbox *sandbox; /* NULL: the state of an embedding program */
    size_t copied_bytes;        /* see pl_call_count_copy() */
    bool lost;                  /* it is still running, so its reply must not be read */
    bool skips_blind_writes;    /* see struct pl_db_callbacks */
    bool is_of_procedure, is_in_transaction;
    bool is_of_program;  /* the own code of an embedding program makes it, outside of any transaction */
    const void *db_type; /* the engine's, kept from one call to the next */
    uint64_t good_conditions
        [PL_CALL_GOOD_CONDITIONS]; /* hashes of texts that call_mistakes.c has checked, also kept */
};

/**
 * The engine behind the methods of a database. It is in the program's own process, or it is the one that runs
 * the script. A Lua state has only one of them.
 */
struct pl_call_engine {
    /** Fill the empty call for the database at `arg`. Raises when that is no database, or a closed one. */
    void (*begin)(lua_State *L, int arg, enum pl_operation_name name, struct pl_call *call);
    /** Returns the reply's `rc`. Everything in the reply is good until the call ends. */
    int (*run)(lua_State *L, struct pl_call *call);
    void (*end)(struct pl_call *call);
    /** A write that asks for no result was refused. NULL: the program sees that in the call's results. */
    void (*refused)(lua_State *L, struct pl_call *call, int rc);
    /** Any request has failed, perhaps before it could be run. */
    void (*failed)(lua_State *L, struct pl_call *call, int rc);
    /** A db:call with `on_failure` has failed. Raises if the function may catch that. NULL: a program gets results instead. */
    void (*call_failed)(lua_State *L, struct pl_call *call, int rc);
    /** For pl_call_table(). */
    const struct pl_table *(*find_table)(const struct pl_call *call, struct pl_bytes name);
    /** As pl_stored_hides_all_nulls(). */
    bool (*hides_all_nulls)(const struct pl_call *call);
    /** db:transact(function). NULL: only an embedding program has it. */
    lua_CFunction transact;
};
void pl_call_engine_set(lua_State *L, const struct pl_call_engine *engine);

/** Push a box with a new call of the database at `arg`. Raises when that is no database, or a closed one. */
struct pl_call *pl_call_begin(lua_State *L, int arg, enum pl_operation_name name);

/** Returns the reply's `rc`. Raises only while a script is being ended. */
int pl_call_run(lua_State *L, struct pl_call *call);

/** The line of Lua that called the running method. The file's name is good until the method returns. */
struct pl_call_site pl_call_site_of(lua_State *L);

/** The table of the call's request or of its child `op`, if a function makes the request. Otherwise NULL. */
const struct pl_table *pl_call_table(const struct pl_call *call, const struct pl_operation *op);

/** Push a copy of an item that `op` has read. A function does not see its optional nulls (bind_stored.h). */
void pl_call_push_item(lua_State *L, const struct pl_call *call, const struct pl_operation *op,
                       struct pl_item item);

/** End the call now, instead of when its box is collected or used again. */
void pl_call_end(struct pl_call *call);

/** Push nil, the sentence and the code; returns 3. */
int pl_call_fail(lua_State *L, int rc, const struct pl_reason *why);

/**
 * The same for the call's own failure, which ends the call. When a condition has returned the stored item, that
 * is pushed too.
 */
int pl_call_fail_reply(lua_State *L, struct pl_call *call, int rc);

/** Raise the call's own failure, with its code before the sentence. Ends the call. */
int pl_call_raise_reply(lua_State *L, struct pl_call *call, int rc);

/** Call this first for a write that asks for no result: the refusal may count as a failure of the program. */
void pl_call_refused(lua_State *L, struct pl_call *call, int rc);

/**
 * The call keeps a copy of `bytes` outside Lua. Until the call ends, they count as memory of the script. Raises if it has no more.
 * The functions below count their own copies.
 */
void pl_call_count_copy(lua_State *L, struct pl_call *call, size_t bytes);

/** A copy of a string argument, which lives as long as the call. PL_EINVALID, with a reason, when it is no UTF-8. */
int pl_call_text(lua_State *L, int index, struct pl_call *call, const char *what, struct pl_bytes *out);

/** "table" or "table/index" at `index`. */
int pl_call_source(lua_State *L, int index, struct pl_call *call);

/**
 * The length of the table at `index`. Raises if it has entries that a walk up to that length would skip, except the `n` of
 * table.pack(). `what` begins the message.
 */
lua_Integer pl_call_list_length(lua_State *L, int index, const char *what);

/** The table at `index` as an item. `out` lives in `op->bytes`, which must not grow meanwhile. */
int pl_call_item(lua_State *L, int index, struct pl_call *call, struct pl_operation *op, struct pl_item *out);

/**
 * The value at `index`, which lives as long as the call. `what` begins the sentence of a failure; NULL: it
 * has no beginning.
 */
int pl_call_value(lua_State *L, int index, struct pl_call *call, const char *what, struct pl_value *out);

#endif
