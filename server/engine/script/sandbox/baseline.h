/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_SANDBOX_BASELINE_H
#define PL_ENGINE_SCRIPT_SANDBOX_BASELINE_H

#include <lua.h>
#include <stdbool.h>
#include <stdint.h>

/**
 * A baseline is a copy of what some tables and upvalues of a sandbox held at one moment. It covers all that can be
 * reached from one value, except the library, which scripts cannot change. It is a Lua value, and keeps what it covers
 * from being collected. variables.h says when baselines are saved and restored.
 *
 * These functions run no code of a script. They raise only for lack of memory, and need 16 free slots of the stack.
 */

/**
 * Replace the value on top of the stack by its baseline, and return the number of saved values. If those would be more
 * than `values_max`, replace it by nil, and return 0.
 */
uint32_t pl_baseline_save(lua_State *L, uint32_t values_max);

/** Whether anything has changed that the baseline on top of the stack covers. */
bool pl_baseline_differs(lua_State *L);

/** Put back the values of the baseline on top of the stack. If that raises, the state must be discarded. */
void pl_baseline_restore(lua_State *L);

#endif
