/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_SANDBOX_LIBRARY_PROXY_H
#define PL_ENGINE_SCRIPT_SANDBOX_LIBRARY_PROXY_H

#include <lua.h>
#include <stdbool.h>

/**
 * All modules share the libraries, and see them through empty proxies, so that no script can change a library's own fields.
 * A script may add fields to Lua's standard libraries. Only the files of its component see those (library_additions.h):
 *
 *     string ─ __index ─▸ library ─ __index ─▸ the current component's additions
 *     ("x")  ─ __index ─────┘
 */

/** Replace the library on top of the stack by its proxy. It takes additions only if `name` is not NULL. May raise. */
void pl_library_proxy_wrap(lua_State *L, const char *name);

/** True for a proxy, whose metatable rawget and rawset must follow. */
bool pl_library_proxy_is(lua_State *L, int index);

/** The Lua function `next` for a proxy. The additions come last. */
int pl_library_proxy_next(lua_State *L);

#endif
