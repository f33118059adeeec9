/* SPDX-License-Identifier: MIT */
#include "daemon/forward/broadcast.h"

#include "daemon/rpc/port.h"

#include <stdlib.h>

struct broadcast {
    struct pl_buf line, replies;
    pl_broadcast_done_fn done;
    void *state;
    uint32_t pending;
    struct question {
        struct broadcast *broadcast;
        struct pl_port *port;
        struct pl_forward forward;
        struct pl_buf reply;
    } questions[];
};

static void free_broadcast(struct broadcast *broadcast)
{
    pl_buf_deinit(&broadcast->line);
    pl_buf_deinit(&broadcast->replies);
    free(broadcast);
}

static void answered(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    struct question *question = pl_container_of(forward, struct question, forward);
    struct broadcast *broadcast = question->broadcast;

    (void)why;
    if (rc == 0)
        pl_buf_append_bytes(&broadcast->replies, pl_buf_view(&question->reply));
    pl_buf_deinit(&question->reply);
    question->port->users--;
    question->port->loop->touched = true;
    if (--broadcast->pending > 0)
        return;
    broadcast->done(broadcast->state, pl_buf_view(&broadcast->replies));
    free_broadcast(broadcast);
}

static void ask(struct broadcast *broadcast, struct pl_port *port)
{
    struct question *question = &broadcast->questions[broadcast->pending++];

    question->broadcast = broadcast;
    question->port = port;
    question->forward = (struct pl_forward){
        .request = { .protocol = PL_RPC_LINE, .head = pl_buf_view(&broadcast->line) },
        .kind = PL_FORWARD_READ,
        .reply = &question->reply,
        .done = answered,
    };
    pl_rpc_client_add(&port->rpc_client, NULL, &question->forward);
    pl_rpc_client_hurry(&port->rpc_client);
}

int pl_broadcast(struct pl_loop *loop, const uint16_t *nodes, uint32_t count, struct pl_bytes line,
                 pl_broadcast_done_fn done, void *state)
{
    struct broadcast *broadcast = calloc(1, sizeof *broadcast + count * sizeof broadcast->questions[0]);

    if (broadcast == NULL)
        return PL_ENOMEM;
    broadcast->done = done;
    broadcast->state = state;
    pl_buf_append_bytes(&broadcast->line, line);
    for (uint32_t i = 0; i < count && pl_buf_status(&broadcast->line) == 0; i++) {
        struct pl_port *port = pl_port_to_node(loop, nodes[i]);

        if (port != NULL)
            ask(broadcast, port);
    }
    if (broadcast->pending > 0)
        return 0;
    free_broadcast(broadcast);
    return PL_ENOMEM;
}
