/* SPDX-License-Identifier: MIT */
#include "daemon/membership/ring_view.h"

#include "base/text.h"
#include "daemon/membership/health.h"

static struct pl_planner_node describe(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    const struct pl_status *status = &node->status;
    bool wants_to_join = status->ring.wants_to_join && pl_roster_is_welcome(roster, node);
    struct pl_planner_node seen = {
        .identity = { .id = node->node,
                      .groups = status->ring.groups,
                      .has_set_groups = status->ring.has_set_groups },
        .is_up = pl_health_is_heard(roster, node),
        .missing_ms =
            node->heard_ms != 0 && node->heard_ms < roster->now_ms ? roster->now_ms - node->heard_ms : 0,
        .up_ms = node->up_ms != 0 && node->up_ms < roster->now_ms ? roster->now_ms - node->up_ms : 0,
        .is_fit = !status->damaged && !status->full && !status->ring.cannot_place,
        .ring_version = status->ring.version,
        .disk_bytes = status->ring.disk_bytes,
        .disk_free_bytes = status->disk_free_bytes,
        .wants_to_join = wants_to_join,
        .replaces = wants_to_join ? pl_roster_namesake(roster, node) : 0,
    };

    memcpy(seen.identity.directory, node->directory, sizeof node->directory);
    pl_text_fill(seen.identity.name, sizeof seen.identity.name, node->name);
    pl_text_fill(seen.identity.zone, sizeof seen.identity.zone, node->zone);
    return seen;
}

void pl_ring_view_plan(const struct pl_roster *roster, struct pl_planner_view *out)
{
    _Static_assert(1 + PL_PEERS_MAX <= PL_PLANNER_NODES_MAX, "a view has room for a roster");

    out->node_count = roster->count;
    out->board = roster->board;
    out->now_ms = roster->now_ms;
    out->voters = pl_roster_voters_agreed(roster);
    out->replace_after_ms = roster->replace_after_ms;
    out->balance_window_ms = roster->balance_window_ms;
    out->balance_min_writes = roster->balance_min_writes;
    out->wall_s = 0;
    out->needs_maintenance = false;
    for (uint32_t i = 0; i < roster->count; i++)
        out->nodes[i] = describe(roster, &roster->each[i]);
}

static bool is_in_zone(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    return node->zone[0] != '\0' && strcmp(node->zone, roster->each[0].zone) == 0;
}

static bool serves_zone(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    const struct pl_ring_replica *replica = pl_ring_replica_on(roster->ring.groups, node->node);

    return replica != NULL && !replica->is_leaving && node->status.whole && !node->status.damaged &&
           is_in_zone(roster, node);
}

/* A replica that does not vote goes on naming a leader that is gone. */
static bool has_unfit_leader(const struct pl_roster *roster, const struct pl_ring_group *group)
{
    const struct pl_board_group *heard = pl_board_find(&roster->board, group->id);
    const struct pl_ring_replica *leader = heard == NULL ? NULL : pl_ring_replica_on(group, heard->leader);
    const struct pl_board_replica *known = leader == NULL ? NULL : pl_board_find_replica(heard, leader->id);
    const struct pl_roster_node *node = leader == NULL ? NULL : pl_roster_find(roster, leader->node);

    return known == NULL || node == NULL || !known->health.is_fit ||
           (node != roster->each && !pl_health_is_heard(roster, node));
}

/*
 * A deposed leader may not know it yet, so the highest term counts. Without a replica, a node keeps a leader whose status is
 * late: the voters judge whether it is gone, and giving it up would leave the outcome of all writes under way unknown.
 */
struct pl_role_news pl_ring_view_routes(const struct pl_roster *roster)
{
    struct pl_role_news news = { .is_unfit = has_unfit_leader(roster, roster->ring.groups) };

    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++) {
        bool is_heard = pl_health_is_heard(roster, node);

        if (!is_heard && !(node->connected && node->status_ms != 0 && !roster->standing.whole))
            continue;
        if (node->status.ring.lead_term > news.leader.term)
            news.leader = (struct pl_leader){ .term = node->status.ring.lead_term, .node = node->node };
        if (news.nearby == 0 && is_heard && serves_zone(roster, node)) {
            news.nearby = node->node;
            news.nearby_entry = node->status.applied_entry;
        }
    }
    return news;
}

bool pl_ring_view_is_isolated(const struct pl_roster *roster)
{
    bool knows_voters = roster->standing.members.voter_count > 0;
    uint32_t count = 0, connected = 0;

    for (const struct pl_roster_node *node = roster->each; node < roster->each + roster->count; node++) {
        bool counts = knows_voters ? pl_roster_votes(roster, node) : node->replica != 0;

        if (node->connected && node->node == roster->standing.leader)
            return false;
        count += counts;
        connected += counts && node->connected;
    }
    return 2 * connected <= count;
}

struct pl_role_news pl_ring_view_routes_to(const struct pl_roster *roster, const struct pl_ring_group *group,
                                           bool *is_isolated)
{
    const struct pl_board_group *heard = pl_board_find(&roster->board, group->id);
    const struct pl_roster_node *leader = pl_roster_find(roster, heard->leader);
    struct pl_role_news news = { .is_unfit = has_unfit_leader(roster, group) };
    uint32_t connected = 0;

    if (leader != NULL && leader->connected && !heard->has_resigned)
        news.leader = (struct pl_leader){ .term = heard->report.term, .node = leader->node };
    for (uint32_t i = 0; i < group->replica_count; i++) {
        const struct pl_roster_node *node = pl_roster_find(roster, group->replicas[i].node);
        const struct pl_replica_health *health = &heard->replicas[i].health;

        connected += node != NULL && node->connected;
        if (node != NULL && node != roster->each && pl_health_is_heard(roster, node) &&
            is_in_zone(roster, node) && !group->replicas[i].is_leaving && health->is_whole &&
            health->is_fit) {
            news.nearby = node->node;
            news.nearby_entry = health->applied_entry;
        }
    }
    *is_isolated = news.leader.node == 0 && 2 * connected <= group->replica_count && connected < 2;
    return news;
}
