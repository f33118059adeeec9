/* SPDX-License-Identifier: MIT */
#ifndef PL_SCRIPT_CLOSURE_HASH_H
#define PL_SCRIPT_CLOSURE_HASH_H

#include <lua.h>
#include <stdint.h>

/**
 * A hash of the value at `index` that is the same in every run of a program. For a function it covers the bytecode and
 * the upvalues, and for a table the contents, up to eight levels deep. Global variables, metatables and the contents
 * of C functions and most userdata do not count. Runs no Lua code but finalizers. May raise.
 */
uint64_t pl_closure_hash(lua_State *L, int index);

#endif
