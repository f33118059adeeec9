/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_MODULES_CLOSURE_HASH_H
#define PL_ENGINE_SCRIPT_MODULES_CLOSURE_HASH_H

#include <lua.h>
#include <stdbool.h>
#include <stdint.h>

/**
 * A hash of the value at `index` that is the same in every run of a program. For a function it covers the bytecode, the
 * upvalues and the global variables that it reads by name, and for a table the contents and the metatable. A C function counts by its
 * place in its library. The globals of the standard library and the value at `ignored`, which must not be nil, do not count.
 *
 * Returns false if the hash leaves out something else: a coroutine, a userdata other than a decimal or binary, or what
 * is nested too deeply. Runs no Lua code but finalizers. May raise.
 */
bool pl_closure_hash(lua_State *L, int index, int ignored, uint64_t *out);

/**
 * A hash for telling whether a function was edited, which is never 0. It differs from the above in what an edit elsewhere or
 * a new release would change: it leaves out line numbers, _ENV, C functions, metatables, and the functions inside tables.
 */
uint32_t pl_closure_hash_logic(lua_State *L, int index, int ignored);

#endif
