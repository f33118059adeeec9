/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_SANDBOX_LIBRARY_ADDITIONS_H
#define PL_ENGINE_SCRIPT_SANDBOX_LIBRARY_ADDITIONS_H

#include <lua.h>
#include <stdbool.h>

/**
 * The fields that the files of one component (variables.h) have added to the standard libraries. They are in a plain Lua
 * table, so a baseline covers them. It has the values of each library, and the file that owns each name:
 *
 *     { string = { trim = function }, ["string.trim"] = "lib/text.lua" }
 *
 * The parameters are stack indexes that do not count from the top. These functions may raise.
 */

/** Push the values of the library whose name is at `library`. False: it has none, and nil is pushed. */
bool pl_library_additions_push_values(lua_State *L, int additions, int library);

/** The running file gives the string at `name` the value above it. Raises if another file has given it another value. */
void pl_library_additions_set(lua_State *L, int additions, int library, int name);

/**
 * Add all of `from` to `to`. False: there was nothing to add. If a name has two values, it raises and changes nothing.
 *
 * The exception is a *fallback*, such as `math.pow = math.pow or pow`, in the file that came later. It would have kept the
 * earlier value if it had seen it, so that value stays.
 */
bool pl_library_additions_merge(lua_State *L, int from, int to);

#endif
