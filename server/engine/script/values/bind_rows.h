/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_VALUES_BIND_ROWS_H
#define PL_ENGINE_SCRIPT_VALUES_BIND_ROWS_H

#include "base/bytes.h"

#include <lua.h>

/** Push a list with copies of `rows` (model/rows.h), as pl_item_push_copy() makes them. `count` is only a hint. */
void pl_rows_push_copy(lua_State *L, struct pl_bytes rows, uint32_t count);

#endif
