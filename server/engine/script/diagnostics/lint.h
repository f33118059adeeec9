/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DIAGNOSTICS_LINT_H
#define PL_ENGINE_SCRIPT_DIAGNOSTICS_LINT_H

#include "engine/script/modules/files.h"

#include <lua.h>

/**
 * Log the likely mistakes of a module that Lua and the check of its definition accept, such as swapped parameters. These are
 * guesses, so none is an error. load_checks.h has the checks that are sure.
 *
 * The value that `file` has returned is on top of the stack, and stays there. Does nothing in a state that loads without a log.
 * No code of the script runs. May raise.
 */
void pl_lint_module(lua_State *L, const struct pl_lua_file *file);

#endif
