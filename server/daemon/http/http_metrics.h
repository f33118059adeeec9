/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_HTTP_HTTP_METRICS_H
#define PL_DAEMON_HTTP_HTTP_METRICS_H

#include "daemon/http/exchange.h"

/** Tells a loop's meter (request_metrics.h) about HTTP requests, on that loop's thread. */

/** Count a call of the API whose `began_ns` is set, and clear that. With an `rc` of 0, its answer has the outcome. */
void pl_http_metrics_count_call(struct pl_exchange *exchange, int rc);

/**
 * Count a request that is refused before it becomes a call or a line, and so has shown no access key. `exchange` must
 * still have its head, and is NULL if that could not be read.
 */
void pl_http_metrics_count_refusal(struct pl_client *client, const struct pl_exchange *exchange,
                                   const char *error_code);

/** The same for a reply that has only a status. */
void pl_http_metrics_count_status(struct pl_client *client, const struct pl_exchange *exchange,
                                  unsigned status);

#endif
