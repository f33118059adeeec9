/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_MODULES_REQUIRE_H
#define PL_ENGINE_SCRIPT_MODULES_REQUIRE_H

#include "engine/script/modules/files.h"

#include <lua.h>

/**
 * Runs Lua files in a sandbox, both modules and the files that they require. A file runs once in each state, with
 * globals of its own. require() only sees the given files, never the disk. All functions may raise.
 */

/**
 * Push the function `require`. `files` outlives the state, and is empty for EVAL. The table at `libraries` has "perilune" and the
 * standard libraries.
 */
void pl_require_function_push(lua_State *L, const struct pl_lua_files *files, int libraries);

/** Push what `file` returns, or true if that is nil. It runs unless it has already run without an error. */
void pl_require_file(lua_State *L, const struct pl_lua_file *file);

/** The files of this state. NULL: it has no `require`. */
const struct pl_lua_files *pl_require_files(lua_State *L);

/** The innermost of the files that have begun to run and have not returned, or NULL; and whether `file` is among them. */
const struct pl_lua_file *pl_require_running_file(lua_State *L);
bool pl_require_is_running(lua_State *L, const struct pl_lua_file *file);

/** If `message` says that require() has not found a name, a view of that name. Otherwise it is empty. */
struct pl_bytes pl_require_missing_name(const char *message);

#endif
