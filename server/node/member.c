/* SPDX-License-Identifier: MIT */
#include "node/internal.h"

#include <stdlib.h>

void pl_node_receive(struct pl_node *node, struct pl_group_message *message)
{
    pl_driver_receive(node->driver, message);
}

struct pl_role *pl_node_role(struct pl_node *node)
{
    return pl_driver_role(node->driver);
}

void pl_node_learn_commit(struct pl_node *node, uint64_t term, uint64_t entry)
{
    pl_driver_learn_commit(node->driver, term, entry);
}

void pl_node_leave(struct pl_node *node)
{
    pl_driver_leave(node->driver);
}

void pl_node_send(void *state, struct pl_group_message *first)
{
    struct pl_node *node = state;

    node->cluster.send(node->cluster.state, first);
}

void pl_node_take_back(void *state, struct pl_group_message *message, int rc)
{
    struct pl_node *node = state;

    if (rc != 0)
        pl_log(node->options.logger, PL_LOG_WARN, "left out a message",
               "node %u of the cluster has sent what is none", message->consensus.from);
    node->cluster.take_back(node->cluster.state, message);
}

void pl_node_beat(void *state, uint64_t lead_term)
{
    struct pl_node *node = state;

    node->cluster.beat(node->cluster.state, lead_term);
}

void pl_node_ask_copy(void *state, uint16_t from, struct pl_bytes request)
{
    struct pl_node *node = state;

    if (node->cluster.ask_copy != NULL)
        node->cluster.ask_copy(node->cluster.state, from, request);
}

/* ---- who belongs to it ------------------------------------------------------------------------------ */

struct others {
    struct pl_driver_job job;
    struct pl_node *node;
    struct pl_node_other connected[PL_CONSENSUS_PEERS_MAX];
    uint32_t count, voters;
};

static bool is_among(const uint16_t *nodes, uint32_t count, uint16_t node)
{
    for (uint32_t i = 0; i < count; i++)
        if (nodes[i] == node)
            return true;
    return false;
}

static bool is_connected(const struct others *others, uint16_t node)
{
    for (uint32_t i = 0; i < others->count; i++)
        if (others->connected[i].node == node)
            return true;
    return false;
}

/* False: it is not among them. */
static bool exchange(uint16_t *nodes, uint32_t count, uint16_t old, uint16_t by)
{
    for (uint32_t i = 0; i < count; i++)
        if (nodes[i] == old) {
            nodes[i] = by;
            return true;
        }
    return false;
}

static void drop_learner(struct pl_members *members, uint16_t node)
{
    uint8_t kept = 0;

    for (uint8_t i = 0; i < members->learner_count; i++)
        if (members->learners[i] != node)
            members->learners[kept++] = members->learners[i];
    members->learner_count = kept;
}

/* A vote goes over only when the newcomer is whole: until then it follows beside the one that is gone. */
static bool take_place(const struct pl_shard *shard, const struct pl_node_other *other,
                       struct pl_members *members)
{
    bool follows = is_among(members->learners, members->learner_count, other->node);

    if (is_among(members->voters, members->voter_count, other->node))
        return false;
    if (!follows && exchange(members->learners, members->learner_count, other->in_place_of, other->node))
        return true;
    if (!is_among(members->voters, members->voter_count, other->in_place_of))
        return false;
    if (!follows && members->learner_count < PL_LEARNERS_MAX) {
        members->learners[members->learner_count++] = other->node;
        return true;
    }
    if (!follows || !pl_shard_is_whole(shard, other->node))
        return false;
    drop_learner(members, other->node);
    return exchange(members->voters, members->voter_count, other->in_place_of, other->node);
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

    for (uint32_t i = 0; i < others->count; i++) {
        uint16_t node = others->connected[i].node;

        if (others->connected[i].in_place_of != 0 || is_among(members->voters, members->voter_count, node) ||
            is_among(members->learners, members->learner_count, node) ||
            members->voter_count + members->learner_count >= PL_NODE_MEMBERS_MAX ||
            members->learner_count >= PL_LEARNERS_MAX)
            continue;
        members->learners[members->learner_count++] = node;
        changed = true;
    }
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
    uint16_t self = pl_node_facts(others->node)->node;
    struct pl_members to = *members;

    if (others->voters != 1 || members->voter_count <= 1 ||
        !is_among(members->voters, members->voter_count, self))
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
    const struct pl_node *node = others->node;
    uint64_t open_ms = (pl_clock_monotonic_ns(&node->options.clock) - node->opened_ns) / 1000000;
    uint16_t self = pl_node_facts(node)->node;
    uint32_t present = 0;

    for (uint32_t i = 0; i < members->voter_count; i++)
        present += members->voters[i] == self || is_connected(others, members->voters[i]);
    return 2 * present <= members->voter_count && !is_connected(others, leader) && open_ms >= CONNECTING_MS;
}

static void heed_others(struct pl_shard *shard, struct pl_driver_job *job)
{
    struct others *others = pl_container_of(job, struct others, job);
    struct pl_members members = pl_shard_members(shard);

    pthread_mutex_lock(&others->node->lock);
    others->node->members = members;
    pthread_mutex_unlock(&others->node->lock);
    pl_role_set_isolated(pl_node_role(others->node),
                         is_isolated(others, &members, pl_shard_role(shard).leader));
    if (pl_shard_stats(shard).leads && members.old_voter_count == 0 &&
        (replace(shard, others, &members) || take_in(others, &members) ||
         give_votes(shard, others, &members) || take_votes(others, &members)))
        (void)pl_shard_change_members(shard, &members); /* not now: the next call tries again */
    free(others);
}

