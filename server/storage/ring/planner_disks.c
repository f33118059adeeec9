/* SPDX-License-Identifier: MIT */
/* How much disk space each node has for further data. */
#include "storage/ring/plan.h"

enum {
    JOURNAL_BYTES = 128 << 20, /* the least that a replica needs beside its store */
};

static uint64_t with_margin(uint64_t bytes)
{
    return bytes + bytes / 10;
}

bool pl_plan_has_room(const struct pl_plan_node *node, uint64_t bytes)
{
    return node->room_bytes >= 0 && (uint64_t)node->room_bytes >= with_margin(bytes);
}

bool pl_plan_can_take_replica(const struct pl_plan_node *node, uint64_t bytes)
{
    return node->listed->state == PL_RING_ACTIVE && node->now->is_up && node->now->is_fit &&
           node->held < PL_RING_HELD_MAX && pl_plan_has_room(node, bytes + node->promised_bytes);
}

static bool will_be_filled(const struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    return !group->listed->is_dissolving && pl_plan_is_empty(plan, group->listed);
}

uint64_t pl_plan_replica_bytes(const struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    return will_be_filled(plan, group) ? plan->bytes / plan->ring->group_count : group->bytes;
}

void pl_plan_reserve_replica(struct pl_ring_plan *plan, const struct pl_plan_group *group,
                             struct pl_plan_node *node, uint64_t has_bytes)
{
    if (will_be_filled(plan, group))
        node->promised_bytes += pl_plan_replica_bytes(plan, group);
    else if (group->bytes > has_bytes)
        node->room_bytes -= (int64_t)with_margin(group->bytes - has_bytes);
}

void pl_plan_reserve_move(struct pl_ring_plan *plan, const struct pl_ring_move *move)
{
    struct pl_plan_group source, target;

    pl_plan_look(plan, &plan->ring->groups[pl_plan_index_of(plan, move->from)], &source);
    pl_plan_look(plan, &plan->ring->groups[pl_plan_index_of(plan, move->to)], &target);
    for (uint32_t i = 0; i < target.count; i++)
        target.replicas[i].node->room_bytes -=
            (int64_t)with_margin(pl_plan_partition_bytes(plan, &source, move->partition));
}

/* A tenth of the disk stays free. A small database leaves only its own size, so that it works on a crowded shared disk. */
static int64_t room_of(const struct pl_ring_plan *plan, const struct pl_planner_node *node)
{
    uint64_t reserve = node->disk_bytes / 10 < plan->bytes ? node->disk_bytes / 10 : plan->bytes;

    return (int64_t)(node->disk_free_bytes - reserve - JOURNAL_BYTES);
}

void pl_plan_measure_disks(struct pl_ring_plan *plan)
{
    const struct pl_ring *ring = plan->ring;
    struct pl_plan_group group;

    for (uint32_t i = 0; i < ring->group_count; i++) {
        pl_plan_look(plan, &ring->groups[i], &group);
        plan->bytes += group.bytes;
    }
    for (uint32_t i = 0; i < ring->node_count; i++)
        plan->nodes[i].room_bytes = room_of(plan, plan->nodes[i].now);
    for (uint32_t i = 0; i < ring->group_count; i++) {
        pl_plan_look(plan, &ring->groups[i], &group);
        for (const struct pl_plan_replica *at = group.replicas; at < group.replicas + group.count; at++)
            if (!at->listed->is_leaving && (!at->is_whole || will_be_filled(plan, &group)))
                pl_plan_reserve_replica(plan, &group, at->node, at->health.live_bytes);
    }
    for (const struct pl_ring_move *move = ring->moves; move < ring->moves + ring->move_count; move++)
        if (move->state == PL_RING_MOVE_BEGUN)
            pl_plan_reserve_move(plan, move);
}
