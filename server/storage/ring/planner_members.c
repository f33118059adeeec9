/* SPDX-License-Identifier: MIT */
/* What a group's leader does: it makes the members match the metadata, and hands over the lead. */
#include "storage/ring/plan.h"

enum {
    STEADY_MS = 30000,   /* a node gets the lead back when it has been up this long */
    LAG_ENTRIES = 10000, /* reports are taken at different times, so a follower always seems to be behind */
};

/* ---- the lead ----------------------------------------------------------------------------------------- */

/* An operator has chosen it, and no election has come since. */
static bool is_guest(const struct pl_plan_group *group, const struct pl_plan_replica *replica)
{
    return replica != NULL && replica->listed->node == group->listed->guest && !replica->listed->is_leaving &&
           group->board->report.term <= group->listed->guest_term;
}

uint16_t pl_plan_preferred_leader(const struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    const struct pl_ring_group *listed = group->listed;

    if (plan->ring->group_count == 1)
        return 0;
    if (is_guest(group, pl_plan_replica_on(group, listed->guest)))
        return listed->guest;
    return listed->is_dissolving ? 0 : listed->home;
}

static bool can_lead(const struct pl_plan_replica *replica)
{
    return !replica->listed->is_leaving && replica->is_voter && replica->is_up && replica->is_whole &&
           replica->is_fit && replica->health.is_whole && !replica->health.lacks_modules;
}

static bool has_caught_up(const struct pl_plan_group *group, const struct pl_plan_replica *replica)
{
    const struct pl_plan_replica *leader = pl_plan_replica_on(group, group->board->leader);

    return leader == NULL || replica->health.applied_entry + LAG_ENTRIES >= leader->health.applied_entry;
}

static bool hand_lead_to(struct pl_ring_plan *plan, const struct pl_plan_group *group,
                         const struct pl_plan_replica *heir)
{
    plan->step->heir = heir->listed->id;
    return pl_plan_decide(plan, PL_PLAN_TRANSFER, group->listed, "handing the lead to %s", heir->name);
}

/* A node that keeps losing the lead may do so for days. So its wait is no step, and the ring is balanced meanwhile. */
bool pl_plan_return_lead(struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    const struct pl_plan_replica *heir = pl_plan_replica_on(group, pl_plan_preferred_leader(plan, group));
    uint64_t steady_ms = plan->view->replace_after_ms < STEADY_MS ? plan->view->replace_after_ms : STEADY_MS;
    uint64_t wait_ms =
        pl_lead_record_wait_ms(&group->board->lead_record, plan->view->replace_after_ms, plan->view->now_ms);

    if (heir == NULL || heir->is_leader || !can_lead(heir) ||
        group->board->report.members.old_voter_count > 0)
        return false;
    if (heir->node->now->up_ms < steady_ms && !is_guest(group, heir)) {
        steady_ms -= heir->node->now->up_ms;
        return pl_plan_decide(plan, PL_PLAN_WAIT, group->listed, "%s gets the lead in %llu s", heir->name,
                              (unsigned long long)((wait_ms > steady_ms ? wait_ms : steady_ms) + 999) / 1000);
    }
    if (wait_ms > 0 && !is_guest(group, heir))
        return false;
    if (!has_caught_up(group, heir))
        return pl_plan_decide(plan, PL_PLAN_WAIT, group->listed, "%s gets the lead when it has caught up",
                              heir->name);
    return hand_lead_to(plan, group, heir);
}

static bool give_up_lead(struct pl_ring_plan *plan, const struct pl_plan_group *group,
                         const struct pl_plan_replica *leader)
{
    uint16_t preferred = pl_plan_preferred_leader(plan, group);
    const struct pl_plan_replica *heir = NULL;

    for (const struct pl_plan_replica *at = group->replicas; at < group->replicas + group->count; at++)
        if (can_lead(at) && (heir == NULL || at->listed->node == preferred))
            heir = at;
    if (heir != NULL)
        return hand_lead_to(plan, group, heir);
    return pl_plan_decide(plan, PL_PLAN_WAIT, group->listed,
                          "%s must hand over the lead, and no other voter can take it", leader->name);
}

/* ---- members ------------------------------------------------------------------------------------------ */

static bool drop_learner(struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    for (const struct pl_plan_replica *at = group->replicas; at < group->replicas + group->count; at++) {
        if (!at->listed->is_leaving || !at->is_learner)
            continue;
        pl_members_drop(&plan->step->members, at->listed->id);
        return pl_plan_decide(plan, PL_PLAN_MEMBERS, group->listed,
                              "taking the replica on %s out of the group", at->name);
    }
    return false;
}

