/* SPDX-License-Identifier: MIT */
/* Where each group's replicas are: repair, zones, drain, balance and disk space. */
#include "storage/ring/plan.h"

#include <stdio.h>

static bool share_zone(const struct pl_plan_node *a, const struct pl_plan_node *b)
{
    return a == b || (a->listed->zone[0] != '\0' && strcmp(a->listed->zone, b->listed->zone) == 0);
}

/* Reports from before this version can no longer retire a replica. */
static void touch(const struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    group->listed->version = plan->ring->version + 1;
}

static bool add_replica(struct pl_ring_plan *plan, const struct pl_plan_group *group,
                        struct pl_plan_node *node)
{
    if (!pl_ring_add_replica(plan->ring, group->listed, node->listed->id))
        return false;
    group->listed->replicas[group->listed->replica_count - 1].added_s = plan->view->wall_s;
    pl_plan_reserve_replica(plan, group, node, 0);
    node->held++;
    node->load += !group->listed->is_dissolving;
    touch(plan, group);
    return true;
}

static bool set_leaving(struct pl_ring_plan *plan, const struct pl_plan_group *group,
                        const struct pl_plan_replica *replica, bool is_leaving)
{
    if (replica->listed->is_leaving == is_leaving)
        return false;
    replica->listed->is_leaving = is_leaving;
    if (!group->listed->is_dissolving)
        replica->node->load = is_leaving ? replica->node->load - 1 : replica->node->load + 1;
    touch(plan, group);
    return true;
}

/* ---- retiring ----------------------------------------------------------------------------------------- */

/* The node deletes its files when it sees this version, so the group must have let go of the replica before. */
static void retire_replica(struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    for (const struct pl_plan_replica *at = group->replicas; at < group->replicas + group->count; at++) {
        struct pl_ring_node *node = &plan->ring->nodes[at->node - plan->nodes];

        if (!at->listed->is_leaving || at->is_voter || at->is_learner)
            continue;
        if (--at->node->held == 0 && node->state == PL_RING_ACTIVE && !at->is_up)
            node->state = PL_RING_GONE;
        *at->listed = group->listed->replicas[--group->listed->replica_count];
        touch(plan, group);
        pl_plan_decide(plan, PL_PLAN_METADATA, group->listed, "retiring the replica on %s", node->name);
        return;
    }
}

bool pl_plan_retire_replicas(struct pl_ring_plan *plan)
{
    struct pl_plan_group group;

    for (uint32_t i = 0; i < plan->ring->group_count; i++) {
        pl_plan_look(plan, &plan->ring->groups[i], &group);
        if (group.is_current && group.count > 1)
            retire_replica(plan, &group);
    }
    return plan->step->action == PL_PLAN_METADATA;
}

/* ---- placing ------------------------------------------------------------------------------------------ */

/* Should the replica stay where it is, even if another node could take it? A repair that has begun does not pause. */
static bool is_reliable(const struct pl_ring_plan *plan, const struct pl_plan_replica *replica)
{
    if (replica->is_up)
        return replica->is_voter || replica->is_fit;
    if (!replica->is_voter)
        return !pl_plan_is_stalled(plan, replica->node);
    return !replica->listed->is_leaving &&
           (!pl_plan_is_overdue(plan, replica->node) || pl_plan_is_repair_paused(plan));
}

/* A node that drains keeps the replica of a dissolving group, which would be copied only to be deleted. */
static bool must_leave(const struct pl_plan_group *group, const struct pl_plan_replica *replica)
{
    return replica->node->listed->state == PL_RING_DRAINING &&
           !(group->listed->is_dissolving && replica->is_up);
}

static bool holds_in_zone(const struct pl_plan_group *group, const struct pl_plan_node *node)
{
    for (uint32_t i = 0; i < group->count; i++)
        if (share_zone(node, group->replicas[i].node))
            return true;
    return false;
}

struct choice {
    struct pl_plan_node *nodes[PL_PLAN_REPLICAS];
    uint32_t count;
};

static bool is_chosen(const struct choice *choice, const struct pl_plan_node *node)
{
    for (uint32_t i = 0; i < choice->count; i++)
        if (choice->nodes[i] == node)
            return true;
    return false;
}

