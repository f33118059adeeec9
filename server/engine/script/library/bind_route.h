/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_LIBRARY_BIND_ROUTE_H
#define PL_ENGINE_SCRIPT_LIBRARY_BIND_ROUTE_H

#include "model/route.h"

#include <lua.h>

/* A route's request and response as Lua tables. Both functions may raise. */

/** Push the request, which `route` matches. False: its parameters or its query are no UTF-8 text. */
[[nodiscard]] bool pl_route_push_request(lua_State *L, const struct pl_route_pattern *route,
                                         const struct pl_route_request *request, struct pl_bytes address);

/**
 * Append the encoded response for the value at the positive `index`, with its default headers. `out` must be empty. Returns NULL, or
 * what is wrong with the value. That text is on the stack, or a literal.
 */
[[nodiscard]] const char *pl_route_take_response(lua_State *L, int index, struct pl_buf *out);

#endif
