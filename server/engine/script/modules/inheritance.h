/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_MODULES_INHERITANCE_H
#define PL_ENGINE_SCRIPT_MODULES_INHERITANCE_H

#include "engine/script/diagnostics/findings.h"
#include "engine/script/modules/files.h"

#include <lua.h>

/*
 * What a definition gets through __index. It inherits only the two fields that guard writes. Releases up to 0.5.0 read no
 * inherited field, and any other could make an upgrade start work, change items or stop a module from loading. So those are
 * findings. All functions here run the script's __index, and take an error there for an absent field.
 */

/** Push the definition at `index` as a table that has the inherited fields itself. May raise. */
void pl_inheritance_push_definition(lua_State *L, int index);

/**
 * Add the ignored fields of the definition at `index`, at any depth, to `findings`, which may be NULL. Those that may be harmless cause
 * a warning instead. Call this after the definition has been read, because an __index may change its table. May raise.
 */
void pl_inheritance_check(lua_State *L, int index, const struct pl_lua_file *file,
                          struct pl_findings *findings);

/** Warn of those fields at a program's calling line. `takes_functions`: it was read with pl_inheritance_push_definition(). */
void pl_inheritance_warn(lua_State *L, int index, bool takes_functions);

/** True if some part of a definition has a field with this name. */
bool pl_inheritance_knows_field(struct pl_bytes name);

#endif
