/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_HTTP_DAX_CONNECTION_H
#define PL_DAEMON_HTTP_DAX_CONNECTION_H

#include "daemon/loop/client.h"

/**
 * One of AWS's DAX clients. Its requests run one after the other, each as a call of DynamoDB's API (daemon/http/endpoint.h), so
 * the loop needs `options.http` as well as `options.dax`.
 *
 *      request ─▸ translate ─▸ run ┄▸ answered ─▸ reply
 *                    ▲          ▲        ├─ a table was described ─┐
 *                    │          └────────┴─ writes are unprocessed │
 *                    └─────────────────────────────────────────────┘
 *
 * A request that is complete gets a reply, and the connection stays open. Other bytes get an error, and it is closed.
 */
extern const struct pl_client_kind pl_dax_connection_kind;

#endif
