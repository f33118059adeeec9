/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_MODULES_COMPILE_H
#define PL_ENGINE_SCRIPT_MODULES_COMPILE_H

#include "base/bytes.h"

#include <lua.h>

/**
 * The guard against a fault of Lua before 5.4.8, which compiles `words[n > 0]` wrongly if `words` is an upvalue. When the comparison
 * holds, the code indexes whatever was left in a register. The fault is repaired in the bytecode, and all other code stays as it is.
 */

/** Like luaL_loadbufferx() for text, with the repair. May raise for lack of memory. */
int pl_compile(lua_State *L, struct pl_bytes text, const char *name);

/** Turn the output of lua_dump() back into what Lua had compiled. Stored hashes cover that code, so a repair must not change them. */
void pl_compile_undo_repairs(struct pl_buf *dump);

/** Append the numbers of the lines that pl_compile() repairs, as in "3, 17". Appends nothing if `text` cannot be compiled. */
void pl_compile_list_repairs(struct pl_bytes text, struct pl_buf *out);

#endif
