/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DIAGNOSTICS_SPELLING_H
#define PL_ENGINE_SCRIPT_DIAGNOSTICS_SPELLING_H

#include "base/bytes.h"

#include <lua.h>

struct pl_value_type;

/** True if two names are equal, or differ only by case, underscores and one slip of the finger. */
bool pl_spelling_is_alike(struct pl_bytes first, struct pl_bytes second);

/**
 * Reading an absent field is how a script tests for an optional one. It is a likely mistake only if a field with almost the same
 * name is present, and that causes a warning. These functions may raise.
 */

/** Watch the reads of the plain table on top of the stack, which has the arguments of a procedure. It also enforces pl_rules.args. */
void pl_spelling_watch_arguments(lua_State *L);

/**
 * The arguments on top of the stack are pl_rules.args_table, and have passed the check of `type`. Until this run ends, reading an
 * undeclared field of a map inside them is an error.
 */
void pl_spelling_watch_nested_arguments(lua_State *L, const struct pl_value_type *type);

/** Watch the reads of an item. Does nothing outside of a sandbox. */
void pl_spelling_watch_item(lua_State *L);

/** True if the value at `index` has the metatable of one of those. */
bool pl_spelling_is_watched(lua_State *L, int index);

/** The map with these `entries` lacks the attribute whose name is the string at index 2. */
void pl_spelling_check_view(lua_State *L, struct pl_bytes entries);

#endif
