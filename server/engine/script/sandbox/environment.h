/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_SANDBOX_ENVIRONMENT_H
#define PL_ENGINE_SCRIPT_SANDBOX_ENVIRONMENT_H

#include "engine/script/library/bind_log.h"
#include "engine/script/modules/files.h"

#include <lua.h>

/**
 * The environment of a module, built from a list of what is allowed. There is no io, debug, package,
 * load, coroutines or collectgarbage; of os there are only the functions for times. Library tables are
 * proxies that all modules share (library_proxy.h). Each module has its own table of globals. The string metatable is locked.
 */

/**
 * Call it once for each state: libraries, bindings, the string metatable. Messages of its modules go to
 * `outlet`, which may be NULL. It may raise, so it must run in a protected call.
 */
void pl_environment_open(lua_State *L, const struct pl_log_outlet *outlet);

/** Let environments that are pushed from now on require `files`, which outlive the state. May raise. */
void pl_environment_add_require(lua_State *L, const struct pl_lua_files *files);

/** Push a new table of globals. May raise. */
void pl_environment_push(lua_State *L);

/** Push the table that each file's globals are copied from. The caller must not change it. */
void pl_environment_push_template(lua_State *L);

#endif
