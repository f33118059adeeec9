/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_VALUES_BIND_COPY_H
#define PL_ENGINE_SCRIPT_VALUES_BIND_COPY_H

#include <lua.h>

/**
 * perilune.copy(value): a deep copy, in which views (bind_item.h) have become tables. A copied table has the keys and the
 * metatable of its original. A table that occurs twice is copied once, so cycles are allowed. No code of the script runs.
 */
int pl_copy(lua_State *L);

/** If the value at `index` is a view, replace it by a table. Raises if the view is no longer valid. Needs two slots of the stack. */
void pl_copy_if_view(lua_State *L, int index);

#endif
