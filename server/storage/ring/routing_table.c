/* SPDX-License-Identifier: MIT */
#include "storage/ring/routing_table.h"

#include "base/invariant.h"

enum { GROUP_BITS = 16 };

static void update_replicas(struct pl_routing_table *table, const struct pl_ring *old,
                            const struct pl_ring *ring)
{
    for (const struct pl_ring_group *group = old->groups; group < old->groups + old->group_count; group++)
        for (uint32_t i = 0; i < group->replica_count; i++)
            if (pl_ring_find_replica(pl_ring_find_group(ring, group->id), group->replicas[i].id) == NULL)
                atomic_store(&table->nodes[group->replicas[i].id], 0);
    for (const struct pl_ring_group *group = ring->groups; group < ring->groups + ring->group_count; group++)
        for (uint32_t i = 0; i < group->replica_count; i++)
            atomic_store(&table->nodes[group->replicas[i].id], group->replicas[i].node);
}

static void update_partitions(struct pl_routing_table *table, const struct pl_ring *old,
                              const struct pl_ring *ring)
{
    for (uint32_t p = 0; p < ring->partition_count; p++)
        (void)pl_routing_table_learn(table, (uint16_t)p, ring->owners[p].group, ring->owners[p].epoch);
    for (uint32_t i = 0; i < old->move_count; i++)
        atomic_store(&table->targets[old->moves[i].partition], 0);
    for (uint32_t i = 0; i < ring->move_count; i++)
        atomic_store(&table->targets[ring->moves[i].partition], 1U + ring->moves[i].to);
}

void pl_routing_table_update(struct pl_routing_table *table, const struct pl_ring *old,
                             const struct pl_ring *ring)
{
    update_replicas(table, old, ring);
    update_partitions(table, old, ring);
    atomic_store(&table->is_ring, ring->version != 0);
    atomic_store(&table->is_spread, ring->group_count > 1);
}

/* ---- replicas ----------------------------------------------------------------------------------------- */

uint16_t pl_routing_table_node_of(const struct pl_routing_table *table, uint16_t replica)
{
    return atomic_load(&table->is_ring) ? atomic_load(&table->nodes[replica]) : replica;
}

uint16_t pl_routing_table_member_on(const struct pl_routing_table *table, const struct pl_members *members,
                                    uint16_t node)
{
    for (int i = 0; i < members->voter_count; i++)
        if (pl_routing_table_node_of(table, members->voters[i]) == node)
            return members->voters[i];
    for (int i = 0; i < members->learner_count; i++)
        if (pl_routing_table_node_of(table, members->learners[i]) == node)
            return members->learners[i];
    return 0;
}

static uint8_t translate(const struct pl_routing_table *table, const uint16_t *replicas, uint8_t count,
                         uint16_t *nodes)
{
    uint8_t known = 0;

    for (uint8_t i = 0; i < count; i++) {
        uint16_t node = pl_routing_table_node_of(table, replicas[i]);

        if (node != 0)
            nodes[known++] = node;
    }
    return known;
}

struct pl_members pl_routing_table_nodes_of(const struct pl_routing_table *table,
                                            const struct pl_members *members)
{
    struct pl_members nodes = { 0 };

    if (!atomic_load(&table->is_ring))
        return *members;
    nodes.voter_count = translate(table, members->voters, members->voter_count, nodes.voters);
    nodes.old_voter_count = translate(table, members->old_voters, members->old_voter_count, nodes.old_voters);
    nodes.learner_count = translate(table, members->learners, members->learner_count, nodes.learners);
    return nodes;
}

/* ---- partitions --------------------------------------------------------------------------------------- */

struct pl_route pl_routing_table_route(const struct pl_routing_table *table, uint16_t partition,
                                       uint32_t refusals)
{
    unsigned target = atomic_load(&table->targets[partition]);
    unsigned long long owner = atomic_load(&table->owners[partition]);
    struct pl_route route = { .group = (uint16_t)owner, .epoch = (uint32_t)(owner >> GROUP_BITS) };

    route.is_moving = target != 0 && target - 1 != route.group;
    if (route.is_moving) {
        route.other = refusals % 2 == 0 ? (uint16_t)(target - 1) : route.group;
        route.group = refusals % 2 == 0 ? route.group : (uint16_t)(target - 1);
    }
    return route;
}

bool pl_routing_table_learn(struct pl_routing_table *table, uint16_t partition, uint16_t group,
                            uint32_t epoch)
{
    unsigned long long known = atomic_load(&table->owners[partition]);

    while (known >> GROUP_BITS < epoch &&
           !atomic_compare_exchange_weak(&table->owners[partition], &known,
                                         (unsigned long long)epoch << GROUP_BITS | group))
        continue;
    return PL_PEER_KEEPS(epoch == 0 || known >> GROUP_BITS != epoch || (uint16_t)known == group);
}
