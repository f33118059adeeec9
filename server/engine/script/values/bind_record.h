/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_VALUES_BIND_RECORD_H
#define PL_ENGINE_SCRIPT_VALUES_BIND_RECORD_H

#include "engine/script/functions.h"

/** Metatables for a trigger's arguments, and for pages. They notice reads that are likely mistakes. These functions may raise. */

/** Push the metatable of the batch's records. It also computes a record's `id` when that is read. */
void pl_record_push_metatable(lua_State *L, const struct pl_script_batch *batch);

/** Give the record on top of the stack its `id` as a field. */
void pl_record_set_id(lua_State *L, const struct pl_script_batch *batch);

/** Set the metatable of the list of records on top of the stack. */
void pl_record_guard_list(lua_State *L);

/** The same for the page of a query or scan, in a module. */
void pl_record_guard_page(lua_State *L);

/** True if the value at `index` has one of these metatables, or one of spelling.h. */
bool pl_record_is_guarded(lua_State *L, int index);

#endif
