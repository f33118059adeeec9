/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_LIBRARY_PATTERN_H
#define PL_ENGINE_SCRIPT_LIBRARY_PATTERN_H

#include <lua.h>

/**
 * Lua's patterns (manual 6.4.1) with a limit on their work. find, match, gmatch and gsub are as in the
 * manual, but every comparison is charged to the running call. The stock functions may take exponential time,
 * and hooks do not run inside them.
 *
 * Character classes are ASCII's, whatever the locale.
 */
int pl_pattern_find(lua_State *L);
int pl_pattern_match(lua_State *L);
int pl_pattern_gmatch(lua_State *L);
int pl_pattern_gsub(lua_State *L);

#endif
