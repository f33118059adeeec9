/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_LIBRARY_LIBRARY_H
#define PL_ENGINE_SCRIPT_LIBRARY_LIBRARY_H

#include "base/bytes.h"
#include "base/feature_set.h"

#include <lua.h>

/**
 * Push the table `perilune` that scripts and embedding programs share: values, ranges, ids, time, random bytes,
 * JSON, hashes and encodings (docs/reference/library.md). `setting` becomes perilune.setting. May raise.
 */
void pl_library_push(lua_State *L, lua_CFunction setting);

/** The feature (base/feature.h) that a script needs if it uses perilune.`name`, or 0. */
pl_feature_set pl_library_feature(struct pl_bytes name);

#endif
