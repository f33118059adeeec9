/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_MODULES_COMPILE_H
#define PL_ENGINE_SCRIPT_MODULES_COMPILE_H

#include "base/bytes.h"

#include <lua.h>

/**
 * The guard against a fault of Lua before 5.4.8, which compiles `words[n > 0]` wrongly if `words` is an upvalue. When the comparison
 * holds, the code indexes whatever was left in a register. The fault is repaired in the bytecode, and so is that of skipped_loads.h.
 * All other code stays as it is.
 */

/** Like luaL_loadbufferx() for text, with both repairs. May raise for lack of memory. */
int pl_compile(lua_State *L, struct pl_bytes text, const char *name);

/**
 * Undo the repair of `words[n > 0]` in the output of lua_dump(), so that stored hashes stay the same. A repaired load does change
 * them, as a newer Lua would, and a computed index with wrong entries is then rebuilt.
 */
void pl_compile_undo_repairs(struct pl_buf *dump);

/** Append the numbers of the lines in which pl_compile() repairs `words[n > 0]`, as in "3, 17". Appends nothing if `text` cannot be compiled. */
void pl_compile_list_repairs(struct pl_bytes text, struct pl_buf *out);

#endif
