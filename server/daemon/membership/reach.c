/* SPDX-License-Identifier: MIT */
#include "daemon/membership/reach.h"

#include "daemon/membership/groups.h"
#include "daemon/membership/health.h"

enum {
    LOST_MS = 3000, /* longer than a node that has started needs for its links */
    REDIAL_MS = 1000,
    CUT_MS = 750, /* a node that misses another says so with each status */
};

static bool may_lead(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    return pl_groups_are_several(roster) ? pl_ring_count_held(&roster->ring, node->node) > 0
                                         : pl_roster_votes(roster, node);
}

static bool must_be_heard(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    return pl_groups_are_several(roster) ? pl_roster_is_member(roster, node) : pl_roster_votes(roster, node);
}

/* ---- this node's links -------------------------------------------------------------------------------- */

void pl_reach_note_dial(struct pl_roster_node *node, uint64_t now_ms)
{
    if (node == NULL)
        return;
    node->reach.dialled_ms = now_ms;
    if (node->reach.wanted_ms == 0)
        node->reach.wanted_ms = now_ms;
}

void pl_reach_note_link(struct pl_roster_node *node, uint64_t now_ms)
{
    if (node != NULL)
        node->reach = (struct pl_reach){ .linked_ms = now_ms };
}

void pl_reach_want_tests(struct pl_roster *roster, uint64_t since_ms)
{
    for (struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        if (node->reach.linked_ms < since_ms && node->reach.wanted_ms == 0)
            node->reach.wanted_ms = since_ms;
}

void pl_reach_track(struct pl_roster *roster)
{
    for (struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++) {
        struct pl_reach *reach = &node->reach;

        if (!pl_health_is_heard(roster, node) || !may_lead(roster, node)) {
            *reach = (struct pl_reach){ 0 };
            continue;
        }
        reach->is_due = (reach->linked_ms == 0 || reach->wanted_ms != 0) &&
                        (reach->dialled_ms == 0 ||
                         reach->dialled_ms + REDIAL_MS + roster->link_slack_ms <= roster->now_ms);
        if (reach->is_due)
            pl_reach_note_dial(node, roster->now_ms);
        if (pl_reach_is_lost(roster, node))
            pl_reach_note_lost(roster->each, node, roster->now_ms);
    }
}

void pl_reach_dial(const struct pl_roster *roster, struct pl_peers *peers)
{
    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        if (node->reach.is_due)
            pl_peers_dial_for_requests(peers, node->node, PL_REACH_ORIGIN);
}

bool pl_reach_is_lost(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    return (node->reach.wanted_ms != 0 &&
            node->reach.wanted_ms + LOST_MS + roster->link_slack_ms <= roster->now_ms) ||
           (node->heard_ms + LOST_MS <= roster->now_ms && must_be_heard(roster, node));
}

bool pl_reach_is_proven(const struct pl_roster *roster, const struct pl_roster_node *node, uint64_t since_ms)
{
    return (node->status_ms >= since_ms || !must_be_heard(roster, node)) &&
           (node->reach.linked_ms >= since_ms || !may_lead(roster, node));
}

/* ---- the verdict -------------------------------------------------------------------------------------- */

bool pl_reach_note_lost(struct pl_roster_node *from, const struct pl_roster_node *other, uint64_t now_ms)
{
    if (other == NULL || other->up_ms == 0 || other->up_ms + LOST_MS > now_ms)
        return false;
    from->cut_from = other->node;
    from->cut_ms = now_ms;
    return true;
}

/* While a node copies the only group, the statuses of others can be held up behind the pages. */
static bool is_judged(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    return pl_health_is_heard(roster, node) && pl_roster_is_member(roster, node) &&
           (pl_groups_are_several(roster) || node->status.whole || !pl_roster_holds_replica(roster, node));
}

static int refuse(const struct pl_roster_node *node, const struct pl_roster_node *other,
                  struct pl_reason *why)
{
    return pl_reason_set(why, PL_EINVALID, "%s cannot reach %s", node->name,
                         other != NULL ? other->name : "all other nodes");
}

int pl_reach_check(const struct pl_roster *roster, const struct pl_roster_node *node, struct pl_reason *why)
{
    const struct pl_roster_node *other = pl_roster_find(roster, node->cut_from);

    if (other == NULL || node->cut_ms + CUT_MS < roster->now_ms || !is_judged(roster, node) ||
        !pl_health_is_heard(roster, other))
        return 0;
    return refuse(node, other, why);
}

int pl_reach_check_proofs(const struct pl_roster *roster, uint64_t since_ms, struct pl_reason *why)
{
    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++) {
        if (!is_judged(roster, node))
            continue;
        if (!pl_reach_is_proven(roster, node, since_ms) || node->answered_ms < since_ms)
            return refuse(roster->each, node, why);
        if (node->links.proven_ms < since_ms)
            return refuse(node, pl_roster_find(roster, node->links.unproven), why);
    }
    return 0;
}
