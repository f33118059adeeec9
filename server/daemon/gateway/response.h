/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_GATEWAY_RESPONSE_H
#define PL_DAEMON_GATEWAY_RESPONSE_H

#include "daemon/gateway/files.h"
#include "daemon/http/exchange.h"

/** The gateway's responses over HTTP. Each function that gets an exchange answers it, with the fields that are in its `more`. */

/** `type` may be empty. */
void pl_gateway_response_send(struct pl_exchange *exchange, unsigned status, const char *type,
                              struct pl_bytes body);

void pl_gateway_response_fail(struct pl_exchange *exchange, unsigned status, int rc, const char *message);

/** With the reply to a call, or with the error of a route. */
void pl_gateway_response_pass(struct pl_exchange *exchange, const struct pl_buf *lines);

/** With the text of a route's OK reply. */
void pl_gateway_response_pass_route(struct pl_exchange *exchange, struct pl_bytes json);

/** `file` is one of `files`. The exchange must still have its head. */
void pl_gateway_response_send_file(struct pl_exchange *exchange, struct pl_public_files *files,
                                   const struct pl_public_file *file);

/** Append a whole error, after which the connection is closed. `fields` are whole lines. Any thread. */
void pl_gateway_response_write_last(struct pl_buf *out, unsigned status, int rc, const char *message,
                                    struct pl_bytes fields);

#endif
