/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_ADMIN_PORT_H
#define PL_DAEMON_ADMIN_PORT_H

#include "daemon/admin/pages.h"
#include "protocol/net/address.h"

/**
 * The admin port: plain HTTP for probes and for Prometheus, on a thread of its own. It needs no node, so it answers while the
 * server recovers, waits for its cluster or rebuilds its replica, and nothing that happens here delays a client.
 *
 * A connection carries one request, and is closed after PL_ADMIN_TIMEOUT_MS whatever its state. When all places are taken, a
 * new connection replaces the oldest, so stalled clients cannot keep a probe out.
 */
struct pl_admin_port;

enum { PL_ADMIN_CONNECTIONS_MAX = 32, PL_ADMIN_TIMEOUT_MS = 10000 };

/**
 * Listen and start the thread. A port 0 in `address` is replaced. `origins` lists the web pages that may ask
 * (daemon/http/web_origin.h), and outlives the port. Errors as pl_address_listen(), and PL_ENOMEM.
 */
int pl_admin_port_open(struct pl_address *address, const char *origins, struct pl_admin_port **out,
                       struct pl_reason *why);

/**
 * Report on `subject` from now on. It is copied, and what it points to is lent until the next call, which waits for a page that
 * is being written. `subject` NULL: on nothing. `admin` may be NULL.
 */
void pl_admin_port_show(struct pl_admin_port *admin, const struct pl_admin_subject *subject);

/** Close all connections, end the thread and free it. NULL is allowed. */
void pl_admin_port_close(struct pl_admin_port *admin);

#endif
