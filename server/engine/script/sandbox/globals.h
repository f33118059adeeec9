/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_SANDBOX_GLOBALS_H
#define PL_ENGINE_SCRIPT_SANDBOX_GLOBALS_H

#include "engine/script/modules/files.h"

#include <lua.h>

/**
 * After each call in a sandbox, every global variable has the value that it had after loading. So a forgotten `local`
 * cannot pass one caller's data to the next. These functions may raise.
 */

/** `file` has run with the table of globals on top of the stack, which is popped. The file must outlive the state. */
void pl_globals_add(lua_State *L, const struct pl_lua_file *file);

/** The table on top of the stack has the globals of a chunk that runs once. Reading one that it has not assigned is an error. */
void pl_globals_guard_chunk(lua_State *L);

/** Loading is over: keep the present values of all tables that were added since the last call. */
void pl_globals_freeze(lua_State *L);

/** True if the value at `index` is a table of globals that is empty, with all its fields behind its metatable. */
bool pl_globals_are_hidden(lua_State *L, int index);

/** If it is, make it an ordinary table. Call this before a script walks a table or sets its metatable. `index` is positive. */
void pl_globals_reveal(lua_State *L, int index);

/** The file of the frozen table of globals on top of the stack is unloaded. Pops the table. */
void pl_globals_remove(lua_State *L);

#endif
