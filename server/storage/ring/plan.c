/* SPDX-License-Identifier: MIT */
#include "storage/ring/plan.h"

#include <stdio.h>

const struct pl_planner_node *pl_plan_seen(const struct pl_planner_view *view, uint16_t node)
{
    static const struct pl_planner_node never;

    for (uint32_t i = 0; i < view->node_count; i++)
        if (view->nodes[i].identity.id == node)
            return &view->nodes[i];
    return &never;
}

struct pl_plan_node *pl_plan_find_node(struct pl_ring_plan *plan, uint16_t node)
{
    const struct pl_ring_node *listed = pl_ring_find_node(plan->ring, node);

    return listed == NULL ? NULL : &plan->nodes[listed - plan->ring->nodes];
}

/* The metadata lists the node of every replica. */
static struct pl_plan_node *node_of(struct pl_ring_plan *plan, const struct pl_ring_replica *replica)
{
    struct pl_plan_node *node = pl_plan_find_node(plan, replica->node);

    PL_ASSERT(node != NULL);
    return node;
}

uint32_t pl_plan_index_of(const struct pl_ring_plan *plan, uint16_t group)
{
    uint32_t low = 0, high = plan->ring->group_count;

    while (high - low > 1) {
        uint32_t middle = (low + high) / 2;

        if (plan->ring->groups[middle].id <= group)
            low = middle;
        else
            high = middle;
    }
    return low;
}

void pl_plan_init(struct pl_ring_plan *plan, struct pl_ring *ring, const struct pl_planner_view *view,
                  struct pl_planner_step *step)
{
    *plan = (struct pl_ring_plan){ .ring = ring, .view = view, .step = step };
    *step = (struct pl_planner_step){ .action = PL_PLAN_NOTHING };
    for (uint32_t i = 0; i < ring->node_count; i++) {
        const struct pl_ring_node *node = &ring->nodes[i];

        plan->nodes[i] = (struct pl_plan_node){ .listed = node, .now = pl_plan_seen(view, node->id) };
        plan->active += node->state == PL_RING_ACTIVE;
        plan->missing += node->state == PL_RING_ACTIVE && !plan->nodes[i].now->is_up;
    }
    for (const struct pl_ring_group *group = ring->groups; group < ring->groups + ring->group_count; group++)
        for (uint32_t i = 0; i < group->replica_count; i++) {
            struct pl_plan_node *node = node_of(plan, &group->replicas[i]);

            node->held++;
            node->load += !group->is_dissolving && !group->replicas[i].is_leaving;
        }
    for (uint32_t p = 0; p < ring->partition_count; p++)
        plan->owned[pl_plan_index_of(plan, ring->owners[p].group)]++;
    pl_plan_measure_disks(plan);
}

/* ---- groups ------------------------------------------------------------------------------------------- */

static struct pl_plan_replica look_at_replica(struct pl_ring_plan *plan, const struct pl_board_group *board,
                                              struct pl_ring_replica *listed)
{
    const struct pl_board_replica *heard = pl_board_find_replica(board, listed->id);
    struct pl_plan_replica replica = { .listed = listed, .node = node_of(plan, listed) };

    replica.name = replica.node->listed->name;
    replica.is_up = replica.node->now->is_up;
    replica.is_fit = replica.node->now->is_fit;
    if (heard != NULL && heard->heard_ms != 0) {
        replica.health = heard->health;
        replica.is_fit = replica.is_fit && heard->health.is_fit;
    }
    replica.is_leader = listed->node == board->leader;
    replica.is_voter = pl_members_has_voter(&board->report.members, listed->id);
    replica.is_learner = !replica.is_voter && pl_members_has(&board->report.members, listed->id);
    for (int i = 0; i < PL_RING_REPLICAS_MAX; i++)
        replica.is_whole = replica.is_whole || board->report.whole[i] == listed->id;
    return replica;
}

void pl_plan_look(struct pl_ring_plan *plan, const struct pl_ring_group *listed, struct pl_plan_group *out)
{
    static const struct pl_board_group unknown;
    const struct pl_board_group *board = pl_board_find(&plan->view->board, listed->id);

    *out = (struct pl_plan_group){ .listed = &plan->ring->groups[listed - plan->ring->groups],
                                   .board = board == NULL ? &unknown : board,
                                   .has_leader = pl_board_has_leader(board, plan->view->now_ms),
                                   .count = listed->replica_count };
    if (board != NULL) {
        out->is_stalled = plan->view->now_ms >= board->led_ms + PL_PLAN_STALLED_MS;
        out->is_current = board->report.version >= listed->version && board->report.members.voter_count > 0 &&
                          board->report.members.old_voter_count == 0;
    }
    for (uint32_t i = 0; i < out->count; i++) {
        out->replicas[i] = look_at_replica(plan, out->board, &out->listed->replicas[i]);
        out->voters += out->replicas[i].is_voter;
        out->staying += !listed->replicas[i].is_leaving;
        if (out->replicas[i].is_leader)
            out->bytes = out->replicas[i].health.live_bytes;
    }
}

