/* SPDX-License-Identifier: MIT */
#include "daemon/backup/barrier.h"

#include "daemon/rpc/port.h"

static void answered(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    struct pl_barrier *barrier = pl_container_of(forward, struct pl_barrier, forward);
    struct pl_reason who_leads;

    pl_buf_deinit(&barrier->reply);
    if (rc == 0 &&
        (forward->outcome != PL_OUTCOME_ALTERED || pl_role_applied(barrier->loop->role) < forward->entry)) {
        pl_node_tell_leader(barrier->loop->options.node, &who_leads);
        barrier->done(barrier, PL_ENOTLEADER, &who_leads);
    } else {
        barrier->done(barrier, rc, why);
    }
}

void pl_barrier_begin(struct pl_barrier *barrier, struct pl_client *client)
{
    barrier->loop = client->loop;
    barrier->reply = (struct pl_buf){ 0 };
    barrier->forward = (struct pl_forward){
        .request = { .protocol = PL_RPC_LINE, .head = pl_str(PL_BARRIER_REQUEST) },
        .kind = PL_FORWARD_READ,
        .client = &client->link,
        .reply = &barrier->reply,
        .done = answered,
    };
    pl_rpc_client_add(&client->loop->meta->rpc_client, NULL, &barrier->forward);
}
