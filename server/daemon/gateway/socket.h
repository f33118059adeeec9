/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_GATEWAY_SOCKET_H
#define PL_DAEMON_GATEWAY_SOCKET_H

#include "daemon/http/exchange.h"

/**
 * The gateway's WebSocket (RFC 6455). wslay reads and writes the frames. Each request (message.h) gets one reply, in any order:
 *
 *     {"id":1,"status":200,"body":..}
 *
 * A socket has no caller and no subscriptions, so nothing is sent that was not asked for. While its client does not read, no
 * further frames are read, which also bounds the pongs.
 */

/** Answer a request for a socket. After a 101, the connection is one. */
void pl_socket_serve(struct pl_exchange *exchange);

#endif