static bool adds_zone(const struct choice *choice, const struct pl_plan_node *node)
{
    for (uint32_t i = 0; i < choice->count; i++)
        if (share_zone(choice->nodes[i], node))
            return false;
    return true;
}

/* How good a place for the next replica the node is. Each criterion outweighs all later ones. */
static uint64_t rank(const struct pl_ring_plan *plan, const struct pl_plan_group *group,
                     const struct choice *choice, const struct pl_plan_node *node)
{
    enum { LOAD_BITS = 7, FREE_BITS = 44 };
    const struct pl_plan_replica *replica = pl_plan_replica_on(group, node->listed->id);
    bool is_spread = plan->ring->group_count > 1;
    bool is_reliable_place = replica == NULL || is_reliable(plan, replica);
    bool is_voter = replica != NULL && replica->is_voter;
    bool stays = replica != NULL && !replica->listed->is_leaving;
    const bool criteria[] = {
        is_reliable_place,
        is_spread && is_voter && group->voters == 1,
        is_spread && is_reliable_place &&
            (group->listed->is_dissolving ? stays : node->listed->id == group->listed->home),
        is_reliable_place && adds_zone(choice, node),
        is_spread && is_reliable_place &&
            stays, /* or a voter that leaves for the balance would be called back */
        is_voter,
        stays,
        replica != NULL,
        node->now->is_up,
        replica != NULL && replica->is_leader,
        holds_in_zone(group, node) && (!is_spread || adds_zone(choice, node)),
    };
    uint64_t score = 1;

    for (size_t i = 0; i < sizeof criteria / sizeof criteria[0]; i++)
        score = score << 1 | criteria[i];
    /* Load and free space change all the time, so they must not decide between replicas that exist. */
    score = score << LOAD_BITS | (replica == NULL ? PL_RING_HELD_MAX - node->load : 0);
    return score << FREE_BITS | (replica == NULL ? node->now->disk_free_bytes >> (64 - FREE_BITS) : 0);
}

static bool is_candidate(const struct pl_ring_plan *plan, const struct pl_plan_group *group,
                         const struct pl_plan_node *node)
{
    const struct pl_plan_replica *replica = pl_plan_replica_on(group, node->listed->id);

    return replica != NULL ? !must_leave(group, replica)
                           : pl_plan_can_take_replica(node, pl_plan_replica_bytes(plan, group));
}

static struct choice choose_nodes(struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    struct choice choice = { 0 };

    while (choice.count < PL_PLAN_REPLICAS) {
        struct pl_plan_node *found = NULL;
        uint64_t best = 0;

        for (struct pl_plan_node *node = plan->nodes; node < plan->nodes + plan->ring->node_count; node++) {
            uint64_t score = !is_chosen(&choice, node) && is_candidate(plan, group, node)
                                 ? rank(plan, group, &choice, node)
                                 : 0;

            if (score > best) {
                best = score;
                found = node;
            }
        }
        if (found == NULL)
            break;
        choice.nodes[choice.count++] = found;
    }
    return choice;
}

static void place(struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    struct choice choice = choose_nodes(plan, group);
    char names[PL_PLAN_REPLICAS * (PL_RING_TEXT_MAX + 2)] = "";
    bool changed = group->listed->founder != 0;

    group->listed->founder = 0;
    for (const struct pl_plan_replica *at = group->replicas; at < group->replicas + group->count; at++)
        changed = set_leaving(plan, group, at, !is_chosen(&choice, at->node)) || changed;
    for (uint32_t i = 0; i < choice.count; i++)
        if (pl_plan_replica_on(group, choice.nodes[i]->listed->id) == NULL)
            changed = add_replica(plan, group, choice.nodes[i]) || changed;
    if (!changed)
        return;
    for (uint32_t i = 0; i < choice.count; i++)
        snprintf(names + strlen(names), sizeof names - strlen(names), "%s%s", i == 0 ? "" : ", ",
                 choice.nodes[i]->listed->name);
    pl_plan_decide(plan, PL_PLAN_METADATA, group->listed, "placing the replicas on %s", names);
}

