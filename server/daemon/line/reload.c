/* SPDX-License-Identifier: MIT */
#include "daemon/line/reload.h"

#include "protocol/line/line_reply.h"

struct relay {
    struct pl_request *request;
    struct pl_port *port;
    struct pl_forward forward;
    struct pl_buf reply;
};

static void end(struct pl_request *request, int rc, const struct pl_reason *why)
{
    if (pl_buf_status(&request->answer) != 0)
        pl_operation_fail(&request->op, PL_ENOMEM, NULL);
    else
        pl_operation_fail(&request->op, rc, why);
    request->done(request);
}

/* After a refusal the modules are still in `answer`, and go to whoever leads by then. */
static void relayed(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    struct relay *relay = pl_container_of(forward, struct relay, forward);
    struct pl_request *request = relay->request;
    struct pl_reason said;

    if (rc == 0) {
        struct pl_reply_line reply = pl_reply_line_read_last(pl_buf_view(&relay->reply));

        rc = reply.kind == PL_REPLY_OK    ? 0
             : reply.kind == PL_REPLY_ERR ? pl_reply_line_error(&reply)
                                          : PL_EIO;
        pl_reason_set(&said, rc, "%.*s", (int)reply.message.len,
                      reply.message.len > 0 ? reply.message.data : "");
        why = &said;
        if (rc == 0) {
            pl_buf_clear(&request->answer);
            pl_buf_append_bytes(&request->answer, reply.text);
        }
    }
    pl_buf_deinit(&relay->reply);
    relay->port->users--;
    request->loop->touched = true;
    end(request, rc, why);
}

static bool relay_to(struct pl_request *request, uint16_t node)
{
    struct relay *relay = pl_arena_alloc(&request->op.arena, sizeof *relay);
    struct pl_port *port = relay == NULL ? NULL : pl_port_to_node(request->loop, node);

    if (port == NULL)
        return false;
    *relay = (struct relay){ .request = request, .port = port };
    relay->forward = (struct pl_forward){
        .client = request->link,
        .request = { .protocol = PL_RPC_LINE,
                     .head = request->line.text,
                     .body = pl_buf_view(&request->answer) },
        .kind = request->line.only_checks ? PL_FORWARD_READ : PL_FORWARD_WRITE,
        .reply = &relay->reply,
        .done = relayed,
    };
    pl_rpc_client_add(&port->rpc_client, NULL, &relay->forward);
    pl_rpc_client_hurry(&port->rpc_client);
    return true;
}

static void reloaded(void *state, int rc, const struct pl_reason *why, struct pl_bytes answer)
{
    struct pl_request *request = state;
    uint16_t target = 0;

    if (rc == 0 || rc == PL_ENOTLEADER)
        pl_buf_append_bytes(&request->answer, answer);
    if (rc == PL_ENOTLEADER && !request->is_from_node && pl_buf_status(&request->answer) == 0)
        target = pl_node_find_reload_target(request->loop->options.node);
    if (target == 0 || !relay_to(request, target))
        end(request, rc, why);
}

bool pl_reload_run(struct pl_request *request)
{
    struct pl_attachment *attachment = pl_request_attachment(request);
    int rc = request->line.only_checks ? pl_node_check_reload(attachment, request->modules, reloaded, request)
                                       : pl_node_reload(attachment, request->modules, reloaded, request);

    return rc != 0 && pl_request_end(request, rc);
}
