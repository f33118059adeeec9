/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_HTTP_HTTP_CONNECTION_H
#define PL_DAEMON_HTTP_HTTP_CONNECTION_H

#include "daemon/loop/client.h"
#include "protocol/http/http.h"

struct pl_exchange;

/**
 * One client of HTTP/1.1. These rules hold for it:
 *
 *   - Requests may be pipelined. They run one after the other and are answered in order. Requests that wait
 *     stay unread.
 *   - A request that can be read is answered, and the connection stays open unless the request ends it.
 *   - Bytes that are no request get a status, and the connection is closed, because nobody knows where the
 *     next request begins.
 *   - A client that sends too slowly gets an error. From one that does not read its replies, no more requests
 *     are read (daemon/loop/client.h).
 *
 *      head ─┬─▸ body ─┬─▸ pl_endpoint_serve ─┬─▸ pl_http_connection_answer
 *            │         └─ refuse              └┄▸ (operations travel) ─▸ pl_http_connection_answer
 *            └─ refuse
 */
struct pl_http_connection {
    struct pl_client client;
    struct pl_http_scan scan; /* of the head that is being received */
    bool skipped;             /* an empty line before the head */
    bool running;             /* `exchange` is being served */
    bool is_lent;             /* to a service that goes on after its reply. No request is read meanwhile */
    uint64_t began_ms;        /* when the first byte of the head came, or its last; 0: none has come */
    struct pl_exchange *exchange; /* its head was read, and it is not answered yet */
};

extern const struct pl_client_kind pl_http_connection_kind;

/** Send the exchange's reply. Takes the exchange. May free the connection, when it has disconnected. */
void pl_http_connection_answer(struct pl_exchange *exchange);

#endif
