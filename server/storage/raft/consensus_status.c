/* SPDX-License-Identifier: MIT */
#include "storage/raft/consensus_internal.h"

enum pl_consensus_role pl_consensus_role(const struct pl_consensus *c)
{
    return c->role;
}

uint64_t pl_consensus_term(const struct pl_consensus *c)
{
    return c->term;
}

uint16_t pl_consensus_vote(const struct pl_consensus *c)
{
    return c->vote;
}

uint16_t pl_consensus_leader(const struct pl_consensus *c)
{
    return c->leader;
}

bool pl_consensus_hands_over(const struct pl_consensus *c)
{
    return c->role == PL_CONSENSUS_LEADER && c->successor != 0;
}

bool pl_consensus_is_heir(const struct pl_consensus *c)
{
    return c->role == PL_CONSENSUS_LEADER && c->transfer;
}

uint16_t pl_consensus_forgetful(const struct pl_consensus *c)
{
    for (uint32_t i = 0; i < c->peer_count && c->role == PL_CONSENSUS_LEADER; i++)
        if (c->peers[i].forgot_ns != 0 && c->now_ns - c->peers[i].forgot_ns < c->election_ns)
            return c->peers[i].node;
    return 0;
}

uint64_t pl_consensus_due_ns(const struct pl_consensus *c)
{
    if (c->role != PL_CONSENSUS_LEADER)
        return c->leader == 0 ? 0 : c->due_ns;
    for (uint32_t i = 0; i < c->peer_count; i++)
        if (c->peers[i].is_held)
            return 0;
    return c->successor != 0 ? 0 : c->due_ns;
}

uint64_t pl_consensus_commit(const struct pl_consensus *c)
{
    return c->commit;
}

uint64_t pl_consensus_last(const struct pl_consensus *c)
{
    return c->log.last;
}

struct pl_log_status pl_consensus_log_status(const struct pl_consensus *c)
{
    const struct pl_members *all = &pl_consensus_newest(c)->members;
    bool may_stand = !c->copying && pl_consensus_is_voter(all, c->options.node);
    uint64_t index = may_stand ? c->log.last : c->commit;

    return (struct pl_log_status){ .end = { .term = pl_outline_term(&c->log, index), .index = index },
                                   .commit = c->commit,
                                   .is_only_voter =
                                       may_stand && all->voter_count == 1 && all->old_voter_count == 0 };
}

uint64_t pl_consensus_term_of(const struct pl_consensus *c, uint64_t index)
{
    return pl_outline_term(&c->log, index);
}

const struct pl_members *pl_consensus_members(const struct pl_consensus *c, uint64_t index)
{
    return &pl_outline_configuration(&c->log, index)->members;
}
