/* SPDX-License-Identifier: MIT */
#include "daemon/rpc/named.h"

void pl_named_serve(const struct pl_named_handler *handlers, struct pl_rpc_server *server, uint32_t number,
                    const struct pl_rpc_request *request)
{
    const struct pl_named_handler *handler = handlers;

    while (handler->name != NULL && !pl_bytes_equal(pl_str(handler->name), request->head))
        handler++;
    if (handler->name == NULL)
        pl_rpc_server_fail(server, number, PL_EUNKNOWN, NULL);
    else
        handler->serve(server, number, request->body);
}

int pl_named_result(const struct pl_forward *forward, struct pl_reason *why)
{
    if (forward->rc != 0)
        return pl_reason_set(why, forward->rc, "%s", pl_reason_text(forward->why, forward->rc));
    return forward->status == PL_RPC_DONE ? 0 : pl_rpc_read_failure(pl_buf_view(forward->reply), why);
}
