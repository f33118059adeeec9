/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_VALUES_BIND_STORED_H
#define PL_ENGINE_SCRIPT_VALUES_BIND_STORED_H

#include "model/item.h"
#include "model/table.h"

#include <lua.h>

/**
 * What a table's definition changes in the items that functions get:
 *
 * - A null in an attribute reads as absent. A copy of the item keeps the names of such nulls, so they return when it is stored or sent.
 *   Assigning to a name, even nil, forgets its null, until the item gets another metatable. `pairs` and `next` still give those of
 *   undeclared attributes, so that a copy keeps them. Before PL_FEATURE_RELEASE_8, only the nulls of optional attributes read as absent.
 * - The `project` of an index with `from` cannot read a name that `from` lacks.
 *
 * These functions may raise.
 */

struct pl_sandbox;

/** Whether the database of this state hides the nulls of undeclared attributes. */
bool pl_stored_hides_all_nulls(struct pl_sandbox *sandbox);

/** The plain table on top of the stack is a copy of `item`, which is of `table`. That may be NULL. */
void pl_stored_hide_nulls(lua_State *L, const struct pl_table *table, struct pl_item item, bool hides_all);

/** The same for an item that a function of the script in `sandbox` gets as an argument, where the rule of `from` can apply too. */
void pl_stored_adapt(lua_State *L, const struct pl_table *table, struct pl_item item,
                     struct pl_sandbox *sandbox);

/** False if `item` certainly has no null. */
static inline bool pl_stored_may_have_null(struct pl_item item)
{
    return item.bytes.len > 0 && memchr(item.bytes.data, PL_TYPE_NULL, item.bytes.len) != NULL;
}

/** True if one of those has adapted the value at `index`. */
bool pl_stored_is_adapted(lua_State *L, int index);

/** Lua's `next` and `pairs` for an adapted item. */
int pl_stored_next(lua_State *L);
int pl_stored_pairs(lua_State *L);

/** The table `copy` has got the contents and the metatable of `original`. Here and below, indexes are absolute. */
void pl_stored_pass_on(lua_State *L, int original, int copy);

/** In place of removing the metatable, give an adapted item its first one again. False for any other table. */
bool pl_stored_reset_metatable(lua_State *L, int index);

/** If the table at `index` has hidden nulls, push a shallow copy that has them, and return true. */
bool pl_stored_push_with_nulls(lua_State *L, int index);

/** For an __index: an item lacks the name at index 2. Raises if the running `project` does not get that attribute. */
void pl_stored_check_absent(lua_State *L);

#endif
