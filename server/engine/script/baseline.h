/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_BASELINE_H
#define PL_ENGINE_SCRIPT_BASELINE_H

#include <lua.h>

/**
 * A baseline is a copy of what a sandbox's tables and upvalues held when its modules had been loaded. Restoring it has the effect
 * of loading the modules again, and takes a fraction of the time. It is stored in the Lua state, and ends with it.
 *
 * Tables and functions that refer to each other, or share an upvalue, form a *component*. A function can change nothing outside
 * of its component, so only that is restored. It would not be enough to restore what the function can reach: another function
 * may have a flag which says that their common cache is full.
 *
 * `function` is a function's reference in the registry. The functions that may raise use the whole stack of the running C function.
 */

/** Call this before the first module runs. What exists by then is the library, which scripts cannot change. May raise. */
void pl_baseline_begin(lua_State *L);

/** Call this when all modules have run. May raise. */
void pl_baseline_save(lua_State *L);

/**
 * A script has reached beyond its component, or has changed the registry, as require() does. So the next restore covers all
 * components, and the registry. Does nothing without a baseline. Needs one slot of the stack.
 */
void pl_baseline_join_all(lua_State *L);

/** The number of values that pl_baseline_restore() would compare. */
size_t pl_baseline_size(lua_State *L, int function);

/** Runs no code of a script. It raises only for lack of memory, and the state must then be discarded. */
void pl_baseline_restore(lua_State *L, int function);

#endif
