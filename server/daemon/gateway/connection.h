/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_GATEWAY_CONNECTION_H
#define PL_DAEMON_GATEWAY_CONNECTION_H

#include "daemon/gateway/gateway.h"
#include "daemon/gateway/limits.h"
#include "daemon/http/http_connection.h"

/**
 * A public client. It speaks HTTP, until it may become a WebSocket by changing its kind (socket.h).
 *
 * It counts among the connections of its address. A proxy's connection counts for the address of the request that it serves.
 */
struct pl_gateway_connection {
    struct pl_http_connection http;
    struct pl_client_address peer;
    struct pl_client_address address; /* of the current request, or of the socket */
    bool is_of_proxy;
    bool is_counted;
    bool is_surplus;        /* it is only open to be told that its address has too many */
    uint32_t retry_after_s; /* if the rate has refused the current request; else 0 */
    struct pl_list calls;   /* under way (call.h) */
    uint32_t call_count;

    struct pl_public_files *download_files; /* a reference, while a long file is sent */
    struct pl_bytes download;               /* the rest of that file */

    struct pl_socket *socket; /* NULL: it speaks HTTP */
};

static inline struct pl_gateway_connection *pl_gateway_connection_of(const struct pl_client *client)
{
    return pl_container_of(client, struct pl_gateway_connection, http.client);
}

#define PL_GATEWAY_TOO_MANY_CONNECTIONS "this address has too many connections"

/** Find the address of a request. False: a proxy has sent it, and that address has too many connections. */
bool pl_gateway_connection_begin_request(struct pl_gateway_connection *c, const struct pl_http_head *head);

/** Call this before the request's reply is sent. */
void pl_gateway_connection_end_request(struct pl_gateway_connection *c);

#define PL_GATEWAY_TOO_FAST "too many requests: wait a moment"

/** Count a request against the rate. False: it must be refused. */
bool pl_gateway_connection_pay(struct pl_gateway_connection *c, struct pl_payer payer);

/** Bodies of more than this are downloads. */
enum { PL_GATEWAY_PIECE_BYTES = 64 * 1024 };

/** Send `bytes`, which belong to `files`, behind the reply's head that follows, and only as fast as the client reads. */
void pl_gateway_connection_download(struct pl_gateway_connection *c, struct pl_public_files *files,
                                    struct pl_bytes bytes);

/** Has it had nothing to do for too long? `now_ms` is that of a kind's `tick`. */
bool pl_gateway_connection_is_silent(const struct pl_gateway_connection *c, uint64_t now_ms);

#endif
