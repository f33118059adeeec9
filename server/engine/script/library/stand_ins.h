/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_LIBRARY_STAND_INS_H
#define PL_ENGINE_SCRIPT_LIBRARY_STAND_INS_H

#include "base/bytes.h"

#include <lua.h>

/**
 * Many libraries take all of Lua for granted while they load, as in `local write = io.write`. So each file of a rock
 * (files.h) gets *stand-ins* for what the sandbox lacks. They belong to that file, and reach nothing outside of Lua.
 *
 * A stand-in leaves out the functions that it cannot honour, because libraries test for them: dkjson calls
 * debug.getmetatable if that exists.
 */

/** Add the stand-ins to the table of globals on top of the stack. May raise. */
void pl_stand_ins_add(lua_State *L);

/** True if a rock's require(name) means its global of that name. */
bool pl_stand_ins_have_library(struct pl_bytes name);

#endif
