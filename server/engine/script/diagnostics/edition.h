/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DIAGNOSTICS_EDITION_H
#define PL_ENGINE_SCRIPT_DIAGNOSTICS_EDITION_H

#include "base/bytes.h"
#include "base/error.h"

#include <lua.h>

struct cJSON;
struct pl_declared_types;
struct pl_lua_file;
struct pl_script_log;

/**
 * A definition with `edition = 2027` gets the rules of docs/reference/editions.md. They belong to a run: it follows the definition
 * whose function the server has called, whichever file the running code is in. Most rules ask for the edition only after they have
 * found a mistake, so correct code does not pay for them.
 *
 * A published edition never changes. A new check may only warn. The next edition should refuse the undeclared fields of a result.
 */
enum { PL_EDITION = 2027 };

/** The rules of the present run. Each sandbox and each embedding program has one of these. Zeroes mean no edition. */
struct pl_rules {
    const struct pl_lua_file *module; /* whose function is running, if it has the edition. Otherwise NULL */
    const struct pl_lua_file
        *advised; /* the same for a module file without it, which gets warnings instead */
    const struct pl_declared_types *args; /* of its procedure, if that declares them. Otherwise NULL */
    const void *args_table;               /* the Lua table that has those arguments */
    struct pl_reason
        *project_error;       /* while its `project` runs: gets the edition's error, even a caught one */
    bool has_undeclared_args; /* the caller has passed one */
    bool advises_project;     /* the `project` of `advised` is running */
    bool loads_in_utc;        /* the top level of a module in the edition is running */
    bool has_used_zone;       /* out: local time was asked for, on a machine whose zone is not UTC */
    bool has_raised;          /* out: the error that has ended the run came from pl_edition_raise() */
};

/**
 * Remove the field `edition` from a definition, and fill in the defaults that it changes. PL_EINVALID with a message that begins
 * with the field's name, or PL_ENOMEM.
 */
int pl_edition_take(struct cJSON *definition, bool *has_edition, struct pl_reason *why);

/** True if the value on top of the stack is a table with that field. May raise. */
bool pl_edition_is_declared(lua_State *L);

/** NULL in the own code of an embedding program. */
struct pl_rules *pl_edition_rules(lua_State *L);

bool pl_edition_is_on(lua_State *L);

/** Raise an error of the edition at the running line. The message is the three texts in a row. */
int pl_edition_raise(lua_State *L, const char *before, const char *name, const char *after);

/** For a message handler, with the error at index 1: set `has_raised` of the rules. A script may have caught it, and raised it again. */
void pl_edition_note_error(lua_State *L);

/**
 * Flag the message in `why` as an error of the edition, and ask for that flag. `why` may be NULL. Like the details of a refusal
 * (model/refusal.h), the flag follows the end of the text. So assigning the struct keeps it, and pl_reason_set() removes it.
 */
void pl_edition_flag_error(struct pl_reason *why);
bool pl_edition_has_raised(const struct pl_reason *why);

/** A mistake in the use of `db`: an error in the edition, and otherwise pl_diagnostics_warn_caller(). */
void pl_edition_raise_or_warn(lua_State *L, const char *message);

/** True while a function of a module without the edition runs. Neither an EVAL nor a program's closure is one. */
bool pl_edition_advises(lua_State *L);

/**
 * For a line that is no mistake without the edition: pl_edition_raise() in the edition, and one warning for each line and `name`
 * if pl_edition_advises(). Otherwise it does nothing.
 */
void pl_edition_raise_or_advise(lua_State *L, const char *before, const char *name, const char *after);

/** Write that warning. `text` begins with file and line. */
void pl_edition_log_advice(struct pl_script_log *log, const char *text);

/** For a mistake whose message has data in it: true once for each line of Lua and `kind`. May raise. */
bool pl_edition_is_new_place(lua_State *L, const char *kind);

/** The running code is about to use `what`, such as "the clock". In a `project`, this is pl_edition_raise_or_advise(). */
void pl_edition_forbid_in_project(lua_State *L, const char *what);

/** For a metamethod: true if the author's Lua code has caused it, and not a rock or a C function such as rawget. */
bool pl_edition_is_read_by_lua(lua_State *L);

/** True if the running line belongs to a rock. Libraries probe the tables that they get, and the author cannot change that. */
bool pl_edition_is_in_rock(lua_State *L);

#endif