const struct pl_plan_replica *pl_plan_replica_on(const struct pl_plan_group *group, uint16_t node)
{
    for (uint32_t i = 0; i < group->count; i++)
        if (group->replicas[i].listed->node == node)
            return &group->replicas[i];
    return NULL;
}

const struct pl_plan_node *pl_plan_find_spare(const struct pl_ring_plan *plan,
                                              const struct pl_plan_group *group, uint16_t except)
{
    for (const struct pl_plan_node *node = plan->nodes; node < plan->nodes + plan->ring->node_count; node++) {
        const struct pl_plan_replica *replica = pl_plan_replica_on(group, node->listed->id);

        if (node->listed->id != except && node->listed->state == PL_RING_ACTIVE &&
            (replica == NULL || !replica->is_voter))
            return node;
    }
    return NULL;
}

const struct pl_plan_replica *pl_plan_find_missing_voter(const struct pl_plan_group *group, uint16_t except)
{
    for (const struct pl_plan_replica *at = group->replicas; at < group->replicas + group->count; at++)
        if (at->listed->node != except && at->is_voter && !(at->is_up && at->is_whole))
            return at;
    return NULL;
}

bool pl_plan_is_empty(const struct pl_ring_plan *plan, const struct pl_ring_group *group)
{
    return plan->owned[group - plan->ring->groups] == 0 && pl_ring_move_of(plan->ring, group->id) == NULL;
}

/* Two nodes have two votes only if they are what is left of three. Their writes must stay on both disks. */
uint32_t pl_plan_voters_needed(const struct pl_ring_plan *plan)
{
    const struct pl_board_group *meta = pl_board_find(&plan->view->board, PL_META_GROUP);

    if (plan->view->voters <= 1 || plan->active >= PL_PLAN_REPLICAS)
        return plan->view->voters;
    return meta != NULL && meta->report.members.voter_count > 1 ? 2 : 1;
}

/* ---- nodes -------------------------------------------------------------------------------------------- */

bool pl_plan_is_repair_paused(const struct pl_ring_plan *plan)
{
    return 3 * plan->missing >= plan->active;
}

bool pl_plan_is_overdue(const struct pl_ring_plan *plan, const struct pl_plan_node *node)
{
    return !node->now->is_up && node->now->missing_ms >= plan->view->replace_after_ms;
}

bool pl_plan_is_stalled(const struct pl_ring_plan *plan, const struct pl_plan_node *node)
{
    return pl_plan_is_overdue(plan, node) ||
           (!node->now->is_up && node->now->missing_ms >= PL_PLAN_STALLED_MS);
}

/* The clocks of two leaders may differ in either direction. */
bool pl_plan_is_recent(const struct pl_ring_plan *plan, uint32_t wall_s)
{
    uint32_t now_s = plan->view->wall_s;
    uint64_t age_s = now_s > wall_s ? now_s - wall_s : wall_s - now_s;

    return wall_s != 0 && age_s * 1000 < PL_PLAN_STAY_WINDOWS * plan->view->balance_window_ms;
}

/* ---- texts -------------------------------------------------------------------------------------------- */

int pl_plan_say_leaderless(const struct pl_plan_group *group, int rc, struct pl_reason *why)
{
    char names[PL_RING_REPLICAS_MAX * (PL_RING_TEXT_MAX + 2)] = "";
    uint32_t count = 0;

    for (const struct pl_plan_replica *at = group->replicas; at < group->replicas + group->count; at++)
        if (!at->is_up)
            snprintf(names + strlen(names), sizeof names - strlen(names), "%s%s", count++ == 0 ? "" : ", ",
                     at->name);
    if (count == 0)
        return pl_reason_set(why, rc, "g%u has no leader", group->listed->id);
    return pl_reason_set(why, rc, "g%u has no leader: %s %s missing", group->listed->id, names,
                         count == 1 ? "is" : "are");
}

bool pl_plan_decide(struct pl_ring_plan *plan, enum pl_planner_action action,
                    const struct pl_ring_group *group, const char *format, ...)
{
    enum { SHOWN_BYTES = 200 };
    struct pl_reason before = plan->step->text, text;
    char label[16] = "";
    va_list args;

    va_start(args, format);
    pl_reason_vset(&text, 0, format, args);
    va_end(args);
    if (group != NULL && plan->ring->group_count > 1)
        snprintf(label, sizeof label, "g%u: ", group->id);
    if (plan->step->action != PL_PLAN_METADATA)
        pl_reason_set(&plan->step->text, 0, "%s%s", label, text.text);
    else if (strlen(before.text) < SHOWN_BYTES)
        pl_reason_set(&plan->step->text, 0, "%s; %s%s", before.text, label, text.text);
    else if (strstr(before.text, "; and more") == NULL)
        pl_reason_set(&plan->step->text, 0, "%s; and more", before.text);
    plan->step->action = action;
    return true;
}
