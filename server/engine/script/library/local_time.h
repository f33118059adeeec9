/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_LIBRARY_LOCAL_TIME_H
#define PL_ENGINE_SCRIPT_LIBRARY_LOCAL_TIME_H

#include <lua.h>

/** The local time of a sandbox's os.date and os.time is UTC, so that all nodes compute the same. These functions may raise. */

/** Replace the format at index 1 by one with which Lua's os.date works as on a machine in UTC. */
void pl_local_time_make_format_utc(lua_State *L);

/** os.time(table) as on a machine in UTC. */
int pl_local_time_from_utc_fields(lua_State *L);

#endif
