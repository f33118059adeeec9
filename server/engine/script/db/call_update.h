/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DB_CALL_UPDATE_H
#define PL_ENGINE_SCRIPT_DB_CALL_UPDATE_H

#include "engine/script/db/call.h"

/**
 * Read the update at `index` into the call, after its options. It is an expression, or a table:
 *
 *     { set = { Name = value }, add = { Name = number or set }, delete = { Name = set }, remove = { "Name" } }
 *
 * Each name is one attribute, even if it has dots. A table of another form raises; other failures are returned.
 */
int pl_update_take(lua_State *L, int index, struct pl_call *call);

#endif
