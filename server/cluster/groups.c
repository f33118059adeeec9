/* SPDX-License-Identifier: MIT */
#include "cluster/groups.h"

#include "cluster/health.h"

static void add_replica(const struct pl_roster *roster, const struct pl_board_group *board,
                        const struct pl_ring_replica *listed, struct pl_group_view *group)
{
    const struct pl_board_replica *heard = pl_board_find_replica(board, listed->id);
    struct pl_replica_view *replica = &group->replicas[group->count];

    replica->node = pl_roster_find(roster, listed->node);
    if (replica->node == NULL)
        return;
    group->count++;
    replica->is_up = pl_health_is_heard(roster, replica->node);
    replica->is_leaving = listed->is_leaving;
    replica->is_voter = pl_members_has_voter(&board->report.members, listed->id);
    group->voters += replica->is_voter;
    if (heard != NULL) {
        replica->health = heard->health;
        replica->heard_ms = heard->heard_ms;
    }
    if (replica->health.store_bytes > group->bytes)
        group->bytes = replica->health.store_bytes;
    if (replica->is_up && listed->node == board->leader && pl_board_has_leader(board, roster->now_ms))
        group->leader = replica;
}

void pl_groups_look(const struct pl_roster *roster, uint16_t group, struct pl_group_view *out)
{
    static const struct pl_board_group unheard;
    const struct pl_ring_group *listed = pl_ring_find_group(&roster->ring, group);
    const struct pl_board_group *board = pl_board_find(&roster->board, group);

    board = board == NULL ? &unheard : board;
    *out = (struct pl_group_view){ .id = group, .owned = pl_ring_count_owned(&roster->ring, group) };
    for (uint32_t i = 0; listed != NULL && i < listed->replica_count; i++)
        add_replica(roster, board, &listed->replicas[i], out);
    out->is_changing = board->report.members.old_voter_count > 0 || out->voters == 0 ||
                       out->voters != board->report.members.voter_count;
    out->writes_per_second = out->leader == NULL ? 0 : board->writes_per_second;
}

const struct pl_replica_view *pl_groups_replica_on(const struct pl_group_view *group,
                                                   const struct pl_roster_node *node)
{
    for (const struct pl_replica_view *at = group->replicas; at < group->replicas + group->count; at++)
        if (at->node == node)
            return at;
    return NULL;
}

static void add_holding(const struct pl_group_view *group, const struct pl_replica_view *replica,
                        struct pl_holdings *held)
{
    held->replicas++;
    held->votes += replica->is_voter;
    held->partitions += group->owned;
    held->bytes += replica->health.store_bytes;
    if (replica == group->leader) {
        held->groups_led++;
        held->partitions_led += group->owned;
    }
    if (!replica->health.is_whole) {
        held->copies++;
        held->copied_percent += replica->health.copied_percent;
    }
}

struct pl_holdings pl_groups_held_by(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    struct pl_holdings held = { 0 };
    struct pl_group_view group;

    for (uint32_t i = 0; i < roster->ring.group_count; i++) {
        const struct pl_replica_view *replica;

        if (pl_ring_replica_on(&roster->ring.groups[i], node->node) == NULL)
            continue;
        pl_groups_look(roster, roster->ring.groups[i].id, &group);
        replica = pl_groups_replica_on(&group, node);
        if (replica != NULL)
            add_holding(&group, replica, &held);
    }
    held.copied_percent /= held.copies == 0 ? 1 : held.copies;
    return held;
}
