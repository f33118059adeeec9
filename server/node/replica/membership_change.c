/* SPDX-License-Identifier: MIT */
#include "node/replica/membership_change.h"

#include "engine/shard/ring/ring.h"

#include <stdlib.h>

/* ---- growing ---------------------------------------------------------------------------------------- */

struct others {
    struct pl_driver_job job;
    struct pl_replica *replica;
    struct pl_connected_node connected[PL_CONSENSUS_PEERS_MAX];
    uint32_t count, voters;
};

static bool is_connected(const struct others *others, uint16_t node)
{
    for (uint32_t i = 0; i < others->count; i++)
        if (others->connected[i].node == node)
            return true;
    return false;
}

/* False: it is a member, has been one, or finds no place. */
static bool add_learner(struct pl_members *members, uint16_t node)
{
    if (pl_members_has(members, node) || pl_members_has_removed(members, node) ||
        members->learner_count == PL_LEARNERS_MAX)
        return false;
    members->learners[members->learner_count++] = node;
    return true;
}

/* A vote goes over only when the newcomer is whole: until then it follows beside the one that is gone. */
static bool take_place(const struct pl_shard *shard, const struct pl_connected_node *other,
                       struct pl_members *members)
{
    if (pl_members_has_removed(members, other->node) || !pl_members_has(members, other->in_place_of))
        return false;
    if (!pl_members_has_voter(members, other->in_place_of)) {
        pl_members_remove(members, other->in_place_of);
        add_learner(members, other->node);
        return true;
    }
    if (pl_members_has_voter(members, other->node))
        return false;
    if (!pl_members_has(members, other->node) || !pl_shard_is_whole(shard, other->node))
        return add_learner(members, other->node);
    pl_members_remove(members, other->in_place_of);
    pl_members_drop(members, other->node);
    members->voters[members->voter_count++] = other->node;
    return true;
}

static bool replace(const struct pl_shard *shard, const struct others *others, struct pl_members *members)
{
    for (uint32_t i = 0; i < others->count; i++)
        if (others->connected[i].in_place_of != 0 && take_place(shard, &others->connected[i], members))
            return true;
    return false;
}

/* Who is new follows, as long as there is a place. */
static bool take_in(const struct others *others, struct pl_members *members)
{
    bool changed = false;

    for (uint32_t i = 0; i < others->count; i++)
        if (others->connected[i].in_place_of == 0 &&
            members->voter_count + members->learner_count < PL_MEMBERS_MAX)
            changed = add_learner(members, others->connected[i].node) || changed;
    return changed;
}

/* All that are wanted get their votes at once: with two voters, either of them would stop all writes. */
static bool give_votes(const struct pl_shard *shard, const struct others *others, struct pl_members *members)
{
    struct pl_members to = *members;

    to.learner_count = 0;
    for (uint32_t i = 0; i < members->learner_count; i++) {
        uint16_t node = members->learners[i];

        if (to.voter_count < others->voters && is_connected(others, node) && pl_shard_is_whole(shard, node))
            to.voters[to.voter_count++] = node;
        else
            to.learners[to.learner_count++] = node;
    }
    if (to.voter_count == members->voter_count || to.voter_count != others->voters)
        return false;
    *members = to;
    return true;
}

/* Only a single vote is asked for: the leader's. */
static bool take_votes(const struct others *others, struct pl_members *members)
{
    uint16_t self = others->replica->member_id;
    struct pl_members to = *members;

    if (others->voters != 1 || members->voter_count <= 1 || !pl_members_has_voter(members, self))
        return false;
    to.voter_count = 0;
    for (uint32_t i = 0; i < members->voter_count; i++)
        if (members->voters[i] == self)
            to.voters[to.voter_count++] = self;
        else if (to.learner_count < PL_LEARNERS_MAX)
            to.learners[to.learner_count++] = members->voters[i];
    *members = to;
    return true;
}

enum { CONNECTING_MS = 3000 }; /* a node that has just started may not have its links yet */

static bool is_isolated(const struct others *others, const struct pl_members *members, uint16_t leader)
{
    const struct pl_replica *replica = others->replica;
    uint64_t open_ms = (pl_clock_monotonic_ns(&replica->clock) - replica->opened_ns) / 1000000;
    uint16_t self = replica->member_id;
    uint32_t present = 0;

    for (uint32_t i = 0; i < members->voter_count; i++)
        present += members->voters[i] == self || is_connected(others, members->voters[i]);
    return 2 * present <= members->voter_count && !is_connected(others, leader) && open_ms >= CONNECTING_MS;
}

static void heed_others(struct pl_shard *shard, struct pl_driver_job *job)
{
    struct others *others = pl_container_of(job, struct others, job);
    struct pl_members members = pl_shard_members(shard);

    for (uint32_t i = 0; i < members.voter_count; i++)
        if (!is_connected(others, members.voters[i]))
            pl_shard_forget_follower(shard, members.voters[i]);
    pl_role_set_isolated(others->replica->role, is_isolated(others, &members, pl_shard_role(shard).leader));
    if (pl_shard_stats(shard).leads && members.old_voter_count == 0 && !pl_shard_may_have_ring(shard) &&
        (replace(shard, others, &members) || take_in(others, &members) ||
         give_votes(shard, others, &members) || take_votes(others, &members)))
        (void)pl_shard_change_members(shard, &members); /* not now: the next call tries again */
    free(others);
}

void pl_membership_update(struct pl_replica *replica, const struct pl_connected_node *connected,
                          uint32_t count, uint32_t voters)
{
    struct others *others = calloc(1, sizeof *others);

    if (others == NULL)
        return;
    others->replica = replica;
    others->voters = voters;
    others->count = count < PL_CONSENSUS_PEERS_MAX ? count : PL_CONSENSUS_PEERS_MAX;
    for (uint32_t i = 0; i < others->count; i++)
        others->connected[i] = connected[i];
    others->job.body = heed_others;
    pl_driver_run(replica->driver, &others->job);
}

/* ---- changes on request ------------------------------------------------------------------------------ */

struct change {
    const struct pl_members *from, *to;
};

static int begin_change(struct pl_shard *shard, void *state)
{
    const struct change *change = state;
    struct pl_members members = pl_shard_members(shard);

    if (change->to != NULL && (!pl_members_equal(&members, change->from) || pl_shard_may_have_ring(shard)))
        return PL_EINUSE;
    return pl_shard_change_members(shard, change->to != NULL ? change->to : &members) ? 0 : PL_EINUSE;
}

bool pl_membership_change(struct pl_replica *replica, const struct pl_members *from,
                          const struct pl_members *to)
{
    return pl_driver_call(replica->driver, begin_change, &(struct change){ from, to }) == 0;
}
