/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_SANDBOX_METAFIELDS_H
#define PL_ENGINE_SCRIPT_SANDBOX_METAFIELDS_H

#include <lua.h>

/**
 * Scripts have real metatables, and may write any field into them at any time. Three fields must never take effect:
 *
 *     __gc      A finalizer runs without hooks, so nothing would end its loop.
 *     __mode    Collecting a chain of weak keys takes quadratic time, also without hooks.
 *     __close   Lua 5.4.4 miscompiles a `break` from a loop with a closing value, and then writes beyond its stack.
 *
 * So in a sandbox these are ordinary names, which Lua does not look for.
 */
enum pl_metafield { PL_METAFIELD_GC, PL_METAFIELD_MODE, PL_METAFIELD_CLOSE, PL_METAFIELD_COUNT };

/** Call it once, on a new state. Raises if the fields still work in this build of Lua. Then no script may run. */
void pl_metafields_disable(lua_State *L);

/** As lua_setfield(L, -2, name), but the field takes effect in any state. No script may ever get that metatable. */
void pl_metafields_set(lua_State *L, enum pl_metafield field);

#endif
