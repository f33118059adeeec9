/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_FUNCTIONS_H
#define PL_ENGINE_SCRIPT_FUNCTIONS_H

#include "base/error.h"
#include "engine/script/db/bind_db.h"
#include "engine/script/modules/routine.h"
#include "engine/script/sandbox/run_budget.h"
#include "model/item.h"

#include <lua.h>

struct pl_module;
struct pl_sandbox;
struct pl_script_log;

/**
 * The functions of one table, as references into the registry of the Lua state that owns them, and the
 * functions to call them. script.h is built on this. With a `definition` they are an embedding program's
 * closures instead (program.h).
 */
struct pl_functions {
    const struct pl_program_definition *definition;
    const struct pl_module *module; /* of the table. NULL for a procedure or job */
    struct pl_sandbox *sandbox;     /* the sandbox with the limits */
    struct pl_loan *loan;           /* makes items invalid when the call ends (loan.h) */
    struct pl_script_log *log;      /* for tracebacks and warnings; may be NULL */
    const char *file;               /* named in sentences */
    int before_write;               /* LUA_NOREF: there is none */
    int *conditions;                /* in the order of pl_table.conditions */
    int *projects;                  /* in the order of pl_table.indexes */
    int *runs;                      /* in the order of pl_table.triggers */
    int *filters;
    uint32_t condition_count;
    uint32_t project_count;
    uint32_t trigger_count;
};

/**
 * A record of the table's stream, as a trigger's functions see it:
 *
 *     { event = "insert", keys = {..}, new = {..}, old = {..}, at = seconds, sequence = n, by = "client" }
 */
struct pl_script_record {
    const char *event;
    const char *by;
    struct pl_bytes region; /* empty: it is shown without one, as a local table's records are */
    bool is_conflict;
    uint64_t sequence;
    int64_t at_ms;
    struct pl_item keys;
    bool has_new, has_old;
    struct pl_item new, old;
};

/** What a write and its before_write tell each other, apart from the items. */
struct pl_write_context {
    const char *writer;     /* the result of perilune.writer() */
    bool has_called_refuse; /* out */
};

/** What a `project` function has returned. The numbers are stored in locks. */
enum pl_projected {
    PL_PROJECTED_NOTHING,
    PL_PROJECTED_ITEM,
    PL_PROJECTED_LIST, /* the result's bytes are, for each element: length u32 ▸ item */
};

/** Makes the `http` argument of a `deliver` function or a job. `push` pushes one value, and may raise. */
struct pl_script_http {
    void (*push)(lua_State *L, struct pl_loan *loan, void *state);
    void *state;
    struct pl_reason error; /* of the function's latest request, with file and line; empty if it succeeded */
};

/** In the message of a function that has refused without one. */
#define PL_WORDS_RETURNED_FALSE " returned false"

/** The arguments and the result of a routine. */
struct pl_routine_call {
    /* A procedure. */
    struct pl_item args;
    struct pl_route_request request; /* of a route, instead of `args` */
    struct pl_arena *arena;          /* scratch memory for building the result */
    struct pl_buf *buf;              /* receives the result's bytes */
    struct pl_run_budget *budget;    /* may be NULL */
    struct pl_value result;          /* out: `whole` is empty if it returned nothing */
    uint64_t work;                   /* out: what its Lua code has done, in the units of a budget */
    unsigned draws;                  /* out: a set of enum pl_sandbox_draw */
    bool has_wrong_args;             /* out: they do not have the declared types, so it has not run */

    /* A job. */
    const struct pl_script_http *http;
    int64_t due_s;
};

/** Where records come from. With a sequence number, this is a record's `id`. */
struct pl_script_source {
    uint64_t database_id;
    uint32_t stream_id, partition;
};

/** Some records for a trigger, and the result of its function. */
struct pl_script_batch {
    const struct pl_script_record *records;
    uint32_t count;
    struct pl_script_source source;
    struct pl_db *db;                  /* whose `callbacks` run the function's requests */
    const struct pl_script_http *http; /* not NULL: call deliver(record, db, http) with the only record */
    bool only_filters;                 /* for a `lambda` trigger, which has no other function */
    /* Out, with 0. */
    bool *is_filtered;    /* zeroes, or NULL. It becomes true for each record that the filter rejects */
    uint32_t handled;     /* records that the filter let pass */
    uint64_t failed_from; /* the lowest sequence that the function named as failed; 0: none */
};

/* As in script.h. */
int pl_functions_before_write(const struct pl_functions *functions, struct pl_write_context *context,
                              const struct pl_item *old, const struct pl_item *new, struct pl_arena *arena,
                              struct pl_buf *buf, struct pl_item *out, bool *unchanged,
                              struct pl_reason *why);
int pl_functions_condition(const struct pl_functions *functions, uint32_t i, const struct pl_item *old,
                           const struct pl_item *new, const struct pl_value *args, bool *holds,
                           struct pl_reason *why);
int pl_functions_project(const struct pl_functions *functions, uint32_t i, bool allows_list,
                         const struct pl_item *item, struct pl_arena *arena, struct pl_buf *buf,
                         struct pl_item *out, enum pl_projected *kind, struct pl_reason *why);
/** `function` is a reference from pl_module.migrations. */
int pl_functions_migrate(const struct pl_functions *functions, int function, const struct pl_item *item,
                         struct pl_arena *arena, struct pl_buf *buf, struct pl_item *out, bool *is_kept,
                         struct pl_reason *why);
int pl_functions_trigger(const struct pl_functions *functions, uint32_t i, struct pl_script_batch *batch,
                         struct pl_reason *why);
int pl_functions_routine(struct pl_sandbox *sandbox, struct pl_script_log *log,
                         const struct pl_routine *routine, struct pl_db *db,
                         struct pl_routine_call *arguments, struct pl_reason *why);

#endif
