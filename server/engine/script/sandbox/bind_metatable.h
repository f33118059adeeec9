/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_SANDBOX_BIND_METATABLE_H
#define PL_ENGINE_SCRIPT_SANDBOX_BIND_METATABLE_H

#include "engine/script/modules/files.h"

#include <lua.h>

/**
 * setmetatable and getmetatable for a sandbox. A script's metatables are Lua's own, but see metafields.h.
 *
 * All modules share the server's metatables, so no script may get one. Items, records, pages, lists and maps seem to have
 * none, and a script may give them its own. Every other metatable of the server must have the field __metatable.
 */

/** Add both functions to the table at `globals`, which is a positive index. May raise. */
void pl_bind_metatable_open(lua_State *L, int globals);

/** Warn if the text of `file` assigns to __gc or __mode. setmetatable cannot see a field that is set later. May raise. */
void pl_bind_metatable_check_text(lua_State *L, const struct pl_lua_file *file);

#endif