static bool add_learner(struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    struct pl_members *members = &plan->step->members;

    for (const struct pl_plan_replica *at = group->replicas; at < group->replicas + group->count; at++) {
        if (at->listed->is_leaving || at->is_voter || at->is_learner ||
            members->learner_count == PL_LEARNERS_MAX)
            continue;
        members->learners[members->learner_count++] = at->listed->id;
        return pl_plan_decide(plan, PL_PLAN_MEMBERS, group->listed, "adding the replica on %s to the group",
                              at->name);
    }
    return false;
}

/* Give votes to learners that are ready, until `members` has `count` voters. False: too few are. */
static bool promote(const struct pl_plan_group *group, struct pl_members *members, uint32_t count)
{
    for (const struct pl_plan_replica *at = group->replicas; at < group->replicas + group->count; at++) {
        if (members->voter_count >= count || at->listed->is_leaving || !at->is_learner || !at->is_up ||
            !at->is_whole)
            continue;
        pl_members_drop(members, at->listed->id);
        members->voters[members->voter_count++] = at->listed->id;
    }
    return members->voter_count == count;
}

/* One voter becomes three in one step: with two, either of them could stop all writes. */
static bool add_voters(struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    bool is_pair = group->listed->id != PL_META_GROUP && pl_plan_voters_needed(plan) == 2;
    uint32_t wanted = is_pair ? 2 : plan->view->voters;
    struct pl_members members = plan->step->members;

    if (members.voter_count >= wanted || !promote(group, &members, wanted))
        return false;
    plan->step->members = members;
    return pl_plan_decide(plan, PL_PLAN_MEMBERS, group->listed, "giving votes to the new replicas");
}

static bool keep_one_voter(struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    const struct pl_plan_replica *leader = pl_plan_replica_on(group, group->board->leader);
    struct pl_members *members = &plan->step->members;

    if (plan->view->voters > 1 || group->voters <= 1 || leader == NULL || leader->listed->is_leaving)
        return false;
    *members = (struct pl_members){ .voters = { leader->listed->id }, .voter_count = 1 };
    for (const struct pl_plan_replica *at = group->replicas; at < group->replicas + group->count; at++)
        if (at != leader && !at->listed->is_leaving)
            members->learners[members->learner_count++] = at->listed->id;
    return pl_plan_decide(plan, PL_PLAN_MEMBERS, group->listed, "making %s the only voter", leader->name);
}

/* A missing one first, and the leader last. NULL: none is leaving. */
static const struct pl_plan_replica *find_leaving_voter(const struct pl_plan_group *group)
{
    const struct pl_plan_replica *found = NULL;

    for (const struct pl_plan_replica *at = group->replicas; at < group->replicas + group->count; at++)
        if (at->listed->is_leaving && at->is_voter && (found == NULL || found->is_leader || !at->is_up))
            found = at;
    return found;
}

/* Only the last three nodes become two voters. */
static bool move_vote(struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    const struct pl_plan_replica *leaving = find_leaving_voter(group);
    struct pl_members members = plan->step->members;

    if (leaving == NULL)
        return false;
    pl_members_drop(&members, leaving->listed->id);
    if (!promote(group, &members, group->voters) &&
        (group->voters < PL_PLAN_REPLICAS ||
         (group->voters == PL_PLAN_REPLICAS && pl_plan_find_spare(plan, group, 0) != NULL) ||
         pl_plan_find_missing_voter(group, leaving->listed->node) != NULL))
        return false;
    if (leaving->is_leader)
        return give_up_lead(plan, group, leaving);
    plan->step->members = members;
    return pl_plan_decide(plan, PL_PLAN_MEMBERS, group->listed, "taking the vote from %s", leaving->name);
}

/* False: they are being changed, or an earlier leader has added one by newer metadata than this. */
static bool list_members(const struct pl_plan_group *group, struct pl_members *out)
{
    const struct pl_members *reported = &group->board->report.members;

    *out = (struct pl_members){ 0 };
    if (reported->voter_count == 0 || reported->old_voter_count > 0)
        return false;
    for (const struct pl_plan_replica *at = group->replicas; at < group->replicas + group->count; at++) {
        if (at->is_voter)
            out->voters[out->voter_count++] = at->listed->id;
        else if (at->is_learner)
            out->learners[out->learner_count++] = at->listed->id;
    }
    return out->voter_count == reported->voter_count && out->learner_count == reported->learner_count;
}

/* After `ring on` there may be too many replicas, until the next version says which of them stay. */
bool pl_plan_change_members(struct pl_ring_plan *plan, const struct pl_plan_group *group)
{
    return list_members(group, &plan->step->members) && group->staying <= PL_PLAN_REPLICAS &&
           (drop_learner(plan, group) || add_learner(plan, group) || add_voters(plan, group) ||
            keep_one_voter(plan, group) || move_vote(plan, group));
}
