/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_RPC_NAMED_H
#define PL_DAEMON_RPC_NAMED_H

#include "daemon/rpc/retry_queue.h"
#include "daemon/rpc/rpc_server.h"

/**
 * A *named request* is a forward with the protocol PL_RPC_NAMED, whose `head` is a name, and whose `body` only that name's
 * handler reads. To add one, give it a row in daemon/rpc_handlers.c. A body whose meaning changes needs a new name.
 *
 * Any release may be asked. A node that lacks the name answers PL_EUNKNOWN. The link stays open.
 */
struct pl_named_handler {
    const char *name; /* NULL ends a table */
    /**
     * Answer the request `number`, now or later (rpc_server.h). `body` is lent for the call. It is called in any role, so a
     * handler that needs the leader compares pl_rpc_server_term() with the port's pl_role_lead_term().
     */
    void (*serve)(struct pl_rpc_server *server, uint32_t number, struct pl_bytes body);
};

/** Pass a request to its handler, or answer that there is none. */
void pl_named_serve(const struct pl_named_handler *handlers, struct pl_rpc_server *server, uint32_t number,
                    const struct pl_rpc_request *request);

/** In a forward's `done`: 0 if its `reply` is the handler's answer, or else the failure of either end, with `why`. */
int pl_named_result(const struct pl_forward *forward, struct pl_reason *why);

#endif
