/* SPDX-License-Identifier: MIT */
#include "daemon/membership/groups.h"

#include "daemon/membership/health.h"
#include "daemon/membership/reach.h"

enum {
    VOTERS_MIN = 3,
    REPORT_MS = 1500,    /* an older report is of a replica that has been closed since */
    LAG_ENTRIES = 10000, /* reports are taken at different times, so a follower always seems to be behind */
};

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
    out->has_data = out->owned > 0 || pl_ring_move_of(&roster->ring, group) != NULL;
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
    held->votes += replica->is_voter;
    held->partitions += group->owned;
    held->bytes += replica->health.store_bytes;
    held->partitions_led += replica == group->leader ? group->owned : 0;
    held->is_unfit = held->is_unfit || (replica->heard_ms != 0 && !replica->health.is_fit);
    held->lacks_modules = held->lacks_modules || replica->health.lacks_modules;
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

/* ---- health ----------------------------------------------------------------------------------------- */

const char *pl_groups_find_problem(const struct pl_roster *roster, const struct pl_replica_view *replica)
{
    if (!replica->is_up)
        return "is missing";
    if (replica->node->status.damaged)
        return "has damaged files";
    if (replica->heard_ms == 0 || replica->heard_ms + REPORT_MS < roster->now_ms)
        return "has not opened its replica yet";
    if (!replica->health.is_whole)
        return "has not copied all data yet";
    if (replica->health.lacks_modules)
        return "cannot load the Lua modules";
    return replica->health.is_fit ? pl_health_find_hang(roster, replica->node) : "has a full or failing disk";
}

static int check_voter(const struct pl_roster *roster, const struct pl_group_view *group,
                       const struct pl_replica_view *voter, struct pl_reason *why)
{
    const char *problem = pl_groups_find_problem(roster, voter), *name = voter->node->name;

    if (problem != NULL)
        return pl_reason_set(why, PL_EINVALID, "%s %s", name, problem);
    if (group->leader == NULL)
        return pl_reason_set(why, PL_EINVALID, "%s is waiting for an election in g%u", name, group->id);
    if (voter->health.applied_entry + LAG_ENTRIES < group->leader->health.applied_entry)
        return pl_reason_set(why, PL_EINVALID, "%s has not caught up with the leader of g%u", name,
                             group->id);
    return 0;
}

/* False: there is nothing to check. */
static bool look_at(const struct pl_roster *roster, uint32_t index, struct pl_group_view *out)
{
    pl_groups_look(roster, roster->ring.groups[index].id, out);
    return out->has_data;
}

static bool are_all_heard(const struct pl_roster *roster)
{
    for (const struct pl_roster_node *node = roster->each; node < roster->each + roster->count; node++)
        if (!pl_health_is_heard(roster, node) && pl_ring_count_held(&roster->ring, node->node) > 0)
            return false;
    return true;
}

static int refuse_cut_link(const struct pl_roster_node *node, struct pl_reason *why)
{
    return pl_reason_set(why, PL_EINVALID, "%s cannot reach another voter of its groups", node->name);
}

int pl_groups_check_node(const struct pl_roster *roster, const struct pl_roster_node *node,
                         struct pl_reason *why)
{
    struct pl_group_view group;
    int rc = 0;

    for (uint32_t i = 0; i < roster->ring.group_count && rc == 0; i++) {
        const struct pl_replica_view *replica;

        if (pl_ring_replica_on(&roster->ring.groups[i], node->node) == NULL || !look_at(roster, i, &group))
            continue;
        replica = pl_groups_replica_on(&group, node);
        if (replica != NULL && (replica->is_voter || group.voters == 0))
            rc = check_voter(roster, &group, replica, why);
    }
    if (rc == 0)
        rc = pl_reach_check(roster, node, why);
    if (rc == 0 && node->status.ring.misses_partner && are_all_heard(roster))
        return refuse_cut_link(node, why);
    return rc;
}

