/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_LIBRARY_ROCK_MATH_H
#define PL_ENGINE_SCRIPT_LIBRARY_ROCK_MATH_H

#include <lua.h>

/**
 * Rocks get a `math` with randomseed, and with a generator that other files do not use. A seed holds until the call ends, or
 * until the file that was loading has run. If it held longer, it would reach other modules, and after the common
 * math.randomseed(os.time()) all threads would draw the same numbers.
 */

/** Replace `math` in the new table of globals on top of the stack, which must have LUA_MINSTACK free slots. May raise. */
void pl_rock_math_add(lua_State *L);

#endif
