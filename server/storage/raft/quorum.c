/* SPDX-License-Identifier: MIT */
#include "storage/raft/consensus_internal.h"

bool pl_consensus_lists(const uint16_t *nodes, uint32_t count, uint16_t node)
{
    for (uint32_t i = 0; i < count; i++)
        if (nodes[i] == node)
            return true;
    return false;
}

bool pl_consensus_is_voter(const struct pl_members *members, uint16_t node)
{
    return pl_consensus_lists(members->voters, members->voter_count, node) ||
           pl_consensus_lists(members->old_voters, members->old_voter_count, node);
}

/* The greatest value that a majority has reached. */
static uint64_t majority_of(const struct pl_consensus *c, const uint16_t *nodes, uint32_t count,
                            uint64_t (*value_of)(const struct pl_consensus *c, uint16_t node))
{
    uint64_t values[PL_VOTERS_MAX];

    for (uint32_t i = 0; i < count; i++) {
        uint64_t value = value_of(c, nodes[i]);
        uint32_t at = i;

        for (; at > 0 && values[at - 1] < value; at--)
            values[at] = values[at - 1];
        values[at] = value;
    }
    return count == 0 ? UINT64_MAX : values[count / 2];
}

/* In a joint configuration: of both. */
uint64_t pl_consensus_majority(const struct pl_consensus *c,
                               uint64_t (*value_of)(const struct pl_consensus *c, uint16_t node))
{
    const struct pl_members *all = &pl_consensus_newest(c)->members;
    uint64_t now = majority_of(c, all->voters, all->voter_count, value_of);
    uint64_t before = majority_of(c, all->old_voters, all->old_voter_count, value_of);

    return now < before ? now : before;
}
