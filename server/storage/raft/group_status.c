/* SPDX-License-Identifier: MIT */
#include "storage/raft/group_internal.h"

uint64_t pl_group_term(const struct pl_group *group)
{
    return pl_consensus_term(group->consensus);
}

uint64_t pl_group_lead_term(const struct pl_group *group)
{
    return group->lead_term;
}

uint64_t pl_group_lead_index(const struct pl_group *group)
{
    return group->lead_index;
}

uint16_t pl_group_leader(const struct pl_group *group)
{
    return group->consensus == NULL ? 0 : pl_consensus_leader(group->consensus);
}

const struct pl_consensus *pl_group_consensus(const struct pl_group *group)
{
    return group->consensus;
}

uint64_t pl_group_last(const struct pl_group *group)
{
    return pl_consensus_last(group->consensus);
}

uint64_t pl_group_term_of(const struct pl_group *group, uint64_t index)
{
    return pl_consensus_term_of(group->consensus, index);
}

uint64_t pl_group_first(const struct pl_group *group)
{
    return group->entries.first;
}

uint64_t pl_group_confirmed(const struct pl_group *group)
{
    return group->consensus == NULL ? UINT64_MAX : pl_consensus_confirmed(group->consensus);
}
