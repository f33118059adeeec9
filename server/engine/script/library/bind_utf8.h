/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_LIBRARY_BIND_UTF8_H
#define PL_ENGINE_SCRIPT_LIBRARY_BIND_UTF8_H

#include <lua.h>

/**
 * The utf8 library for scripts, as in Lua's manual, with one more function: sub(s, i [, j]) counts in characters.
 * A text that is cut by bytes is often invalid, and cannot be stored.
 */
void pl_utf8_library_push(lua_State *L);

#endif
