/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_TASK_BIND_HTTP_H
#define PL_NODE_TASK_BIND_HTTP_H

#include "engine/script/sandbox/loan.h"

#include <lua.h>

/**
 * Push the `http` argument of a task's function. `task` is a struct pl_task.
 *
 *     http.request { url =, method =, headers =, body = or json =, timeout_ms = }
 *         { status =, headers =, body = }    for a status of 2xx
 *         nil, message, response             for any other status
 *         nil, message                       without a complete response
 *     http.escape(text)                      percent-encoding
 *
 * A request that cannot be sent as it is written raises an error.
 */
void pl_bind_http_push(lua_State *L, struct pl_loan *loan, void *task);

#endif
