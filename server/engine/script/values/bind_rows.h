/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_VALUES_BIND_ROWS_H
#define PL_ENGINE_SCRIPT_VALUES_BIND_ROWS_H

#include "base/bytes.h"

#include <lua.h>

struct pl_table;

/** Push a list with copies of `rows` (model/rows.h), as pl_item_push_copy() makes them. `table` and `hides_all` are as for pl_stored_hide_nulls(), and `count` is only a hint. */
void pl_rows_push_copy(lua_State *L, const struct pl_table *table, bool hides_all, struct pl_bytes rows,
                       uint32_t count);

#endif
