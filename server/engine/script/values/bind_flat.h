/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_VALUES_BIND_FLAT_H
#define PL_ENGINE_SCRIPT_VALUES_BIND_FLAT_H

#include "model/item.h"

#include <lua.h>

/**
 * Most keys and many items are *flat*: they have a few short names, whose values are booleans, short integers and short
 * strings. These are sorted on the C stack and encoded once. Nothing here raises or reports an error. Whatever is not
 * flat or not valid is left to bind_value.h, which has the messages.
 */
enum { PL_FLAT_STRING_MAX = 1024, PL_FLAT_VALUE_MAX = 3 + PL_FLAT_STRING_MAX };

/** The string at `index`, if it is a valid and short attribute name. The view lives as long as the string. */
bool pl_flat_read_name(lua_State *L, int index, struct pl_bytes *out);

/** Encode the value at `index` into `room`. False: it is not flat. */
bool pl_flat_build_value(lua_State *L, int index, char room[PL_FLAT_VALUE_MAX], struct pl_value *out);

/**
 * Give a new builder the table at the absolute `index` as its item. False: it is not flat, and the builder is
 * unchanged. Lua's stack must have room for two values.
 */
bool pl_flat_build_item(lua_State *L, int index, struct pl_builder *b);

#endif
