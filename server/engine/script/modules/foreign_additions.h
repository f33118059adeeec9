/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_MODULES_FOREIGN_ADDITIONS_H
#define PL_ENGINE_SCRIPT_MODULES_FOREIGN_ADDITIONS_H

#include "engine/script/script.h"

#include <lua.h>

/**
 * Modules that share a file also share their additions to the standard libraries (library_additions.h). So a computed
 * index can depend on a file that its module never requires:
 *
 *     posts.lua    requires lib/common.lua, and its index calls title:slug()
 *     helpers.lua  requires lib/common.lua, and defines string.slug
 *
 * For posts.lua, string.slug is a *foreign* addition, and helpers.lua is its *origin*: the file whose top level was running
 * when the addition was made. A module that names a foreign addition follows all modules that may require its origin.
 * An addition that a function makes after loading has no origin.
 */

/** The running code has added the field whose name is at the stack index `name`. May raise. */
void pl_foreign_additions_note(lua_State *L, int name);

/** Set `additions_hash` of the modules with computed indexes. `files` belong to a script that has just loaded. PL_ENOMEM. */
int pl_foreign_additions_hash(const struct pl_script *script, struct pl_lua_files *files);

#endif
