/* SPDX-License-Identifier: MIT */
#include "storage/raft/consensus_internal.h"

/* Before the base only the order of terms is known. */
static bool contradicts(const struct pl_consensus *c, uint64_t index, uint64_t term)
{
    if (index > c->commit)
        return false;
    return index < c->log.base_index ? term > c->log.base_term : term != pl_outline_term(&c->log, index);
}

static bool has_other_entries(const struct pl_consensus *c, const struct pl_consensus_message *message)
{
    uint64_t last = message->last < c->commit ? message->last : c->commit;

    return contradicts(c, message->index, message->index_term) ||
           (last > message->index && contradicts(c, last, message->entry_term));
}

bool pl_fork_notice(struct pl_consensus *c, const struct pl_consensus_message *message)
{
    if (message->kind == PL_CONSENSUS_APPEND && has_other_entries(c, message))
        c->forked = c->options.node;
    else if (message->kind == PL_CONSENSUS_APPEND_REPLY && c->role == PL_CONSENSUS_LEADER &&
             (message->commit > c->log.last || message->stored > c->log.last))
        c->forked = message->from;
    else
        return false;
    c->forked_ns = c->now_ns;
    return true;
}

uint16_t pl_consensus_forked(const struct pl_consensus *c)
{
    return c->now_ns - c->forked_ns < c->election_ns ? c->forked : 0;
}
