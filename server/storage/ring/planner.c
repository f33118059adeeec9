/* SPDX-License-Identifier: MIT */
#include "storage/ring/planner.h"

#include "storage/ring/plan.h"

/* In order of urgency. Each part passes over the groups that it cannot change, so none of them holds up another. */
static bool change_metadata(struct pl_ring_plan *plan)
{
    return pl_plan_retire_replicas(plan) || pl_plan_admit_nodes(plan) || pl_plan_update_nodes(plan) ||
           pl_plan_remove_groups(plan) || pl_plan_arrange_groups(plan) || pl_plan_place_replicas(plan) ||
           pl_plan_limit_hot(plan) || pl_plan_move_partitions(plan) || pl_plan_balance_usage(plan) ||
           pl_plan_balance_replicas(plan);
}

static bool wait_for_leader(struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    if (group->has_leader)
        return false;
    if (group->listed->founder != 0)
        return pl_plan_decide(plan, PL_PLAN_WAIT, NULL, "%s is founding g%u", group->replicas[0].name,
                              group->listed->id);
    plan->step->action = PL_PLAN_WAIT;
    plan->step->is_stuck = group->is_stalled;
    pl_plan_say_leaderless(group, 0, &plan->step->text);
    return true;
}

static bool wait_for_members(struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    const struct pl_group_report *report = &group->board->report;

    if (report->version == 0 || report->members.old_voter_count > 0)
        return pl_plan_decide(plan, PL_PLAN_WAIT, group->listed, "the voters are being changed");
    if (!group->is_current)
        return pl_plan_decide(plan, PL_PLAN_WAIT, group->listed,
                              "the leader has not seen the new placement yet");
    return pl_plan_change_members(plan, group) || pl_plan_explain_replicas(plan, group);
}

static bool ask_groups(struct pl_ring_plan *plan,
                       bool (*ask)(struct pl_ring_plan *, const struct pl_plan_group *))
{
    struct pl_plan_group group;

    for (uint32_t i = 0; i < plan->ring->group_count; i++) {
        pl_plan_look(plan, &plan->ring->groups[i], &group);
        if (ask(plan, &group))
            return true;
    }
    return false;
}

void pl_planner_next(struct pl_ring *ring, const struct pl_planner_view *view, struct pl_planner_step *out)
{
    struct pl_ring_plan plan;

    pl_plan_init(&plan, ring, view, out);
    if (change_metadata(&plan))
        ring->version++;
    else if (ask_groups(&plan, wait_for_leader) || ask_groups(&plan, wait_for_members) ||
             pl_plan_explain_moves(&plan) || ask_groups(&plan, pl_plan_return_lead) ||
             pl_plan_explain_nodes(&plan) || pl_plan_explain_groups(&plan))
        out->action = PL_PLAN_WAIT;
}

void pl_planner_next_in_group(const struct pl_ring *ring, uint16_t group, const struct pl_planner_view *view,
                              struct pl_planner_step *out)
{
    const struct pl_ring_group *listed = pl_ring_find_group(ring, group);
    struct pl_plan_group known;
    struct pl_ring_plan plan;

    pl_plan_init(&plan, (struct pl_ring *)ring, view, out);
    if (listed == NULL)
        return;
    pl_plan_look(&plan, listed, &known);
    if (!pl_plan_change_members(&plan, &known))
        pl_plan_return_lead(&plan, &known);
    if (out->action == PL_PLAN_WAIT)
        *out = (struct pl_planner_step){ .action = PL_PLAN_NOTHING };
}

uint32_t pl_planner_moves_left(const struct pl_ring *ring, const struct pl_planner_view *view)
{
    struct pl_planner_step step;
    struct pl_ring_plan plan;

    pl_plan_init(&plan, (struct pl_ring *)ring, view, &step);
    return pl_plan_moves_left(&plan);
}
