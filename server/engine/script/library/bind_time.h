/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_LIBRARY_BIND_TIME_H
#define PL_ENGINE_SCRIPT_LIBRARY_BIND_TIME_H

#include <lua.h>

/** Push the table perilune.time (docs/reference/library.md). Its functions read no clock, and ignore the machine's zone and locale. */
void pl_time_library_push(lua_State *L);

#endif
