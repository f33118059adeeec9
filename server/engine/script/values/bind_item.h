/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_VALUES_BIND_ITEM_H
#define PL_ENGINE_SCRIPT_VALUES_BIND_ITEM_H

#include "engine/script/sandbox/loan.h"
#include "model/item.h"
#include "model/table.h"

#include <lua.h>
#include <stdbool.h>

/**
 * Items, maps, lists and sets as scripts read them. They are views that decode a value only when it is read,
 * and cannot be written to.
 *
 *     item.name  item["a name"]   the value or nil        (items and maps)
 *     list[1]  #list              as in a table           (lists)
 *     set:has(x)  set[1]  #set    elements in stored order (sets)
 *     pairs(view)  ipairs(list)   in stored order; a set gives 1..n and its elements
 *     a == b                      equal contents
 *
 * perilune.copy(view) makes plain tables of it, which can be changed (bind_value.h).
 */
/** Once for a state. */
void pl_bind_item_open(lua_State *L);

/** Replace type, next, pairs, rawget and rawlen in the table of globals at `globals` by functions that treat views as tables. */
void pl_bind_item_wrap_base(lua_State *L, int globals);

/** Push a view of an item of `table`, good until `loan->call` changes. */
void pl_item_push(lua_State *L, struct pl_loan *loan, const struct pl_table *table,
                  const struct pl_item *item);

/** Push any value: plain ones as Lua's own types, the others as views. */
void pl_value_push(lua_State *L, struct pl_loan *loan, struct pl_value value);

/** Push an element of a set of `type` (SS, NS, BS), as the set stores it. */
void pl_element_push(lua_State *L, enum pl_type type, struct pl_bytes element);

/** The value behind a view. `value.type` is M for items, and `whole` is empty then. */
struct pl_item_view {
    struct pl_loan *loan;
    uint64_t call;
    struct pl_value value;
    uint32_t size_bytes; /* of an item; 0 for a value inside an item */
    uint32_t count;      /* elements of a list; counted when first needed */
    bool counted;
    uint32_t next_offset;         /* in a map: of the entry that next() returned last */
    const struct pl_table *table; /* of an item (bind_stored.h); NULL for a value inside an item */
};

/** The view at `index`, NULL when the value there is no view. It may no longer be valid: see pl_item_view_is_over(). */
struct pl_item_view *pl_item_view_test(lua_State *L, int index);
bool pl_item_view_is_over(const struct pl_item_view *view);

/** Push a copy of a valid view as plain tables. */
void pl_item_view_push_copy(lua_State *L, const struct pl_item_view *view);

#endif
