/* SPDX-License-Identifier: MIT */
#ifndef PL_LUA_DATABASE_H
#define PL_LUA_DATABASE_H

#include "node/embed/perilune.h"

#include <lua.h>

/** A Lua handle of a database. It is closed by close(), by the end of a `local db <close>`, or when it is collected. */

/** Make the type of handles, with the methods of all files here. Call it once for each state. */
void pl_database_register(lua_State *L);

/** perilune.open */
int pl_database_open(lua_State *L);

/**
 * Raises when the value at `arg` is no database, a closed one, one of the parent process, or one that is running
 * a function of the program. Calls the database's `clock`, if it has one.
 */
struct pl_perilune *pl_database_check(lua_State *L, int arg);

/** Like pl_database_check(), but allows a running function, and runs no code of the program. */
struct pl_perilune *pl_database_check_still_open(lua_State *L, int arg);

/** Raises in a forked child of the process that has opened the database at `arg`, unless that is closed. */
void pl_database_refuse_inherited(lua_State *L, int arg);

/** True for a function, and for a value with __call, such as a tail or a spy of a test library. */
bool pl_database_is_callable(lua_State *L, int index);

/** db:transact(function), in transaction.c. */
int pl_database_transact(lua_State *L);

/** db:pipeline, in pipeline.c. */
int pl_database_pipeline(lua_State *L);

/** db:read and db:subscribe, in live_read.c. */
int pl_database_read(lua_State *L);
int pl_database_read_in_pipeline(lua_State *L);
int pl_database_subscribe(lua_State *L);

/** db:request, in request.c. */
int pl_database_request(lua_State *L);

/** db:load, in load.c. */
int pl_database_load(lua_State *L);

/** perilune.setting(name): from the most recently opened database that has the setting and is still open. */
int pl_database_setting(lua_State *L);

#endif
