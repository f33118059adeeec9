/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DIAGNOSTICS_DIAGNOSTICS_H
#define PL_ENGINE_SCRIPT_DIAGNOSTICS_DIAGNOSTICS_H

#include "engine/script/library/bind_log.h"

/** Helps a script's author to find a mistake: warnings about likely ones, and the origin of an error. */

/** Send the warnings of a sandbox to `outlet`, which may be NULL. May raise. */
void pl_diagnostics_open(lua_State *L, const struct pl_log_outlet *outlet);

/** Begins the lines of an outlet's `printed` that are warnings. */
#define PL_PRINTED_WARNING "warning: "

/** The log for the warnings of the running module or closure, or NULL. */
struct pl_script_log *pl_diagnostics_find_log(lua_State *L);

/** Log a likely mistake. `text` begins with file and line. */
void pl_diagnostics_log(struct pl_script_log *log, const char *text);

/**
 * Warn of a likely mistake at the running line of a module or closure, once for each state. The message is the three texts
 * in a row. May raise.
 */
void pl_diagnostics_warn(lua_State *L, const char *before, const char *name, const char *after);

/** The same at `position`, which is a file and a line. */
void pl_diagnostics_warn_at(lua_State *L, const char *position, const char *message);

/** pl_diagnostics_warn() for a method that a program can call too. A program's own code has no log, so its warnings go to stderr. */
void pl_diagnostics_warn_caller(lua_State *L, const char *message);

void pl_diagnostics_drop_surplus(lua_State *L, int count);

/**
 * lua_settop() for a method that takes `count` arguments, including its object. A further table with contents is likely meant as its
 * options. It may also be a further result of a call, so it only causes a warning.
 */
static inline void pl_diagnostics_take_arguments(lua_State *L, int count)
{
    int given = lua_gettop(L);

    if (given > count)
        pl_diagnostics_drop_surplus(L, count);
    else if (given < count)
        lua_settop(L, count);
}

/** luaL_checkudata() for the object of a method of `db`. Its error names the likely cause, a dot in place of the colon. */
void *pl_diagnostics_check_self(lua_State *L, int arg, const char *type);

/** Where an error was raised. */
struct pl_traceback {
    char position[LUA_IDSIZE + 16]; /* "orders.lua:12: " if the message lacks its line; otherwise empty */
    char calls[512]; /* "money.lua:3: called from orders.lua:12"; empty if there is only one line */
};

/**
 * For a message handler, with the error at index 1: fill `out`, and leave a string on top of the stack. An error that is not
 * a string is shown as JSON. No code of the script runs.
 */
void pl_diagnostics_describe_error(lua_State *L, struct pl_traceback *out);

/** Log the calls of `traceback`, if it has any. They come with their error, because that is not logged by itself if the run is repeated. */
void pl_diagnostics_log_traceback(struct pl_script_log *log, const char *function,
                                  const struct pl_traceback *traceback, const struct pl_reason *error);

#endif