static bool needs_repair(const struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    for (const struct pl_plan_replica *at = group->replicas; at < group->replicas + group->count; at++)
        if (!at->listed->is_leaving && (!is_reliable(plan, at) || must_leave(group, at)))
            return true;
    return false;
}

/* Only a repair does not wait for a current report. A dissolving group is repaired only if it will last. */
static bool may_place(struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    if (!group->has_leader || group->voters == 0)
        return false;
    if (group->listed->is_dissolving)
        return (needs_repair(plan, group) || group->staying < PL_PLAN_REPLICAS) &&
               !pl_plan_can_dissolve(plan, group);
    return group->is_current || needs_repair(plan, group);
}

bool pl_plan_place_replicas(struct pl_ring_plan *plan)
{
    struct pl_plan_group group;

    for (uint32_t i = 0; i < plan->ring->group_count; i++) {
        pl_plan_look(plan, &plan->ring->groups[i], &group);
        if (may_place(plan, &group))
            place(plan, &group);
    }
    return plan->step->action == PL_PLAN_METADATA;
}

/* ---- balancing ---------------------------------------------------------------------------------------- */

/* Each shift takes a replica to a node that has at least two fewer, so the shifts come to an end. */
struct shift {
    const struct pl_ring_group *group;
    uint32_t replica; /* its place in the group */
    struct pl_plan_node *to;
    uint32_t score;
};

static bool is_at_rest(const struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    for (const struct pl_plan_replica *at = group->replicas; at < group->replicas + group->count; at++)
        if (!at->is_up || !at->is_whole || at->listed->is_leaving)
            return false;
    return group->has_leader && group->is_current && !group->listed->is_dissolving &&
           group->voters >= pl_plan_voters_needed(plan) &&
           pl_ring_move_of(plan->ring, group->listed->id) == NULL;
}

static bool keeps_zones(const struct pl_plan_group *group, const struct pl_plan_replica *from,
                        const struct pl_plan_node *to)
{
    bool loses = true, gains = true;

    for (const struct pl_plan_replica *at = group->replicas; at < group->replicas + group->count; at++) {
        loses = loses && (at == from || !share_zone(at->node, from->node));
        gains = gains && (at == from || !share_zone(at->node, to));
    }
    return gains || !loses;
}

static bool is_movable(const struct pl_ring_plan *plan, const struct pl_plan_group *group,
                       const struct pl_plan_replica *replica)
{
    return replica->listed->node != group->listed->home &&
           replica->listed->node != pl_plan_preferred_leader(plan, group) &&
           !(replica->is_voter && group->voters == 1);
}

/* The largest difference first, and then the smallest group. 0: no shift. */
static uint32_t rank_shift(const struct pl_ring_plan *plan, const struct pl_plan_group *group,
                           const struct pl_plan_replica *from, const struct pl_plan_node *to)
{
    uint32_t owned = plan->owned[group->listed - plan->ring->groups];

    if (from->node->load >= to->load + 2 && is_movable(plan, group, from))
        return (from->node->load - to->load) * PL_RING_PARTITIONS_MAX - owned;
    return 0;
}

static void find_shift(struct pl_ring_plan *plan, const struct pl_plan_group *group, const bool *is_receiving,
                       struct shift *best)
{
    for (struct pl_plan_node *to = plan->nodes; to < plan->nodes + plan->ring->node_count; to++) {
        if (is_receiving[to - plan->nodes] || pl_plan_replica_on(group, to->listed->id) != NULL ||
            !pl_plan_can_take_replica(to, pl_plan_replica_bytes(plan, group)))
            continue;
        for (uint32_t i = 0; i < group->count; i++) {
            const struct pl_plan_replica *from = &group->replicas[i];
            uint32_t score = rank_shift(plan, group, from, to);

            if (score > best->score && keeps_zones(group, from, to))
                *best = (struct shift){ .group = group->listed, .replica = i, .to = to, .score = score };
        }
    }
}

