/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_VALUES_BIND_NUMBER_H
#define PL_ENGINE_SCRIPT_VALUES_BIND_NUMBER_H

#include "model/number.h"

#include <lua.h>
#include <stdbool.h>

/**
 * Numbers in Lua. A value is an integer if it fits. It is a float if the float's shortest text is exactly the
 * number. Otherwise it is a decimal:
 *
 *     perilune.decimal("0.1") + perilune.decimal("0.2") == perilune.decimal("0.3")
 *
 * A decimal stays a decimal: + - * / // % with integers, floats and decimals give an exact decimal, or an
 * error (38 digits). < and <= compare with any number. == compares only decimals, because in Lua values of
 * different types are never equal. tostring(d) has all digits. d:tonumber() is the integer or float that is
 * exactly d, or nil.
 *
 * A *stored* decimal is one that the script has not asked for: it was read, or computed from such decimals and Lua's numbers. The
 * database adds floats exactly, so their sum often is one. Where its exact result would be an error, it computes as a float.
 */
/** Adds to the library table on top of the stack. */
void pl_bind_number_open(lua_State *L);

/** Push `number` in the first of these forms that holds it exactly. */
void pl_number_push(lua_State *L, const struct pl_number *number);

/** If the value at `index` is a stored decimal, replace it by the nearest float, and return true. */
bool pl_number_round_stored(lua_State *L, int index);

/** The same for any decimal, for a script that asks for a conversion. One that is not stored becomes an integer if it equals one. */
void pl_number_round_any(lua_State *L, int index);

/** True, with `out` set, when the value at `index` is a number of any of the three kinds. */
bool pl_number_is(lua_State *L, int index);

/** Read it. PL_EINVALID with a sentence for NaN, infinities and values out of range. */
int pl_number_read(lua_State *L, int index, struct pl_number *out, struct pl_reason *why);

/** True if both values are numbers, of any kind, that would be stored as the same number. */
bool pl_number_same(lua_State *L, int first, int second);

/** Push the number at `arg` as text, by one printf conversion (decimal_format.h). Raises for an invalid one. */
void pl_number_push_formatted(lua_State *L, int arg, struct pl_bytes conversion);

#endif
