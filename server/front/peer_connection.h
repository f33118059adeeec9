/* SPDX-License-Identifier: MIT */
#ifndef PL_FRONT_PEER_CONNECTION_H
#define PL_FRONT_PEER_CONNECTION_H

#include "net/peer_link.h"

/**
 * The leader's end of a link for forwarded requests (forwarding.h). These rules hold for it:
 *
 *   - Requests begin in the order in which they come, and each is answered when it is done.
 *   - They run only while this node leads in the term that the link was opened for. Else they are refused, and never
 *     forwarded again.
 *   - Access keys were checked where the client is connected.
 *   - Nothing is read while too many requests are under way, or too many replies are unsent.
 *   - A loop that stops answers what it has begun, and says that it has not done the rest.
 */
struct pl_peer_connection;
struct pl_loop;

/** Take over `socket`, which leads to `node`. The connection frees itself when it is closed. */
void pl_peer_connection_open(struct pl_loop *loop, uint16_t node, struct pl_peer_socket socket);

/* For all connections of a loop. */

/** Read on where there is room again. */
void pl_peer_connections_resume(struct pl_loop *loop);
/** Send the turn's replies. Returns true when one of them has room again: the loop must not sleep. */
bool pl_peer_connections_flush(struct pl_loop *loop);
/** About once a second. `cut_all` closes them; unsent replies are lost. */
void pl_peer_connections_tick(struct pl_loop *loop, bool cut_all);

#endif
