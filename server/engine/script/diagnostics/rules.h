/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DIAGNOSTICS_RULES_H
#define PL_ENGINE_SCRIPT_DIAGNOSTICS_RULES_H

#include "base/bytes.h"
#include "base/error.h"

#include <lua.h>

struct pl_declared_types;
struct pl_index;
struct pl_lua_file;
struct pl_table;

/**
 * The rules that turn a script's mistakes into errors at run time (docs/reference/lua.md). They belong to a run: it follows the
 * definition whose function the server has called, whichever file the running code is in. Most rules are consulted only after a
 * mistake was found, so correct code does not pay for them.
 */

/** The rules of the present run. Each sandbox and each embedding program has one of these. Zeroes while a file loads. */
struct pl_rules {
    const struct pl_lua_file *module;     /* whose function is running */
    const struct pl_declared_types *args; /* of its procedure, if that declares them. Otherwise NULL */
    const void *args_table;               /* the Lua table that has those arguments */
    struct pl_reason *project_error; /* while its `project` runs: gets a rule's error, even a caught one */
    const struct pl_index *index;    /* while its `project` runs, if it has `from`. Otherwise NULL */
    const struct pl_table *table;    /* of that index */
    const struct pl_db *db;          /* that its function has got. Otherwise NULL */
    bool has_raised;                 /* out: the error that has ended the run came from pl_rules_raise() */
};

/** NULL in the own code of an embedding program. */
struct pl_rules *pl_rules_of_run(lua_State *L);

/** Raise the error of a rule at the running line. The message is the three texts in a row. */
int pl_rules_raise(lua_State *L, const char *before, const char *name, const char *after);

/** For a message handler, with the error at index 1: set `has_raised` of the rules. A script may have caught it, and raised it again. */
void pl_rules_note_error(lua_State *L);

/** Flag the message in `why` as the error of a rule, and ask for that flag. `why` may be NULL. pl_reason_set() removes it. */
void pl_rules_flag_error(struct pl_reason *why);
bool pl_rules_has_raised(const struct pl_reason *why);

/** The running code is about to use `what`, such as "the clock". Raises in a `project`. */
void pl_rules_forbid_in_project(lua_State *L, const char *what);

/** For a metamethod: true if the author's Lua code has caused it, and not a rock or a C function such as rawget. */
bool pl_rules_is_read_by_lua(lua_State *L);

/** True if the running line belongs to a rock. Libraries probe the tables that they get, and the author cannot change that. */
bool pl_rules_is_in_rock(lua_State *L);

#endif
