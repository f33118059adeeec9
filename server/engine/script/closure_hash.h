/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_CLOSURE_HASH_H
#define PL_ENGINE_SCRIPT_CLOSURE_HASH_H

#include <lua.h>
#include <stdbool.h>
#include <stdint.h>

/**
 * A hash of the value at `index` that is the same in every run of a program. For a function it covers the bytecode and
 * the upvalues, and for a table the contents and the metatable. A C function counts by its place in its library. Global
 * variables and the value at `ignored`, which must not be nil, do not count.
 *
 * Returns false if the hash leaves out something else: a coroutine, a userdata other than a decimal or binary, or what
 * is nested too deeply. Runs no Lua code but finalizers. May raise.
 */
bool pl_closure_hash(lua_State *L, int index, int ignored, uint64_t *out);

#endif
