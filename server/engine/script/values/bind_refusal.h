/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_VALUES_BIND_REFUSAL_H
#define PL_ENGINE_SCRIPT_VALUES_BIND_REFUSAL_H

#include "base/error.h"

#include <lua.h>
#include <stdbool.h>

/**
 * perilune.refuse() raises a userdata with the message, code and data. Whoever has called the script's function tells it from
 * an error by its type, so it keeps its meaning when a script catches it and raises it again.
 */
int pl_refusal_raise(lua_State *L);

/**
 * True if the value at `index` is a refusal. Then `why`, which may be NULL, gets its message and details. It needs two free
 * slots on the stack, and never raises.
 */
bool pl_refusal_read(lua_State *L, int index, struct pl_reason *why);

/** If the failure is a refusal with a code, push the table { code, message, data } and return true. May raise. */
bool pl_refusal_push_fields(lua_State *L, int rc, const struct pl_reason *why);

#endif
