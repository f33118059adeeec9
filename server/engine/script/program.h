/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_PROGRAM_H
#define PL_ENGINE_SCRIPT_PROGRAM_H

#include "engine/script/db/bind_db.h"
#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/diagnostics/rules.h"
#include "engine/script/modules/module.h"

/**
 * The Lua program that embeds a database, and the definitions that it has given to db:define. Their functions are
 * closures in the program's own state. They have no limits, and get items as ordinary tables.
 *
 * A definition consists of parts: a table, procedures and jobs. Each part replaces an earlier one of the same name.
 * Every script that is loaded with the program (limits.h) contains its current parts, beside the files' modules.
 *
 *     read ─▸ stage ─▸ the node loads its scripts again ─▸ settle
 */
#define PL_PROGRAM_MODULE "db:define" /* in place of a file's name */

struct pl_program_definition {
    struct pl_program *program;
    struct pl_program_definition *next;
    struct pl_module module;
    struct pl_lua_file file; /* without text; its hash is that of the projections */
    bool has_table_functions;
};

struct pl_program_part {
    struct pl_program_definition *definition;
    struct pl_module module; /* a view of the definition's: only its table, or only one of its routines */
};

struct pl_program_parts {
    struct pl_program_part *all;
    uint32_t count;
};

struct pl_program {
    lua_State *runner;     /* the thread on which the program's functions are called */
    lua_State *keeper;     /* a thread that never runs: its stack holds the program's values */
    struct pl_clock clock; /* for perilune.now() within those functions */

    struct pl_script_log *log;     /* for warnings about those functions; may be NULL */
    struct pl_traceback traceback; /* of the last error that one has raised */

    const char *writer;    /* as in loan.h */
    struct pl_rules rules; /* of the innermost function */

    uint32_t depth;                          /* how many of them are running */
    const struct pl_db_callbacks *callbacks; /* for the innermost one's requests; NULL: it may make none */

    struct pl_program_parts parts, previous; /* `previous` only while a change is staged */
    bool is_staged;
    struct pl_program_definition *definitions;
};

/**
 * `db` is the stack index of the value that functions get as their `db`. Pushes a value that must stay reachable until
 * pl_program_deinit(). May raise, and then there is nothing to free.
 */
void pl_program_init(struct pl_program *program, lua_State *L, int db);
/** No script may be used afterwards, but scripts may still be freed. A second call does nothing. */
void pl_program_deinit(struct pl_program *program);

/**
 * Call `body` with `arg` as a light userdata, protected, on the program's runner. It cannot yield. PL_ESCRIPT with the
 * error's text, PL_EREJECTED after perilune.refuse(), or PL_ENOMEM.
 */
int pl_program_call(struct pl_program *program, lua_CFunction body, void *arg,
                    const struct pl_db_callbacks *callbacks, struct pl_reason *why);

/* For the body of a call. */
void pl_program_push_db(const struct pl_program *program, lua_State *L);
/** `reference` is one of those in the definition's module. */
void pl_program_push_function(const struct pl_program_definition *definition, lua_State *L, int reference);
/** Pop a C closure. Its first upvalue becomes nil when the outermost call ends. One at a time. */
void pl_program_lend(const struct pl_program *program, lua_State *L);

/** The clock of the program whose function is running in this state, or NULL. */
const struct pl_clock *pl_program_running_clock(lua_State *L);
/** The same for its `rules`, its `writer` and its `log`. */
struct pl_rules *pl_program_running_rules(lua_State *L);
const char *pl_program_running_writer(lua_State *L);
struct pl_script_log *pl_program_running_log(lua_State *L);

/**
 * Read the Lua table at `index` as a module would be read. The result belongs to the program, and is freed by
 * pl_program_settle() unless it is in use. PL_ECONFIG, PL_ENOMEM. Finalizers may run meanwhile, as in pl_program_call().
 */
int pl_program_read(struct pl_program *program, lua_State *L, int index, struct pl_program_definition **out,
                    struct pl_reason *why);

/** Add the parts of `added`, which may be NULL, and take out the table `removed`, which may be empty. PL_ENOMEM. */
int pl_program_stage(struct pl_program *program, struct pl_program_definition *added,
                     struct pl_bytes removed);
/** End a change. If it is not kept, the previous parts return. Frees the definitions that no part uses. */
void pl_program_settle(struct pl_program *program, bool is_kept);

/** The current definition of the table `name`, or NULL. */
const struct pl_table *pl_program_table(const struct pl_program *program, struct pl_bytes name);

#endif
