/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_HTTP_ENDPOINT_H
#define PL_DAEMON_HTTP_ENDPOINT_H

#include "daemon/http/exchange.h"
#include "daemon/loop/client.h"

/**
 * DynamoDB's endpoint: answers a request whose head and body are complete. It checks in this order: the console
 * (console.h), a browser's CORS request, a procedure (procedure_endpoint.h), the routes for tests (local_endpoint.h),
 * a health check (GET /), 404 for other paths, the signature, the call itself (protocol/dynamo).
 *
 * Ends with the exchange's `answered`, now or when the call's operations are back. Views of the head are
 * used before this returns; `body` must live until the answer.
 */
void pl_endpoint_serve(struct pl_exchange *exchange, struct pl_bytes body);

/** Run a call that has no HTTP head, with the key in `call.dynamo.access`. `target` and `body` live until `answered`. */
void pl_endpoint_run(struct pl_exchange *exchange, struct pl_bytes target, struct pl_bytes body);

/** Answer with a status alone, because the body cannot be read. The connection stays open. */
void pl_endpoint_refuse(struct pl_exchange *exchange, unsigned status);

/** For the `describe` of a client whose exchange is being served. */
void pl_endpoint_describe(const struct pl_exchange *exchange, struct pl_client_activity *out);

/** What the health check answers. Any thread, until the loop is stopped. */
bool pl_endpoint_is_healthy(const struct pl_loop *loop);

/** The body of the reply to a client that cannot be served at all. `why` may be NULL. */
void pl_endpoint_write_unavailable(struct pl_buf *out, int rc, const struct pl_reason *why);

#endif
