/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_VALUES_BIND_VALUE_H
#define PL_ENGINE_SCRIPT_VALUES_BIND_VALUE_H

#include "engine/script/values/bind_binary.h"
#include "model/item.h"

#include <lua.h>
#include <stdbool.h>

/**
 * The values for which Lua has no type, and the conversion from Lua to stored values:
 *
 *     string                      S, must be UTF-8
 *     perilune.binary(bytes)      B; tostring(b) are the bytes, #b their number
 *     number or decimal           N
 *     boolean, perilune.null      BOOL, NULL
 *     { a = 1 }, {}               M; perilune.map{} says it aloud
 *     { 1, 2 }                    L; perilune.list{} also when empty
 *     perilune.set{ "a", "b" }    SS, NS or BS by what is in it; never empty
 *     a view of an item           the same bytes, not encoded anew
 *
 * perilune.copy(v) turns views into plain tables, lists and sets, which can be changed. perilune.type(v) is
 * the DynamoDB type as which v would be stored, or nil.
 */
/** Adds to the library table on top of the stack. */
void pl_bind_value_open(lua_State *L);

/** perilune.null is this light userdata. */
void pl_null_push(lua_State *L);

/** Push `item` as plain tables without views, as perilune.copy() makes them. */
void pl_item_push_copy(lua_State *L, struct pl_item item);
void pl_value_push_copy(lua_State *L, struct pl_value value);

/** Replace the view at the positive index `arg`, if there is one, by such a copy. May raise. */
void pl_value_unview(lua_State *L, int arg);

/** Make the table at `index` a perilune.list or a perilune.set. */
void pl_table_mark_list(lua_State *L, int index);
void pl_table_mark_set(lua_State *L, int index);

/** Make it a list whenever it is empty. Otherwise its keys decide, as for a plain table. */
void pl_table_mark_list_if_empty(lua_State *L, int index);

/** The type as which the value at `index` would be stored, or 0 if there is none. */
enum pl_type pl_value_type_of(lua_State *L, int index);

/**
 * Give the Lua value at `index` to `b`. It uses raw access only, so no code of the script runs, and the only
 * error that it raises is Lua's lack of memory. `b` keeps a failure, which names the attribute's path
 * ("Address.Lines[3]: ...").
 */
void pl_value_build(lua_State *L, int index, struct pl_builder *b);

/** The same for a whole item: a table with names, or a view of a map. */
void pl_item_build(lua_State *L, int index, struct pl_builder *b);

/** True for a table that is marked as a list or as a map. */
bool pl_table_is_list_or_map(lua_State *L, int index);
/** True for a table that is marked as a set, whatever its elements are. */
bool pl_table_is_set(lua_State *L, int index);

#endif
