/* SPDX-License-Identifier: MIT */
#include "node/internal.h"

#include "base/oldest_peer.h"

#include <stdlib.h>

/* Without a replica there is nothing to hand over, and what other nodes send is lost. */

void pl_node_receive(struct pl_node *node, struct pl_group_message *message)
{
    struct pl_replica *replica = pl_replica_set_get_member(&node->replicas, message->consensus.to);

    if (replica != NULL)
        pl_replica_receive(replica, message);
    else
        node->cluster.transport.take_back(node->cluster.transport.state, message);
    pl_replica_set_put(&node->replicas, replica);
}

struct pl_role *pl_node_role(struct pl_node *node)
{
    return &node->role;
}

void pl_node_learn_commit(struct pl_node *node, uint16_t group, uint64_t term, uint64_t entry)
{
    struct pl_host *host = pl_host_hold_group(node, group);

    if (host != NULL)
        pl_driver_learn_commit(host->replica->driver, term, entry);
    pl_host_release(host);
}

bool pl_node_has_newest_state(struct pl_node *node)
{
    struct pl_host *host = pl_host_hold(node);
    bool is_newest = host != NULL && pl_lead_is_sole(host->replica->lead);

    pl_host_release(host);
    return is_newest;
}

void pl_node_leave(struct pl_node *node)
{
    struct pl_host *hosts[PL_RING_HELD_MAX];

    for (uint32_t left = pl_host_hold_all(node, hosts); left-- > 0; pl_host_release(hosts[left]))
        pl_driver_leave(hosts[left]->replica->driver);
}

struct offer {
    struct pl_driver_job job;
    uint16_t to;
};

static void give_lead(struct pl_shard *shard, struct pl_driver_job *job)
{
    struct offer *offer = pl_container_of(job, struct offer, job);

    (void)pl_shard_give_lead(shard, offer->to);
    free(offer);
}

/* Without memory it is an offer that was not taken. */
void pl_node_give_lead(struct pl_node *node, uint16_t to)
{
    struct pl_host *host = pl_host_hold(node);
    struct offer *offer = host == NULL ? NULL : malloc(sizeof *offer);

    if (offer != NULL) {
        struct pl_members members = pl_driver_stats(host->replica->driver).members;

        *offer = (struct offer){ .job.body = give_lead,
                                 .to = pl_routing_table_member_on(&node->routing, &members, to) };
        pl_driver_run(host->replica->driver, &offer->job);
    }
    pl_host_release(host);
}

void pl_node_answer_copy(struct pl_node *node, uint16_t from, uint16_t group, struct pl_bytes request)
{
    struct pl_host *host = pl_host_hold_group(node, group);

    if (host != NULL)
        pl_state_sender_take_request(host->replica->sender, from, request);
    pl_host_release(host);
}

void pl_node_take_copy(struct pl_node *node, uint16_t from, uint16_t group, struct pl_bytes answer)
{
    struct pl_host *host = pl_host_hold_group(node, group);

    if (host != NULL)
        pl_state_sender_take_answer(host->replica->sender, from, answer);
    pl_host_release(host);
}

void pl_node_heed_others(struct pl_node *node, const struct pl_connected_node *connected, uint32_t count,
                         uint32_t voters)
{
    struct pl_host *host = pl_host_hold(node);

    if (host != NULL)
        pl_membership_update(host->replica, connected, count, voters);
    pl_host_release(host);
}

static bool change_members(struct pl_node *node, const struct pl_members *from, const struct pl_members *to)
{
    struct pl_host *host = pl_host_hold(node);
    bool begun = host != NULL && pl_membership_change(host->replica, from, to);

    pl_host_release(host);
    return begun;
}

bool pl_node_remove_member(struct pl_node *node, const struct pl_members *from, uint16_t member)
{
    struct pl_members to = *from;

    pl_members_remove(&to, member);
    return change_members(node, from, &to);
}

bool pl_node_probe_members(struct pl_node *node)
{
    return change_members(node, NULL, NULL);
}

/* ---- what is told ----------------------------------------------------------------------------------- */

static struct pl_node_standing standing_of(struct pl_replica *replica)
{
    struct pl_shard_stats stats = pl_driver_stats(replica->driver);
    struct pl_node_standing standing = {
        .replica = replica->member_id,
        .members = pl_routing_table_nodes_of(replica->routing, &stats.members),
        .leader = pl_routing_table_node_of(replica->routing, stats.leader),
        .forgetful = pl_routing_table_node_of(replica->routing, stats.forgetful),
        .leads = stats.leads,
        .whole = stats.whole,
        .full = stats.full,
        .damaged = stats.health != PL_SHARD_HEALTHY,
        .features = stats.features,
        .modules_hash = stats.modules_hash,
        .lacks_modules = stats.lacks_modules,
        .copying = pl_state_sender_progress(replica->sender, stats.copied_percent),
        .applied_entry = stats.applied_entry,
        .last_entry = stats.last_entry,
        .safe_entry = stats.safe_entry,
        .behind_ms = pl_driver_behind_ms(replica->driver)
    };
    struct pl_store_room room;

    if (pl_store_room(replica->store, &room) == 0) {
        standing.disk_free_bytes = room.disk_free_bytes;
        standing.store_bytes = room.disk_bytes;
    }
    return standing;
}

