/* SPDX-License-Identifier: MIT */
#include "daemon/region/region_route.h"

#include "daemon/forward/forward.h"
#include "daemon/region/region_poll.h"

#include <stdlib.h>

struct trip {
    struct pl_loop *loop;
    struct pl_operation *op;
    pl_done_fn own_done;
    void *own_owner;
    void (*done)(void *state, struct pl_operation *op);
    void *state;
    struct pl_forward forward;
    struct pl_buf request, reply;
};

static void arrived(struct pl_operation *op)
{
    struct trip *trip = op->owner;

    op->done = trip->own_done;
    op->owner = trip->own_owner;
    trip->done(trip->state, op);
    pl_buf_deinit(&trip->request);
    pl_buf_deinit(&trip->reply);
    free(trip);
}

static void answered(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    struct trip *trip = pl_container_of(forward, struct trip, forward);

    if (rc != 0)
        pl_operation_fail(trip->op, rc, why);
    else
        pl_remote_operation_complete(forward, trip->loop, NULL, trip->op);
    arrived(trip->op);
}

/* True: it has its reply. */
static bool set_out(struct trip *trip, const struct pl_link *client)
{
    struct pl_loop *loop = trip->loop;
    struct pl_operation *op = trip->op;
    enum pl_forward_form form = pl_forward_choose(loop, op, PL_FORWARD_FOR_REGION);

    if (form == PL_RUN_HERE)
        return op->name == PL_OP_REGION_READ ? pl_region_poll_run(loop->meta, op, NULL)
                                             : pl_router_run(loop->router, op);
    if (form == PL_SEND_LEGS)
        return pl_scatter_run(loop, op, client, false);
    trip->forward = (struct pl_forward){ .client = client, .reply = &trip->reply, .done = answered };
    op->reply.rc = pl_forward_operation(loop, NULL, &trip->forward, op, NULL, &trip->request);
    return op->reply.rc != 0;
}

void pl_region_route(struct pl_loop *loop, struct pl_operation *op, const struct pl_link *client,
                     void (*done)(void *state, struct pl_operation *op), void *state)
{
    struct trip *trip = malloc(sizeof *trip);

    if (trip == NULL) {
        op->reply.rc = PL_ENOMEM;
        done(state, op);
        return;
    }
    *trip = (struct trip){
        .loop = loop, .op = op, .own_done = op->done, .own_owner = op->owner, .done = done, .state = state
    };
    op->done = arrived;
    op->owner = trip;
    if (set_out(trip, client))
        arrived(op);
}
