/* SPDX-License-Identifier: MIT */
#ifndef PL_LUA_INJECTED_H
#define PL_LUA_INJECTED_H

#include "engine/script/program.h"
#include "node/task/http_client.h"

/** The functions `clock` and `http` of perilune.open. They are user values of the program's `db`. */
enum { PL_INJECTED_CLOCK = 1, PL_INJECTED_HTTP, PL_INJECTED_COUNT = PL_INJECTED_HTTP };

/** Call the clock, and return its time. Raises in `L` if it fails, or returns no time. */
int64_t pl_injected_time_ms(lua_State *L, struct pl_program *program);

/** The `send` of a struct pl_http_sender, whose state is the program. Any failure of the function is PL_EIO. */
int pl_injected_send(void *program, struct pl_http_client *client,
                     const struct pl_http_client_request *request, struct pl_reason *why);

#endif
