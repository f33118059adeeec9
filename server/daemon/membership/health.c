/* SPDX-License-Identifier: MIT */
#include "daemon/membership/health.h"

enum {
    SILENT_MS = 1500, /* six status messages */
    LAGGING_MS = 3000,
};

/* Under load a follower is never level with the leader, so it is compared with where the leader was a moment ago. */
void pl_health_track(struct pl_roster *roster, uint64_t now_ms)
{
    const struct pl_roster_node *leader = pl_roster_find(roster, roster->standing.leader);

    roster->now_ms = now_ms;
    for (struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        if (node->status_ms != 0 || node->heard_ms == 0)
            node->heard_ms = node->status_ms != 0 ? node->status_ms : now_ms;
    for (struct pl_roster_node *node = roster->each; node < roster->each + roster->count; node++)
        if (node->up_ms == 0 || !pl_health_is_heard(roster, node))
            node->up_ms = pl_health_is_heard(roster, node) ? now_ms : 0;
    if (leader == NULL || leader->status_ms == 0)
        return;
    for (struct pl_roster_node *node = roster->each; node < roster->each + roster->count; node++) {
        if (node->status.applied_entry < node->target_entry)
            continue;
        node->target_entry = leader->status.applied_entry;
        node->caught_up_ms = node->status.applied_entry >= node->target_entry ? now_ms : node->target_ms;
        node->target_ms = now_ms;
    }
}

static uint64_t age_ms(const struct pl_roster *roster, uint64_t then_ms)
{
    return then_ms < roster->now_ms ? roster->now_ms - then_ms : 0;
}

bool pl_health_is_silent(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    return node->status_ms != 0 && age_ms(roster, node->status_ms) > SILENT_MS;
}

bool pl_health_is_heard(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    return node->connected && node->status_ms != 0 && !pl_health_is_silent(roster, node);
}

const char *pl_health_find_hang(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    return node->hang_ms != 0 && age_ms(roster, node->hang_ms) <= SILENT_MS ? "has a disk that hangs" : NULL;
}

static bool is_heard_voter(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    return pl_roster_votes(roster, node) && pl_health_is_heard(roster, node);
}

void pl_health_describe(const struct pl_roster *roster, struct pl_status *status)
{
    status->leader = roster->standing.leader;
    status->heard_count = 0;
    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        if (is_heard_voter(roster, node))
            status->heard[status->heard_count++] =
                (struct pl_heard){ .node = node->node, .age_ms = (uint16_t)age_ms(roster, node->status_ms) };
}

static bool has_heard(const struct pl_roster_node *voter, uint16_t other, uint64_t since_ms)
{
    for (int i = 0; i < voter->status.heard_count; i++)
        if (voter->status.heard[i].node == other)
            return voter->status_ms >= since_ms + voter->status.heard[i].age_ms;
    return false;
}

/* The link between two followers is idle now, but the election after the leader's failure needs it. */
static const struct pl_roster_node *find_unheard(const struct pl_roster *roster,
                                                 const struct pl_roster_node *voter, uint64_t since_ms)
{
    for (const struct pl_roster_node *other = roster->each; other < roster->each + roster->count; other++)
        if (other != voter && is_heard_voter(roster, other) && !has_heard(voter, other->node, since_ms))
            return other;
    return NULL;
}

static const char *find_problem(const struct pl_roster *roster, const struct pl_roster_node *voter,
                                struct pl_health_demand demand)
{
    const char *why_not_leader = pl_roster_why_not_leader(roster, voter);
    const char *hang = pl_health_find_hang(roster, voter);

    if (!is_heard_voter(roster, voter) || voter->status_ms < demand.since_ms)
        return "is missing";
    if (why_not_leader != NULL || hang != NULL)
        return why_not_leader != NULL ? why_not_leader : hang;
    if (roster->standing.leader == 0)
        return "is waiting for an election";
    if (voter != roster->each && voter->status.leader != roster->standing.leader)
        return voter->node == roster->standing.leader ? "has not confirmed that it is the leader"
                                                      : "does not follow the leader";
    if (age_ms(roster, voter->caught_up_ms) > LAGGING_MS || voter->status.applied_entry < demand.entry)
        return "has not caught up with the leader";
    return NULL;
}

int pl_health_check_voter(const struct pl_roster *roster, const struct pl_roster_node *voter,
                          struct pl_health_demand demand, struct pl_reason *why)
{
    const char *problem = find_problem(roster, voter, demand);
    const struct pl_roster_node *unheard =
        voter != roster->each ? find_unheard(roster, voter, demand.since_ms) : NULL;

    if (problem != NULL)
        return pl_reason_set(why, PL_EINVALID, "%s %s", voter->name, problem);
    if (unheard != NULL)
        return pl_reason_set(why, PL_EINVALID, "%s cannot reach %s", voter->name, unheard->name);
    return 0;
}

int pl_health_check(const struct pl_roster *roster, struct pl_health_demand demand, struct pl_reason *why)
{
    int voters = 0, rc = 0;

    if (roster->standing.members.old_voter_count > 0)
        return pl_reason_set(why, PL_EINVALID, "the voters are being changed");
    for (uint32_t i = 0; i < roster->count && rc == 0; i++) {
        if (!pl_roster_votes(roster, &roster->each[i]))
            continue;
        voters++;
        rc = pl_health_check_voter(roster, &roster->each[i], demand, why);
    }
    if (rc == 0 && voters < 3)
        return pl_reason_set(why, PL_EINVALID, "the cluster has fewer than three voters");
    return rc;
}
