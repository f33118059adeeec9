/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_HTTP_LOCAL_ENDPOINT_H
#define PL_DAEMON_HTTP_LOCAL_ENDPOINT_H

#include "daemon/http/exchange.h"

/** What the endpoint of a server for tests does in addition (daemon/local/local.h). Only for a loop with `options.local`. */

/**
 * True: this is POST /reset, /settle or /fail, or a probe that DynamoDB Local answers differently. It is answered as by
 * pl_endpoint_serve().
 */
bool pl_local_endpoint_serve(struct pl_exchange *exchange, struct pl_bytes body);

/**
 * Choose the database for a call that is authenticated. False: the call must not run. It has then been refused, or is served
 * again when the database is open.
 */
bool pl_local_endpoint_route(struct pl_exchange *exchange, struct pl_bytes body);

/** See pl_local_endpoint_answer(). */
void pl_local_endpoint_delay(struct pl_exchange *exchange);

/** Call the exchange's `answered`: now, or after the delay that a test has asked for. For any loop. */
static inline void pl_local_endpoint_answer(struct pl_exchange *exchange)
{
    if (exchange->call.fault.kind == PL_FAULT_DELAY)
        pl_local_endpoint_delay(exchange);
    else
        exchange->answered(exchange);
}

#endif