static bool has_whole_replica(struct pl_node *node)
{
    struct pl_host *hosts[PL_RING_HELD_MAX];
    uint32_t count = pl_host_hold_all(node, hosts);
    bool has_one = false;

    for (uint32_t i = 0; i < count; i++) {
        has_one = has_one || pl_driver_stats(hosts[i]->replica->driver).whole;
        pl_host_release(hosts[i]);
    }
    return has_one;
}

struct pl_node_standing pl_node_standing(struct pl_node *node)
{
    struct pl_host *host = pl_host_hold(node);
    struct pl_node_standing standing = { 0 };

    if (host != NULL) {
        standing = standing_of(host->replica);
    } else {
        standing.damaged = pl_node_cannot_place(node);
        (void)pl_disk_free_bytes(&node->disk, pl_datadir_path(node->dir), &standing.disk_free_bytes, NULL);
    }
    pl_host_release(host);
    standing.reloaded_ms = atomic_load(&node->reloaded_ms);
    standing.damaged = standing.damaged || pl_node_is_corrupt(node);
    standing.features |= pl_datadir_features(node->dir);
    standing.features &= ~(pl_feature_set)PL_FEATURE_COMPRESSION; /* no other node needs it */
    /* Without a whole replica, a node does not learn which features are enabled. */
    standing.has_outdated_data = (standing.features & PL_OLDEST_PEER_FEATURE) == 0 && has_whole_replica(node);
    standing.disk_bytes = pl_disk_size_bytes(pl_datadir_path(node->dir));
    if (pl_role_is_ring(&node->role))
        standing.leader = pl_role_leader(&node->role).node;
    return standing;
}

uint32_t pl_node_testimonies(struct pl_node *node, struct pl_testimony out[PL_RING_HELD_MAX])
{
    struct pl_host *hosts[PL_RING_HELD_MAX];
    uint32_t count = pl_host_hold_all(node, hosts);

    for (uint32_t i = 0; i < count; i++) {
        struct pl_shard_stats stats = pl_driver_stats(hosts[i]->replica->driver);

        out[i] = (struct pl_testimony){
            .group = hosts[i]->group, .forgetful = stats.forgetful, .forked = stats.forked, .log = stats.log
        };
        memcpy(out[i].receipts, stats.receipts, sizeof stats.receipts);
        pl_host_release(hosts[i]);
    }
    return count;
}

void pl_node_show_missing(struct pl_node *node, struct pl_buf *missing)
{
    struct pl_buf fresh = *missing;

    pthread_mutex_lock(&node->lock);
    *missing = node->missing;
    node->missing = fresh;
    pthread_mutex_unlock(&node->lock);
}

void pl_node_nodes(struct pl_node *node, struct pl_buf *out)
{
    if (node->cluster.roster.nodes != NULL)
        node->cluster.roster.nodes(node->cluster.roster.state, out);
    else
        pl_buf_append_format(out, "[{\"node\":\"n1\",\"state\":\"alone\",\"partitions\":%u,\"leads\":%u}]",
                             node->partition_count, node->partition_count);
}

void pl_node_ring(struct pl_node *node, struct pl_buf *out)
{
    if (node->cluster.roster.ring != NULL)
        node->cluster.roster.ring(node->cluster.roster.state, out);
    else
        pl_buf_append_format(out, "{\"partitions\":%u,\"nodes\":[\"n1\"],\"replicas\":1}",
                             node->partition_count);
}

/* ---- what is kept ----------------------------------------------------------------------------------- */

void pl_node_database_id(const struct pl_node *node, char out[PL_NODE_DATABASE_ID_LEN + 1])
{
    const struct pl_datadir_facts *facts = pl_node_facts(node);
    const uint8_t *id = facts->node != 0 ? facts->cluster : facts->id;

    for (size_t i = 0; i < PL_NODE_DATABASE_ID_LEN; i++)
        out[i] = "0123456789abcdef"[id[i / 2] >> (i % 2 == 0 ? 4 : 0) & 15];
    out[PL_NODE_DATABASE_ID_LEN] = '\0';
}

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

void pl_node_tell_missing(struct pl_node *node, struct pl_buf *out)
{
    pthread_mutex_lock(&node->lock);
    pl_buf_append_bytes(out, pl_buf_view(&node->missing));
    pthread_mutex_unlock(&node->lock);
}

static void tell_who_is_missing(struct pl_node *node, struct pl_reason *why)
{
    pthread_mutex_lock(&node->lock);
    if (node->missing.len > 0)
        pl_reason_set(why, PL_ENOTLEADER, "- nobody leads: %.*s", (int)node->missing.len, node->missing.data);
    else
        pl_reason_set(why, PL_ENOTLEADER, "- nobody leads: try again in a moment");
    pthread_mutex_unlock(&node->lock);
}

uint16_t pl_node_find_reload_target(struct pl_node *node)
{
    const struct pl_node_roster *roster = &node->cluster.roster;

    return roster->find_reload_target == NULL ? 0 : roster->find_reload_target(roster->state);
}

/* Clients read the address from the first word; `-` says that there is none. */
void pl_node_tell_leader(struct pl_node *node, struct pl_reason *why)
{
    uint16_t leader = pl_role_leader(&node->role).node;
    struct pl_buf address = { 0 };

    if (leader != 0 && leader != pl_datadir_facts(node->dir)->node)
        node->cluster.address(node->cluster.transport.state, leader, &address);
    if (pl_buf_status(&address) == 0 && address.len > 0)
        pl_reason_set(why, PL_ENOTLEADER, "%.*s leads: send it there", (int)address.len, address.data);
    else
        tell_who_is_missing(node, why);
    pl_buf_deinit(&address);
}
