/* SPDX-License-Identifier: MIT */
/* What operators ask for. Each order returns what pl_planner_obey() does. */
#include "storage/ring/plan.h"

/* ---- the first version -------------------------------------------------------------------------------- */

static bool add_founder(struct pl_ring *ring, const struct pl_planner_node *node)
{
    struct pl_ring_group *meta = &ring->groups[0];
    uint16_t id = node->identity.id;

    if (!node->is_up)
        return false;
    ring->nodes[ring->node_count++] = node->identity;
    meta->replicas[meta->replica_count++] = (struct pl_ring_replica){ .id = id, .node = id };
    ring->old_ids[ring->old_id_count++] = id;
    return true;
}

int pl_planner_found(struct pl_ring *out, const struct pl_members *members, uint32_t partition_count,
                     const struct pl_planner_view *view, struct pl_reason *why)
{
    bool complete = members->old_voter_count == 0;

    PL_ASSERT(partition_count <= PL_RING_PARTITIONS_MAX);
    memset(out, 0, sizeof *out);
    out->version = out->groups[0].version = 1;
    out->group_count = 1;
    out->partition_count = partition_count;
    out->last_epoch = PL_FIRST_EPOCH;
    for (uint32_t p = 0; p < partition_count; p++)
        out->owners[p] = (struct pl_ring_owner){ .epoch = PL_FIRST_EPOCH, .group = PL_META_GROUP };
    for (int i = 0; i < members->voter_count && complete; i++)
        complete = add_founder(out, pl_plan_seen(view, members->voters[i]));
    for (int i = 0; i < members->learner_count && complete; i++)
        complete = add_founder(out, pl_plan_seen(view, members->learners[i]));
    for (int i = 0; i < members->removed_count; i++)
        out->old_ids[out->old_id_count++] = members->removed[i];
    if (complete)
        return 0;
    return pl_reason_set(
        why, PL_EINVALID,
        "the members have changed, or one is missing: see perilune node list, and try again");
}

/* ---- nodes -------------------------------------------------------------------------------------------- */

static bool has_successor(const struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    for (const struct pl_plan_node *node = plan->nodes; node < plan->nodes + plan->ring->node_count; node++) {
        const struct pl_plan_replica *replica = pl_plan_replica_on(group, node->listed->id);

        if (replica == NULL ? pl_plan_can_take_replica(node, group->bytes)
                            : !replica->is_voter && node->listed->state == PL_RING_ACTIVE && replica->is_up &&
                                  replica->is_fit)
            return true;
    }
    return false;
}

static int check_drain(const struct pl_ring_plan *plan, const struct pl_plan_group *group,
                       const struct pl_ring_node *node, struct pl_reason *why)
{
    const struct pl_plan_replica *replica = pl_plan_replica_on(group, node->id);
    const struct pl_plan_replica *missing = pl_plan_find_missing_voter(group, node->id);
    const struct pl_plan_node *spare = pl_plan_find_spare(plan, group, node->id);
    bool is_voter = replica != NULL && replica->is_voter;

    if (replica != NULL && group->voters == 0)
        return pl_plan_say_leaderless(group, group->is_stalled ? PL_EINVALID : PL_EINUSE, why);
    if (replica != NULL && group->board->report.members.old_voter_count > 0 &&
        node->state != PL_RING_DRAINING)
        return pl_reason_set(why, PL_EINUSE, "the voters of g%u are being changed", group->listed->id);
    if (group->voters == 1 && is_voter)
        return pl_reason_set(why, PL_EINVALID,
                             "%s has the only vote: it can be removed once three nodes vote", node->name);
    if (group->voters > 1 && plan->active - (node->state == PL_RING_ACTIVE) < 2)
        return pl_reason_set(why, PL_EINVALID,
                             "without %s a write would be on one disk only: let another node join first",
                             node->name);
    if (!is_voter)
        return 0;
    if (missing != NULL && !missing->is_up && !replica->is_up)
        return pl_reason_set(why, PL_EINVALID,
                             "g%u has no majority without %s and %s: start one of them, or restore a backup",
                             group->listed->id, node->name, missing->name);
    if (missing != NULL)
        return pl_reason_set(
            why, PL_EINVALID,
            "%s is needed while %s is missing or copying: wait for that node, or remove it first", node->name,
            missing->name);
    if (spare == NULL || has_successor(plan, group))
        return 0;
    return pl_reason_set(
        why, PL_EINVALID,
        "no node can take the replica of %s, because %s %s: repair or remove %s, or add a node", node->name,
        spare->listed->name, spare->now->is_up ? "has no room on its disk" : "is missing",
        spare->listed->name);
}

/* A node that is not listed has been drained. */
static int drain(struct pl_ring_plan *plan, uint16_t id, struct pl_reason *why)
{
    struct pl_ring_node *node = (struct pl_ring_node *)pl_ring_find_node(plan->ring, id);
    struct pl_plan_group group;
    int rc = 0;

    if (node == NULL)
        return 0;
    for (uint32_t i = 0; i < plan->ring->group_count && rc == 0; i++) {
        pl_plan_look(plan, &plan->ring->groups[i], &group);
        if (!pl_plan_is_empty(plan, group.listed))
            rc = check_drain(plan, &group, node, why);
    }
    if (rc != 0 || node->state == PL_RING_DRAINING)
        return rc;
    node->state = PL_RING_DRAINING;
    return 1;
}

