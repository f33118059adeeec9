/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DIAGNOSTICS_REPAIRS_H
#define PL_ENGINE_SCRIPT_DIAGNOSTICS_REPAIRS_H

#include "engine/script/modules/files.h"
#include "engine/script/script.h"

/**
 * Log the lines of the script's `files` that pl_compile() repairs, and the computed indexes that may use them. Releases before 0.6.0
 * ran those lines wrongly, and an upgrade rebuilds nothing. It also covers the files that a function will require later.
 */
void pl_repairs_log(const struct pl_script *script, const struct pl_lua_files *files,
                    struct pl_script_log *log);

#endif
