/* SPDX-License-Identifier: MIT */
#include "daemon/forward/relayed.h"

#include "daemon/forward/scatter.h"
#include "daemon/forward/stamped.h"
#include "daemon/rpc/port.h"
#include "node/worker/relay.h"

/* In the operation's arena. */
struct relayed {
    struct pl_relay *relay;
    struct pl_relay_request *request;
    struct pl_stamped_client client; /* once its link is `closing`, nothing more is sent */
};

static struct pl_relay *relay_of(struct pl_loop *loop)
{
    return loop->origin == 1 ? pl_node_relay(loop->options.node) : NULL;
}

void pl_relayed_listen(struct pl_loop *loop, void (*wake)(void *state))
{
    if (relay_of(loop) != NULL)
        pl_relay_listen(relay_of(loop), wake, loop);
}

/* A child whose group did not answer fails the batch. One that was throttled stays unprocessed, as on one node. */
static void fail_if_incomplete(struct pl_operation *op)
{
    for (uint32_t i = 0; i < op->child_count && op->reply.rc == 0; i++)
        if (op->children[i].reply.unprocessed > 0)
            pl_operation_fail(op, PL_ECLOSED, op->children[i].reply.why);
}

static void done(struct pl_operation *op)
{
    struct relayed *relayed = op->owner;
    struct pl_relay_request **at = &relayed->relay->running;

    while (*at != relayed->request)
        at = &(*at)->next;
    *at = relayed->request->next;
    fail_if_incomplete(op);
    pl_relay_finish(relayed->request);
}

/* A GET may have been answered without an RPC, by any leader on this node. */
static void hear_local_leaders(const struct pl_loop *loop, struct pl_shared_time *time)
{
    for (const struct pl_port *port = loop->meta; port != NULL; port = port->next)
        if (pl_role_lead_term(port->role) != 0)
            pl_shared_time_raise(time, pl_shared_time_ms(&port->role->time));
}

static void begin(struct pl_loop *loop, struct pl_relay *relay, struct pl_relay_request *request)
{
    struct pl_operation *op = request->op;
    struct relayed *relayed = pl_arena_zalloc(&op->arena, 1, sizeof *relayed);
    bool is_stamped = pl_shared_time_ms(request->time) != 0;

    if (relayed == NULL) {
        op->reply.rc = PL_ENOMEM;
        pl_relay_finish(request);
        return;
    }
    relayed->relay = relay;
    relayed->request = request;
    relayed->client.time = request->time;
    relayed->client.link.events = is_stamped ? &pl_stamped_events : NULL;
    request->next = relay->running;
    relay->running = request;
    op->owner = relayed;
    op->done = done;
    if (!pl_scatter_run(loop, op, &relayed->client.link, true))
        return;
    if (is_stamped)
        hear_local_leaders(loop, request->time);
    done(op);
}

/* A request may wait for seconds for a group's leader. It must not be sent after that if its worker has lost the lead, or stops. */
void pl_relayed_turn(struct pl_loop *loop)
{
    struct pl_relay *relay = relay_of(loop);

    if (relay == NULL)
        return;
    for (struct pl_relay_request *request = pl_relay_take(relay), *next; request != NULL; request = next) {
        next = request->next;
        begin(loop, relay, request);
    }
    for (struct pl_relay_request *request = relay->running; request != NULL; request = request->next)
        if (request->check(request->state) != 0)
            ((struct relayed *)request->op->owner)->client.link.closing = true;
}
