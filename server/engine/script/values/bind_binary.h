/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_VALUES_BIND_BINARY_H
#define PL_ENGINE_SCRIPT_VALUES_BIND_BINARY_H

#include "base/bytes.h"

#include <lua.h>
#include <stdbool.h>

/** perilune.binary: a userdata that holds a string, so that it differs from a string. */

/** Adds to the library table on top of the stack. */
void pl_bind_binary_open(lua_State *L);

void pl_binary_push(lua_State *L, struct pl_bytes bytes);
/** True for a perilune.binary. `out` then has its bytes, good as long as the value lives. */
bool pl_binary_is(lua_State *L, int index, struct pl_bytes *out);

/** The error message for a string that is not UTF-8. */
const char *pl_binary_explain_text(struct pl_bytes text);

/** The bytes of an argument that is a string or a perilune.binary. Raises for other types. */
struct pl_bytes pl_bytes_check(lua_State *L, int arg);

#endif