/* Replicas are shifted last: by then the groups are smaller, and the new ones have their replicas. */
static bool is_growing(const struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    const struct pl_ring_move *move = pl_ring_move_of(plan->ring, group->listed->id);

    if (group->is_stalled || pl_plan_find_missing_voter(group, 0) != NULL)
        return false;
    return group->listed->founder != 0 ||
           (move != NULL && move->to == group->listed->id && move->state == PL_RING_MOVE_BEGUN) ||
           (group->voters < pl_plan_voters_needed(plan) && group->staying == PL_PLAN_REPLICAS);
}

bool pl_plan_balance_replicas(struct pl_ring_plan *plan)
{
    bool is_receiving[PL_RING_SLOTS] = { false };
    struct pl_plan_group group;
    struct shift shift = { 0 };

    if (plan->ring->is_paused || pl_plan_is_repair_paused(plan))
        return false;
    for (uint32_t i = 0; i < plan->ring->group_count; i++) {
        pl_plan_look(plan, &plan->ring->groups[i], &group);
        if (is_growing(plan, &group))
            return false;
        for (const struct pl_plan_replica *at = group.replicas; at < group.replicas + group.count; at++)
            is_receiving[at->node - plan->nodes] |= group.has_leader && !at->is_whole;
    }
    for (uint32_t i = 0; i < plan->ring->group_count; i++) {
        pl_plan_look(plan, &plan->ring->groups[i], &group);
        if (is_at_rest(plan, &group))
            find_shift(plan, &group, is_receiving, &shift);
    }
    if (shift.group == NULL)
        return false;
    pl_plan_look(plan, shift.group, &group);
    return add_replica(plan, &group, shift.to) &&
           set_leaving(plan, &group, &group.replicas[shift.replica], true) &&
           pl_plan_decide(plan, PL_PLAN_METADATA, group.listed, "moving the replica on %s to %s",
                          group.replicas[shift.replica].name, shift.to->listed->name);
}

/* ---- why nothing can be done -------------------------------------------------------------------------- */

static bool wait_for_replica(struct pl_ring_plan *plan, const struct pl_plan_group *group,
                             const struct pl_plan_replica *replica)
{
    const struct pl_ring_group *listed = group->listed;
    const char *name = replica->name;

    if (replica->is_up)
        return !replica->is_whole &&
               pl_plan_decide(plan, PL_PLAN_WAIT, listed, "%s is copying the data", name);
    if (replica->listed->is_leaving)
        return false;
    plan->step->is_stuck = true;
    if (pl_plan_find_spare(plan, group, replica->listed->node) == NULL)
        return pl_plan_decide(plan, PL_PLAN_WAIT, listed,
                              "%s is missing, and there is no other node for its replica", name);
    if (pl_plan_is_repair_paused(plan))
        return pl_plan_decide(
            plan, PL_PLAN_WAIT, listed,
            "%s is missing, but repair is paused while %u of %u nodes are down: start or remove them", name,
            plan->missing, plan->active);
    if (pl_plan_is_overdue(plan, replica->node))
        return pl_plan_decide(plan, PL_PLAN_WAIT, listed,
                              "%s is missing, and no node that is up has room for its replica", name);
    plan->step->is_stuck = false;
    return pl_plan_decide(
        plan, PL_PLAN_WAIT, listed, "%s is missing: its replica is rebuilt elsewhere in %llu s", name,
        (unsigned long long)(plan->view->replace_after_ms - replica->node->now->missing_ms + 999) / 1000);
}

/* What a dissolving group waits for is its moves. */
bool pl_plan_explain_replicas(struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    const struct pl_plan_replica *leaving = NULL;

    if (group->listed->is_dissolving)
        return false;
    for (const struct pl_plan_replica *at = group->replicas; at < group->replicas + group->count; at++) {
        if (wait_for_replica(plan, group, at))
            return true;
        if (at->listed->is_leaving && (leaving == NULL || leaving->is_leader || !at->is_up))
            leaving = at;
    }
    if (leaving != NULL)
        return pl_plan_decide(plan, PL_PLAN_WAIT, group->listed, "no node can take the replica of %s yet",
                              leaving->name);
    plan->step->is_stuck = group->count < PL_PLAN_REPLICAS && group->count < plan->active;
    return plan->step->is_stuck &&
           pl_plan_decide(plan, PL_PLAN_WAIT, group->listed,
                          "a replica is lacking, and no node that is up has room for it");
}
