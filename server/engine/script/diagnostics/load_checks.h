/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DIAGNOSTICS_LOAD_CHECKS_H
#define PL_ENGINE_SCRIPT_DIAGNOSTICS_LOAD_CHECKS_H

#include "engine/script/diagnostics/findings.h"
#include "engine/script/modules/module.h"

/**
 * Add the mistakes of a module whose definition is valid to `findings`. These checks keep a module from loading, so each must be sure.
 *
 * The definition that `module` was read from is on top of the stack, and stays there. No code of the script runs. May raise.
 */
void pl_load_checks_run(lua_State *L, const struct pl_lua_file *file, const struct pl_module *module,
                        struct pl_findings *findings);

#endif
