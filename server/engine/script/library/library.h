/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_LIBRARY_LIBRARY_H
#define PL_ENGINE_SCRIPT_LIBRARY_LIBRARY_H

#include <lua.h>

/**
 * Push the table `perilune` that scripts and embedding programs share: values, ranges, ids, time, random bytes,
 * JSON, hashes and encodings (docs/reference/library.md). `setting` becomes perilune.setting. May raise.
 */
void pl_library_push(lua_State *L, lua_CFunction setting);

/** Push a perilune.id(). */
void pl_library_push_id(lua_State *L);

#endif
