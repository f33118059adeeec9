/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_GATEWAY_CALL_H
#define PL_DAEMON_GATEWAY_CALL_H

#include "daemon/gateway/connection.h"
#include "daemon/http/json_call.h"
#include "model/route.h"

/**
 * The only way from the gateway into the database: a call, a live read or a route, within the limits, and marked as public.
 *
 *     pay ─▸ write the line ─▸ find room ─▸ pl_line_call_run ┄▸ answer
 *
 * `answer` is called exactly once: now, or later. It gets the reply's lines, also after a refusal here. The connection is held
 * until it returns. The views of a request are needed only until these functions return.
 */
struct pl_gateway_asker {
    struct pl_gateway_connection *connection;
    struct pl_bytes session; /* any bytes; empty: none */
    uint64_t id;             /* the asker's own */
    void (*answer)(struct pl_gateway_connection *c, uint64_t id, const struct pl_buf *lines);
};

void pl_gateway_call(const struct pl_gateway_asker *asker, struct pl_json_call request);
void pl_gateway_call_route(const struct pl_gateway_asker *asker, const struct pl_route_request *request);

/** End the waits of the connection's calls with this ID. They are answered later. */
void pl_gateway_call_cancel(struct pl_gateway_connection *c, uint64_t id);

/** Of the connection's oldest call, if it has one. */
void pl_gateway_call_describe(const struct pl_gateway_connection *c, struct pl_client_activity *out);

#endif