static int check_group(const struct pl_roster *roster, const struct pl_group_view *group,
                       const struct pl_roster_node *except, struct pl_reason *why)
{
    int rc = 0;

    for (const struct pl_replica_view *at = group->replicas; at < group->replicas + group->count && rc == 0;
         at++)
        if (at->is_voter && at->node != except)
            rc = check_voter(roster, group, at, why);
    if (rc == 0 && group->leader == NULL)
        return pl_reason_set(why, PL_EINVALID, "g%u has no leader", group->id);
    if (rc == 0 && group->is_changing)
        return pl_reason_set(why, PL_EINVALID, "the voters of g%u are being changed", group->id);
    if (rc == 0 && group->voters < VOTERS_MIN)
        return pl_reason_set(why, PL_EINVALID, "g%u has fewer than three voters", group->id);
    return rc;
}

static int check_evidence(const struct pl_group_view *group, const struct pl_roster *before,
                          uint64_t since_ms, struct pl_reason *why)
{
    struct pl_group_view then;
    uint64_t entry = 0;

    pl_groups_look(before, group->id, &then);
    if (then.leader != NULL)
        entry = then.leader->health.applied_entry + (group->id != PL_META_GROUP);
    for (const struct pl_replica_view *at = group->replicas; at < group->replicas + group->count; at++)
        if (at->is_voter && (at->heard_ms < since_ms || at->health.applied_entry < entry))
            return pl_reason_set(why, PL_EINVALID, "%s has not stored a new entry of g%u: check its disk",
                                 at->node->name, group->id);
    return 0;
}

static int check_links(const struct pl_roster *roster, struct pl_reason *why)
{
    for (const struct pl_roster_node *node = roster->each; node < roster->each + roster->count; node++)
        if (pl_reach_check(roster, node, why) != 0)
            return PL_EINVALID;
        else if (pl_health_is_heard(roster, node) && node->status.ring.misses_partner)
            return refuse_cut_link(node, why);
    return 0;
}

int pl_groups_check(const struct pl_roster *roster, const struct pl_roster *before, uint64_t since_ms,
                    struct pl_reason *why)
{
    struct pl_group_view group;
    int rc = 0;

    if (!pl_groups_are_several(roster))
        return check_links(roster, why);
    for (uint32_t i = 0; i < roster->ring.group_count && rc == 0; i++) {
        if (!look_at(roster, i, &group))
            continue;
        rc = check_group(roster, &group, NULL, why);
        if (rc == 0 && before != NULL)
            rc = check_evidence(&group, before, since_ms, why);
    }
    return rc != 0 ? rc : check_links(roster, why);
}

int pl_groups_check_all(const struct pl_roster *roster, struct pl_reason *why)
{
    int rc = pl_health_check(roster, (struct pl_health_demand){ 0 }, why);

    return rc != 0 ? rc : pl_groups_check(roster, NULL, 0, why);
}

/* A learner counts too: it may get its vote at any moment. */
int pl_groups_check_without_self(const struct pl_roster *roster, struct pl_reason *why)
{
    struct pl_group_view group;
    int rc = 0;

    for (uint32_t i = 0; i < roster->ring.group_count && rc == 0; i++)
        if (look_at(roster, i, &group) && pl_groups_replica_on(&group, roster->each) != NULL)
            rc = check_group(roster, &group, roster->each, why);
    return rc;
}

bool pl_groups_misses_partner(const struct pl_roster *roster)
{
    struct pl_group_view group;

    for (uint32_t i = 0; i < roster->ring.group_count && pl_groups_are_several(roster); i++) {
        const struct pl_replica_view *own;

        if (pl_ring_replica_on(&roster->ring.groups[i], roster->each[0].node) == NULL ||
            !look_at(roster, i, &group))
            continue;
        own = pl_groups_replica_on(&group, roster->each);
        for (const struct pl_replica_view *at = group.replicas; at < group.replicas + group.count; at++)
            if (own->is_voter && at->is_voter && !at->is_up)
                return true;
    }
    return false;
}
