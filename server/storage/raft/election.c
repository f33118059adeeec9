/* SPDX-License-Identifier: MIT */
#include "storage/raft/consensus_internal.h"

/*
 * Whether a majority would know that it is no voter any more is not known here: rule 5. Who is none, and is asked for its vote
 * all the same, may have a newer log than all voters that are left. Then nobody else can be elected: it brings its log to them,
 * and goes.
 */
bool pl_election_may_stand(const struct pl_consensus *c)
{
    const struct pl_configuration *now = pl_consensus_newest(c);

    if (c->copying)
        return false;
    if (pl_consensus_is_voter(&now->members, c->options.node))
        return true;
    if (c->obstructs && now->members.voter_count > 0)
        return true;
    return now->index > c->commit && now->index > c->log.base_index &&
           pl_consensus_is_voter(&pl_outline_configuration(&c->log, now->index - 1)->members,
                                 c->options.node);
}

static uint64_t granted_by(const struct pl_consensus *c, uint16_t node)
{
    return pl_consensus_lists(c->granted, c->granted_count, node);
}

void pl_election_count(struct pl_consensus *c, uint16_t node)
{
    if (!pl_consensus_lists(c->granted, c->granted_count, node) && c->granted_count < PL_CONSENSUS_PEERS_MAX)
        c->granted[c->granted_count++] = node;
    if (pl_consensus_majority(c, granted_by) == 0)
        return;
    if (c->trial)
        pl_election_stand(c, false, false);
    else
        pl_consensus_lead(c);
}

static void ask(struct pl_consensus *c, uint16_t node)
{
    struct pl_consensus_message *message;

    if (node == c->options.node)
        return;
    message = pl_consensus_send(c, PL_CONSENSUS_VOTE, node);
    message->term = c->trial ? c->term + 1 : c->term;
    message->index = c->log.last;
    message->index_term = pl_outline_term(&c->log, c->log.last);
    message->trial = c->trial;
    message->transfer = c->transfer;
}

void pl_election_stand(struct pl_consensus *c, bool trial, bool transfer)
{
    const struct pl_members *all = &pl_consensus_newest(c)->members;

    if (!trial)
        pl_consensus_begin_term(c, c->term + 1, c->options.node);
    c->role = PL_CONSENSUS_CANDIDATE;
    c->leader = 0;
    c->trial = trial;
    c->transfer = transfer;
    c->granted_count = 0;
    pl_consensus_wait(c);
    for (uint32_t i = 0; i < all->voter_count; i++)
        ask(c, all->voters[i]);
    for (uint32_t i = 0; i < all->old_voter_count; i++)
        if (!pl_consensus_lists(all->voters, all->voter_count, all->old_voters[i]))
            ask(c, all->old_voters[i]);
    if (trial)
        pl_election_count(c, c->options.node);
}

void pl_consensus_set_slack(struct pl_consensus *c, uint32_t slack_ms)
{
    uint64_t set_ns = c->options.timeout_ms * UINT64_C(1000000);

    c->timeout_ns = (set_ns > c->election_ns ? set_ns : c->election_ns) + slack_ms * UINT64_C(1000000);
}

static uint64_t limit_backoff(uint64_t ns)
{
    uint64_t limit_ns = PL_CONSENSUS_BACKOFF_MS_MAX * UINT64_C(1000000);

    return ns < limit_ns ? ns : limit_ns;
}

/* Failed pre-votes do not back off, so a cluster recovers quickly from a long partition. */
void pl_election_time_out(struct pl_consensus *c)
{
    if (c->role == PL_CONSENSUS_CANDIDATE && !c->trial)
        c->backoff_ns = limit_backoff(c->backoff_ns == 0 ? c->timeout_ns : 2 * c->backoff_ns);
    pl_election_stand(c, true, false);
}

/* The other disks are assumed to be as slow as this one, and busy with an earlier sync. The backoff covers slower ones. */
void pl_election_await_votes(struct pl_consensus *c)
{
    pl_consensus_wait(c);
    c->due_ns += limit_backoff(c->backoff_ns + 2 * (c->now_ns - c->voted_ns));
}

static bool has_a_leader(const struct pl_consensus *c)
{
    return c->role == PL_CONSENSUS_LEADER || c->now_ns - c->heard_ns < c->election_ns;
}

/* The newest entry that this node may have answered for: rule 10. */
static uint64_t last_promised(const struct pl_consensus *c)
{
    if (!c->copying)
        return c->log.last;
    return c->promised > c->commit ? c->promised : c->commit;
}

static bool is_as_new(const struct pl_consensus *c, const struct pl_consensus_message *message)
{
    uint64_t last = last_promised(c);
    uint64_t term = pl_outline_term(&c->log, last);

    return message->index_term > term || (message->index_term == term && message->index >= last);
}

void pl_election_receive(struct pl_consensus *c, const struct pl_consensus_message *message)
{
    struct pl_consensus_message *reply;
    bool granted;

    if (has_a_leader(c) && !message->transfer)
        return;
    if (!message->trial && message->term > c->term)
        pl_consensus_enter_term(c, message->term);
    granted = is_as_new(c, message);
    /* Nodes that were removed and have not heard of it ask as well: they must not make anybody stand. */
    if (!granted && pl_consensus_is_voter(&pl_consensus_newest(c)->members, message->from))
        c->obstructs = true;
    if (message->trial) {
        granted = granted && message->term > c->term;
    } else {
        granted = granted && message->term == c->term && (c->vote == 0 || c->vote == message->from);
        if (granted && c->vote == 0)
            pl_consensus_store_vote(c, c->term, message->from);
        if (granted)
            pl_consensus_wait(c);
    }
    reply = pl_consensus_send(c, PL_CONSENSUS_VOTE_REPLY, message->from);
    reply->granted = granted;
    reply->trial = message->trial;
    if (granted)
        reply->term = message->term;
}

void pl_election_receive_reply(struct pl_consensus *c, const struct pl_consensus_message *message)
{
    uint64_t asked = c->trial ? c->term + 1 : c->term;

    if (c->role == PL_CONSENSUS_CANDIDATE && message->granted && message->trial == c->trial &&
        message->term == asked)
        pl_election_count(c, message->from);
}
