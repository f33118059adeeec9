/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PROXY_LINE_REQUEST_H
#define PL_DAEMON_PROXY_LINE_REQUEST_H

#include "daemon/proxy/line_origin.h"

/**
 * What a cache does with a request of the line protocol that is parsed and allowed. It answers an eventual read from its entries
 * (line_read.h), refuses what concerns the origin's nodes, and passes everything else on as the client's own bytes.
 *
 * As with pl_request_run(), the functions return true when the request has its reply. Otherwise its `done` is called later.
 */
extern const struct pl_line_backend pl_proxy_line_backend;

/* --- for line_read.c --- */

/** The request as the origin gets it. An eventual read has FILL, so it misses no write that the cache has acknowledged. */
const struct pl_buf *pl_line_request_text(const struct pl_request *request);

/** Let the origin answer, and keep nothing. */
bool pl_line_request_pass(struct pl_request *request);

/** Append lines without tags to the request's `reply`. The last one may be incomplete. */
void pl_line_request_append(struct pl_request *request, struct pl_bytes lines);

/** Its `reply` is complete. Returns true. */
bool pl_line_request_end(struct pl_request *request);

/** Returns true. */
bool pl_line_request_fail(struct pl_request *request, int rc);

#endif
