/* SPDX-License-Identifier: MIT */
#include "daemon/membership/readiness.h"

#include "daemon/membership/groups.h"
#include "daemon/membership/health.h"

enum { VOTERS = 3 };

/* False in a cluster that is too small for a failover, or that was started with --voters 1. */
static bool should_survive_a_failure(const struct pl_roster *roster)
{
    uint32_t members = 0;

    for (const struct pl_roster_node *node = roster->each; node < roster->each + roster->count; node++)
        members += pl_roster_is_member(roster, node);
    return members >= VOTERS && pl_roster_voters_agreed(roster) == VOTERS;
}

static int check_replica(const struct pl_roster *roster, uint16_t id, struct pl_reason *why)
{
    const struct pl_replica_view *own;
    struct pl_group_view group;
    const char *problem;

    pl_groups_look(roster, id, &group);
    own = pl_groups_replica_on(&group, roster->each);
    if (own == NULL || own->is_leaving || !group.has_data)
        return 0;
    problem = pl_groups_find_problem(roster, own);
    if (problem == NULL && !own->is_voter && should_survive_a_failure(roster))
        problem = "does not vote yet";
    return problem == NULL ? 0
                           : pl_reason_set(why, PL_EINVALID, "in g%u, %s %s", id, own->node->name, problem);
}

static int check_self(const struct pl_roster *roster, bool may_vote, struct pl_reason *why)
{
    const struct pl_roster_node *self = roster->each;
    int rc = 0;

    if (!pl_roster_is_member(roster, self))
        return pl_reason_set(why, PL_EINVALID, "%s is still joining the cluster", self->name);
    if (!pl_roster_is_ring(roster) && !roster->standing.whole)
        return pl_reason_set(why, PL_EINVALID, "%s has not copied all data yet", self->name);
    for (uint32_t i = 0; i < roster->ring.group_count && rc == 0; i++)
        if (pl_ring_replica_on(&roster->ring.groups[i], self->node) != NULL)
            rc = check_replica(roster, roster->ring.groups[i].id, why);
    if (rc == 0 && !may_vote)
        return pl_reason_set(why, PL_EINVALID, "%s may not vote until the other nodes have answered it",
                             self->name);
    if (rc == 0 && pl_roster_votes(roster, self))
        rc = pl_health_check_voter(roster, self, (struct pl_health_demand){ 0 }, why);
    return rc == 0 && pl_groups_are_several(roster) ? pl_groups_check_node(roster, self, why) : rc;
}

/* A node that has lost its directory looks like a spare, until the planner gives it the replicas of its former self. */
static int check_former_self(const struct pl_roster *roster, struct pl_reason *why)
{
    const struct pl_roster_node *self = roster->each;

    for (const struct pl_roster_node *node = self + 1; node < self + roster->count; node++)
        if (strcmp(node->name, self->name) == 0 &&
            (pl_roster_votes(roster, node) || pl_ring_count_held(&roster->ring, node->node) > 0))
            return pl_reason_set(why, PL_EINVALID, "%s has not replaced its former replicas yet", self->name);
    return 0;
}

void pl_readiness_update(struct pl_readiness *readiness, const struct pl_roster *roster, bool may_vote)
{
    int rc = check_self(roster, may_vote, &readiness->why_not);

    readiness->has_own_replicas =
        rc == 0 && (readiness->has_been_ready || check_former_self(roster, &readiness->why_not) == 0);
    if (rc == 0 && !readiness->has_been_ready && should_survive_a_failure(roster))
        rc = pl_groups_check_all(roster, &readiness->why_not);
    readiness->is_ready = rc == 0;
    readiness->has_been_ready = readiness->has_been_ready || rc == 0;
}
