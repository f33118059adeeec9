/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DIAGNOSTICS_LINT_H
#define PL_ENGINE_SCRIPT_DIAGNOSTICS_LINT_H

#include "engine/script/modules/files.h"
#include "model/table.h"

#include <lua.h>

/**
 * Log the likely mistakes of a module that Lua and the check of its definition accept, such as swapped parameters or a field that
 * is given twice. Earlier releases have loaded such modules, so none is an error here.
 *
 * The value that `file` has returned is on top of the stack, and stays there. Does nothing in a state that loads without a log.
 * No code of the script runs. May raise.
 */
void pl_lint_module(lua_State *L, const struct pl_lua_file *file);

/** The same for the mistakes that the edition forbids, which raise an error. It needs no log. `table` may be NULL. */
void pl_lint_edition(lua_State *L, const struct pl_lua_file *file, const struct pl_table *table);

#endif
