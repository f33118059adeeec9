/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_LIBRARY_BIND_STRING_H
#define PL_ENGINE_SCRIPT_LIBRARY_BIND_STRING_H

#include <lua.h>

/**
 * The string library for scripts, as in the manual, without dump. Patterns run on
 * our own matcher (pattern.h). rep is checked against the memory left, and format takes at most 100 values
 * and shows no addresses. All functions are charged for the bytes that they read.
 */

/** Push the library's table; `stock` is the index of Lua's own. */
void pl_string_library_push(lua_State *L, int stock);

/** tostring(). A table or function gets a random number in place of its address, which counts as a draw (sandbox.h). */
int pl_tostring(lua_State *L);

#endif