/* The transfer itself takes one election. */
static int lead(struct pl_ring_plan *plan, uint16_t id, struct pl_reason *why)
{
    const struct pl_ring_node *node = pl_ring_find_node(plan->ring, id);
    bool votes = false, changed = false;
    struct pl_plan_group group;

    if (plan->ring->group_count == 1)
        return 0;
    for (uint32_t i = 0; i < plan->ring->group_count; i++) {
        const struct pl_plan_replica *replica;

        pl_plan_look(plan, &plan->ring->groups[i], &group);
        replica = pl_plan_replica_on(&group, id);
        if (replica == NULL || !replica->is_voter || replica->listed->is_leaving)
            continue;
        votes = true;
        /* A home that does not lead yet becomes the guest too, so that it need not wait. */
        if (pl_plan_preferred_leader(plan, &group) == id &&
            (replica->is_leader ||
             (group.listed->guest == id && group.board->report.term <= group.listed->guest_term)))
            continue;
        group.listed->guest = id;
        group.listed->guest_term = group.board->report.term + !(replica->is_leader && group.has_leader);
        changed = true;
    }
    return votes ? changed
                 : pl_reason_set(why, PL_EINVALID, "%s votes in no group, so it cannot lead one",
                                 node == NULL ? "that node" : node->name);
}

/* ---- partitions and groups ---------------------------------------------------------------------------- */

static int check_move(struct pl_ring_plan *plan, uint16_t partition, const struct pl_ring_group *from,
                      const struct pl_ring_group *to, struct pl_reason *why)
{
    const struct pl_ring_move *busy = pl_ring_move_of(plan->ring, from->id);
    struct pl_plan_group source, target;

    pl_plan_look(plan, from, &source);
    pl_plan_look(plan, to, &target);
    if (pl_plan_check_target(plan, &target, pl_plan_partition_bytes(plan, &source, partition), why) !=
        PL_PLAN_READY)
        return PL_EINVALID;
    if (!source.has_leader)
        return pl_plan_say_leaderless(&source, PL_EINVALID, why);
    if (busy != NULL || pl_ring_move_of(plan->ring, to->id) != NULL)
        return pl_reason_set(why, PL_EINUSE, "g%u is busy with another move",
                             busy != NULL ? from->id : to->id);
    if (pl_plan_is_home_busy(plan, to))
        return pl_reason_set(why, PL_EINUSE, "the node of g%u is receiving another partition", to->id);
    if (plan->view->needs_maintenance)
        return pl_reason_set(why, PL_EINUSE, "partitions move when a backfill or cleanup has ended");
    return 0;
}

static int move(struct pl_ring_plan *plan, uint16_t partition, uint16_t group, struct pl_reason *why)
{
    const struct pl_ring *ring = plan->ring;
    const struct pl_ring_group *to = pl_ring_find_group(ring, group), *from;
    const struct pl_ring_move *current;
    int rc;

    if (partition >= ring->partition_count)
        return pl_reason_set(why, PL_EINVALID, "there is no partition %u: they are numbered from 0 to %u",
                             partition, ring->partition_count - 1);
    if (to == NULL)
        return pl_reason_set(why, PL_EINVALID, "there is no group g%u: perilune ring lists the groups",
                             group);
    from = &ring->groups[pl_plan_index_of(plan, ring->owners[partition].group)];
    current = pl_ring_move_of(ring, from->id);
    if (current != NULL && (current->partition != partition || current->state == PL_RING_MOVE_GAINED))
        current = NULL;
    if (current == NULL ? from == to : current->to == group && current->state == PL_RING_MOVE_BEGUN)
        return 0;
    if (partition == 0)
        return pl_reason_set(why, PL_EINVALID,
                             "partition 0 has the catalog and the ring metadata, and stays in g0");
    rc = check_move(plan, partition, from, to, why);
    if (rc != 0)
        return rc;
    return pl_plan_begin_move(plan, partition, group, true)
               ? 1
               : pl_reason_set(why, PL_EINVALID, "the ring has used up its epochs");
}

static int set_paused(struct pl_ring *ring, bool is_paused)
{
    bool changed = ring->is_paused != is_paused;

    ring->is_paused = is_paused;
    for (struct pl_ring_move *at = ring->moves; is_paused && at < ring->moves + ring->move_count; at++) {
        if (at->state != PL_RING_MOVE_BEGUN)
            continue;
        at->state = PL_RING_MOVE_CANCELLED;
        changed = true;
    }
    return changed;
}

static int set_groups(struct pl_ring_plan *plan, uint16_t count, struct pl_reason *why)
{
    if (count > pl_plan_groups_max(plan))
        return pl_reason_set(
            why, PL_EINVALID,
            "this ring can have up to %u groups: it has %u partitions, and a node holds up to %d replicas",
            pl_plan_groups_max(plan), plan->ring->partition_count, PL_RING_HELD_MAX);
    if (plan->ring->groups_wanted == count)
        return 0;
    plan->ring->groups_wanted = count;
    return 1;
}

static int obey(struct pl_ring_plan *plan, const struct pl_planner_order *order, struct pl_reason *why)
{
    switch (order->kind) {
    case PL_PLANNER_DRAIN:
        return drain(plan, order->node, why);
    case PL_PLANNER_LEAD:
        return lead(plan, order->node, why);
    case PL_PLANNER_MOVE:
        return move(plan, order->partition, order->group, why);
    case PL_PLANNER_PAUSE:
    case PL_PLANNER_RESUME:
        return set_paused(plan->ring, order->kind == PL_PLANNER_PAUSE);
    case PL_PLANNER_GROUPS:
        return set_groups(plan, order->count, why);
    }
    return pl_reason_set(why, PL_EINVALID, "the ring does not know this command");
}

int pl_planner_obey(struct pl_ring *ring, const struct pl_planner_order *order,
                    const struct pl_planner_view *view, struct pl_reason *why)
{
    struct pl_planner_step step;
    struct pl_ring_plan plan;
    int rc;

    pl_plan_init(&plan, ring, view, &step);
    rc = obey(&plan, order, why);
    ring->version += rc == 1;
    return rc;
}
