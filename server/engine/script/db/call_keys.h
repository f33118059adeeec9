/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DB_CALL_KEYS_H
#define PL_ENGINE_SCRIPT_DB_CALL_KEYS_H

#include "engine/script/db/call.h"

#include <lua.h>

/**
 * The items that a query reads, in one of three forms:
 *
 *     { ChatID = "chat#123", MsgID = perilune.between("001", "010") }
 *     { where = "ChatID = \"chat#123\" AND MsgID > \"001\"" }
 *     "ChatID = :c AND MsgID > :m"
 *
 * The first becomes an expression whose placeholders cannot collide with the caller's.
 */

/** Adds between, begins_with, lt, le, gt, ge to the library table on top of the stack. */
void pl_key_condition_register(lua_State *L);

/**
 * If the value at `index` inherits ranges, replace it by a copy that has them itself. Other inherited data may be a constant of a
 * class, and the table's key attributes are not known here. So that is left to the warning of pl_contents_check(). May raise.
 */
void pl_key_condition_inherit(lua_State *L, int index);

/** Read the condition at `index` into the call. Raises when it is neither a string nor a table. */
int pl_key_condition_take(lua_State *L, int index, struct pl_call *call);

#endif
