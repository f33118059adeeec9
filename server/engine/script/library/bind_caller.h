/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_LIBRARY_BIND_CALLER_H
#define PL_ENGINE_SCRIPT_LIBRARY_BIND_CALLER_H

#include "engine/script/db/call.h"
#include "engine/script/library/run_context.h"
#include "model/tables.h"

/* All of these may raise. */

/** That of the running procedure or task, or NULL. */
struct pl_run_context *pl_run_context_of(lua_State *L);

/** Push db.caller. Returns 1. */
int pl_caller_push(lua_State *L);

/** The method db:open_session(id, seconds), whose `db` has been checked. Without `tables`, as in a scouting run, it stores nothing. */
int pl_caller_open_session(lua_State *L, const struct pl_tables *tables, int64_t now_ms);

/** Push the option `caller` of the table at the positive index `options`, or nil. That table is replaced by one without it. */
void pl_caller_take_option(lua_State *L, int options);

/** Give the call the caller at `index`, unless that is nil. Errors as pl_call_text(). */
[[nodiscard]] int pl_caller_name(lua_State *L, int index, struct pl_call *call);

#endif
