/* SPDX-License-Identifier: MIT */
#include "storage/raft/consensus_internal.h"

#include <sys/param.h>

uint64_t pl_consensus_stamp(struct pl_consensus *c)
{
    c->stamp_ns = MAX(MAX(c->stamp_ns, c->ticket), c->now_ns);
    return c->stamp_ns;
}

static uint64_t clock_of(const struct pl_consensus *c, uint16_t node)
{
    for (uint32_t i = 0; i < c->peer_count; i++)
        if (c->peers[i].node == node)
            return c->peers[i].clock_ns;
    return node == c->options.node ? UINT64_MAX : 0;
}

uint64_t pl_consensus_answered(const struct pl_consensus *c)
{
    return pl_consensus_majority(c, clock_of);
}

uint64_t pl_consensus_take_ticket(struct pl_consensus *c)
{
    c->ticket = c->stamp_ns + 1;
    return c->ticket;
}

bool pl_consensus_wants_round(const struct pl_consensus *c)
{
    uint64_t answered;

    if (c->role != PL_CONSENSUS_LEADER || c->ticket <= c->round)
        return false;
    answered = pl_consensus_answered(c);
    return answered >= c->round && answered < c->ticket;
}