void pl_node_heed_others(struct pl_node *node, const struct pl_node_other *connected, uint32_t count,
                         uint32_t voters)
{
    struct others *others = calloc(1, sizeof *others);

    if (others == NULL)
        return;
    others->node = node;
    others->voters = voters;
    others->count = count < PL_CONSENSUS_PEERS_MAX ? count : PL_CONSENSUS_PEERS_MAX;
    for (uint32_t i = 0; i < others->count; i++)
        others->connected[i] = connected[i];
    others->job.body = heed_others;
    pl_driver_run(node->driver, &others->job);
}

struct pl_node_standing pl_node_standing(struct pl_node *node)
{
    struct pl_shard_stats stats = pl_driver_stats(node->driver);
    struct pl_node_standing standing = { .leader = stats.leader,
                                         .forgetful = stats.forgetful,
                                         .leads = stats.leads,
                                         .whole = stats.whole,
                                         .copying = pl_copies_progress(node->copies, stats.copied_percent),
                                         .applied_entry = stats.applied_entry,
                                         .behind_ms = pl_driver_behind_ms(node->driver) };
    struct pl_store_room room;

    if (pl_store_room(node->store, &room) == 0)
        standing.disk_free_bytes = room.disk_free_bytes;
    pthread_mutex_lock(&node->lock);
    standing.members = node->members;
    pthread_mutex_unlock(&node->lock);
    return standing;
}

/* Without memory the last that was told stays. */
static void replace_text(struct pl_node *node, struct pl_buf *text, struct pl_bytes by)
{
    struct pl_buf fresh = { 0 }, old = { 0 };

    pl_buf_append_bytes(&fresh, by);
    if (pl_buf_status(&fresh) == 0) {
        pthread_mutex_lock(&node->lock);
        old = *text;
        *text = fresh;
        pthread_mutex_unlock(&node->lock);
        fresh = (struct pl_buf){ 0 };
    }
    pl_buf_deinit(&fresh);
    pl_buf_deinit(&old);
}

void pl_node_show_nodes(struct pl_node *node, struct pl_bytes nodes, struct pl_bytes ring,
                        struct pl_bytes missing)
{
    replace_text(node, &node->nodes, nodes);
    replace_text(node, &node->ring, ring);
    replace_text(node, &node->missing, missing);
}

void pl_node_nodes(struct pl_node *node, struct pl_buf *out)
{
    pthread_mutex_lock(&node->lock);
    if (node->nodes.len > 0)
        pl_buf_append_bytes(out, pl_buf_view(&node->nodes));
    else
        pl_buf_append_format(out, "[{\"node\":\"n1\",\"state\":\"alone\",\"partitions\":%u,\"leads\":%u}]",
                             node->partition_count, node->partition_count);
    pthread_mutex_unlock(&node->lock);
}

void pl_node_ring(struct pl_node *node, struct pl_buf *out)
{
    pthread_mutex_lock(&node->lock);
    if (node->ring.len > 0)
        pl_buf_append_bytes(out, pl_buf_view(&node->ring));
    else
        pl_buf_append_format(out, "{\"partitions\":%u,\"nodes\":[\"n1\"],\"replicas\":1}",
                             node->partition_count);
    pthread_mutex_unlock(&node->lock);
}

/* ---- what is kept ----------------------------------------------------------------------------------- */

const struct pl_datadir_facts *pl_node_facts(const struct pl_node *node)
{
    return pl_datadir_facts(node->dir);
}

int pl_node_keep_neighbours(struct pl_node *node, struct pl_bytes text, struct pl_reason *why)
{
    return pl_datadir_keep_neighbours(node->dir, text, why);
}

int pl_node_neighbours(struct pl_node *node, struct pl_buf *out, struct pl_reason *why)
{
    return pl_datadir_neighbours(node->dir, out, why);
}

/* ---- where to go instead ---------------------------------------------------------------------------- */

static void tell_who_is_missing(struct pl_node *node, struct pl_reason *why)
{
    pthread_mutex_lock(&node->lock);
    if (node->missing.len > 0)
        pl_reason_set(why, PL_ENOTLEADER, "- nobody leads: %.*s", (int)node->missing.len, node->missing.data);
    else
        pl_reason_set(why, PL_ENOTLEADER, "- nobody leads: try again in a moment");
    pthread_mutex_unlock(&node->lock);
}

/* Clients read the address from the first word; `-` says that there is none. */
void pl_node_tell_leader(struct pl_node *node, struct pl_reason *why)
{
    uint16_t leader = pl_driver_stats(node->driver).leader;
    struct pl_buf address = { 0 };

    if (leader != 0 && leader != pl_datadir_facts(node->dir)->node)
        node->cluster.address(node->cluster.state, leader, &address);
    if (pl_buf_status(&address) == 0 && address.len > 0)
        pl_reason_set(why, PL_ENOTLEADER, "%.*s leads: send it there", (int)address.len, address.data);
    else
        tell_who_is_missing(node, why);
    pl_buf_deinit(&address);
}
