/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_LIBRARY_LOCAL_TIME_H
#define PL_ENGINE_SCRIPT_LIBRARY_LOCAL_TIME_H

#include <lua.h>
#include <stdbool.h>

/** The local time of a sandbox's os.date and os.time: UTC in the edition, and otherwise the machine's. These functions may raise. */

/** Call this when `function` needs local time. If it returns false and the machine's zone is not UTC, it has warned. */
bool pl_local_time_is_utc(lua_State *L, const char *function);

/** Replace the format at index 1 by one with which Lua's os.date works as on a machine in UTC. */
void pl_local_time_make_format_utc(lua_State *L);

/** os.time(table) as on a machine in UTC. */
int pl_local_time_from_utc_fields(lua_State *L);

#endif
