/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_LIBRARY_BIND_SCHEDULE_H
#define PL_ENGINE_SCRIPT_LIBRARY_BIND_SCHEDULE_H

#include "engine/script/library/run_context.h"
#include "model/tables.h"

#include <lua.h>

/** Let the state's db:schedule check its calls. `checker` outlives the state. May raise. */
void pl_schedule_set_checker(lua_State *L, const struct pl_call_checker *checker);

/** That of the running function, or else of the state. NULL: there is none. */
const struct pl_call_checker *pl_schedule_find_checker(lua_State *L);

/** The methods db:schedule and db:unschedule, whose `db` has been checked. Without `tables`, as in a scouting run, they write nothing. */
int pl_schedule_add(lua_State *L, const struct pl_tables *tables, const struct pl_call_checker *checker,
                    int64_t now_ms);
int pl_schedule_remove(lua_State *L, const struct pl_tables *tables);

#endif
