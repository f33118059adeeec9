/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DIAGNOSTICS_HINTS_H
#define PL_ENGINE_SCRIPT_DIAGNOSTICS_HINTS_H

#include <lua.h>

/** Explanations for errors that ordinary Lua meets only in a sandbox. All functions may raise. */

/** What to add to this error message, or NULL. The text may be in a value that is left on the stack. */
const char *pl_hints_find(lua_State *L, const char *message);

/** Like pl_hints_find(), for an undefined global variable that the calling Lua function reads. */
const char *pl_hints_for_global(lua_State *L, const char *name);

/**
 * A script has caught the error on top of the stack. If a rock has tried to call `load`, add the cause to the message.
 * `level` is that of the function that has called pcall or xpcall.
 */
void pl_hints_explain_caught(lua_State *L, int level);

/** A message handler for loading a module, which logs no traceback. To an error in a rock it adds the user's own line. */
int pl_hints_add_caller(lua_State *L);

#endif
