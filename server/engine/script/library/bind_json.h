/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_LIBRARY_BIND_JSON_H
#define PL_ENGINE_SCRIPT_LIBRARY_BIND_JSON_H

#include "base/bytes.h"

#include <lua.h>

/**
 * perilune.json: Lua values (bind_value.h) to JSON text and back, without loss.
 *
 * Sets and binaries use the markers of the line protocol (model/json/json.h). The text is also exchanged with
 * other services, so the limits of items do not apply, and an object such as {"$ref":"x"} is an ordinary map.
 *
 * Each function pushes one value, or raises a Lua error that names the calling script's line. In a sandbox,
 * its time and memory limits apply. No code of the script runs.
 */
enum { PL_LUA_JSON_DEPTH_MAX = 100 };

/** Push the JSON text of the value at `index`. Object members are sorted by name. */
void pl_lua_json_encode(lua_State *L, int index);

/** Push the value of `text`. */
void pl_lua_json_decode(lua_State *L, struct pl_bytes text);

/** Push a report of the engine, such as STATS, as tables without metatables or markers. Returns 1. */
int pl_lua_json_push_report(lua_State *L, struct pl_bytes text);

/** Push the table perilune.json. */
void pl_json_library_push(lua_State *L);

#endif
