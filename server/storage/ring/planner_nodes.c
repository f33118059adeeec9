/* SPDX-License-Identifier: MIT */
/* Which nodes the metadata lists, and in which state. */
#include "base/text.h"
#include "storage/ring/plan.h"

static bool follow_identity(struct pl_ring_plan *plan, struct pl_ring_node *node,
                            const struct pl_ring_node *identity)
{
    if (strcmp(node->zone, identity->zone) != 0) {
        pl_text_fill(node->zone, sizeof node->zone, identity->zone);
        return pl_plan_decide(plan, PL_PLAN_METADATA, NULL, "%s has changed its zone", node->name);
    }
    if (node->groups == identity->groups && node->has_set_groups == identity->has_set_groups)
        return false;
    node->groups = identity->groups;
    node->has_set_groups = identity->has_set_groups;
    return pl_plan_decide(plan, PL_PLAN_METADATA, NULL, "%s has changed its number of groups", node->name);
}

static bool update_node(struct pl_ring_plan *plan, struct pl_ring_node *node,
                        const struct pl_plan_node *known)
{
    struct pl_ring *ring = plan->ring;

    if (node->state == PL_RING_DRAINING && known->held == 0) {
        pl_plan_decide(plan, PL_PLAN_METADATA, NULL, "removing %s", node->name);
        *node = ring->nodes[--ring->node_count];
        return true;
    }
    if (node->state == PL_RING_ACTIVE && known->held == 0 && pl_plan_is_overdue(plan, known) &&
        !pl_plan_is_repair_paused(plan)) {
        node->state = PL_RING_GONE;
        return pl_plan_decide(plan, PL_PLAN_METADATA, NULL, "%s no longer counts as missing", node->name);
    }
    if (node->state == PL_RING_GONE && known->now->is_up) {
        node->state = PL_RING_ACTIVE;
        return pl_plan_decide(plan, PL_PLAN_METADATA, NULL, "%s has returned", node->name);
    }
    return known->now->is_up && follow_identity(plan, node, &known->now->identity);
}

bool pl_plan_update_nodes(struct pl_ring_plan *plan)
{
    for (uint32_t i = 0; i < plan->ring->node_count; i++)
        if (update_node(plan, &plan->ring->nodes[i], &plan->nodes[i]))
            return true;
    return false;
}

static bool is_newcomer(const struct pl_ring *ring, const struct pl_planner_node *node)
{
    return node->is_up && node->wants_to_join && pl_ring_find_node(ring, node->identity.id) == NULL;
}

static bool admit(struct pl_ring *ring, const struct pl_planner_node *newcomer)
{
    struct pl_ring_node *replaced = (struct pl_ring_node *)pl_ring_find_node(ring, newcomer->replaces);
    uint32_t staying = 0;

    for (const struct pl_ring_node *node = ring->nodes; node < ring->nodes + ring->node_count; node++)
        staying += node->state != PL_RING_DRAINING && node != replaced;
    if (staying == PL_RING_NODES_MAX || ring->node_count == PL_RING_SLOTS)
        return false;
    if (replaced != NULL)
        replaced->state = PL_RING_DRAINING;
    ring->nodes[ring->node_count++] = newcomer->identity;
    return true;
}

static bool is_name_among_last(const struct pl_ring *ring, uint32_t count, const char *name)
{
    for (uint32_t i = ring->node_count - count; i < ring->node_count; i++)
        if (strcmp(ring->nodes[i].name, name) == 0)
            return true;
    return false;
}

/*
 * All at once, so that the first replicas are placed with all zones in view. Of two with one name, the second waits:
 * only the next view says whether it replaces the first.
 */
bool pl_plan_admit_nodes(struct pl_ring_plan *plan)
{
    const struct pl_planner_view *view = plan->view;
    uint32_t count = 0;

    for (const struct pl_planner_node *node = view->nodes; node < view->nodes + view->node_count; node++)
        count += is_newcomer(plan->ring, node) &&
                 !is_name_among_last(plan->ring, count, node->identity.name) && admit(plan->ring, node);
    if (count == 1)
        return pl_plan_decide(plan, PL_PLAN_METADATA, NULL, "admitting %s",
                              plan->ring->nodes[plan->ring->node_count - 1].name);
    return count > 1 && pl_plan_decide(plan, PL_PLAN_METADATA, NULL, "admitting %u nodes", count);
}

bool pl_plan_explain_nodes(struct pl_ring_plan *plan)
{
    for (uint32_t i = 0; i < plan->view->node_count; i++)
        if (is_newcomer(plan->ring, &plan->view->nodes[i]))
            return pl_plan_decide(plan, PL_PLAN_WAIT, NULL, "%s is not admitted: a ring has up to %d nodes",
                                  plan->view->nodes[i].identity.name, PL_RING_NODES_MAX);
    return false;
}
