/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_VALUES_BIND_STORED_H
#define PL_ENGINE_SCRIPT_VALUES_BIND_STORED_H

#include "model/item.h"
#include "model/table.h"

#include <lua.h>

/**
 * What a table's definition changes in the items that functions get:
 *
 * - A null in an optional attribute reads as absent. A copy of the item keeps the names of such nulls in its metatable, so they
 *   return when it is stored or sent. Assigning to a name, even nil, forgets its null.
 * - The `project` of an index with `from` cannot read a name that `from` lacks.
 *
 * These functions may raise.
 */

static inline bool pl_stored_may_hide(const struct pl_table *table)
{
    return table != NULL && table->attributes.count > 0;
}

/** The plain table on top of the stack is a copy of `item`, which is of `table`. That may be NULL. */
void pl_stored_hide_nulls(lua_State *L, const struct pl_table *table, struct pl_item item);

/** The same for an item that a function gets as an argument, where the rule of `from` can apply too. */
void pl_stored_adapt(lua_State *L, const struct pl_table *table, struct pl_item item);

/** True if one of those has given the value at `index` its metatable. */
bool pl_stored_is_adapted(lua_State *L, int index);

/** If the table at `index` has hidden nulls, push a shallow copy that has them, and return true. */
bool pl_stored_push_with_nulls(lua_State *L, int index);

/** For an __index: an item lacks the name at index 2. Raises if the running `project` does not get that attribute. */
void pl_stored_check_absent(lua_State *L);

#endif
