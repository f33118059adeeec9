/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_HTTP_PROCEDURE_ENDPOINT_H
#define PL_DAEMON_HTTP_PROCEDURE_ENDPOINT_H

#include "daemon/http/exchange.h"

/**
 * POST /call/NAME calls a procedure with plain JSON. The request becomes a CALL of the line protocol (daemon/line/line_call.h),
 * so it has the same permissions, limits and metrics, and takes the same way to a leader or through a cache.
 *
 *     check ─▸ authenticate ─▸ CALL NAME {body} TOKEN "Idempotency-Key" ┄▸ the result, or {"code":..,"message":..}
 *
 * POST /read/NAME is a live read (model/live_read.h). Its line has SEEN "Perilune-Seen" instead of a token.
 */

bool pl_procedure_endpoint_is_for(const struct pl_exchange *exchange);

/** As pl_endpoint_serve(). */
void pl_procedure_endpoint_serve(struct pl_exchange *exchange, struct pl_bytes body);

/** Count a call that never becomes a line. One that runs is counted as its line is. */
void pl_procedure_endpoint_count_refusal(const struct pl_exchange *exchange, const char *code);

/** Answer with an error. `why` may be NULL. */
void pl_procedure_endpoint_fail(struct pl_exchange *exchange, int rc, const struct pl_reason *why);

#endif
