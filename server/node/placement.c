/* SPDX-License-Identifier: MIT */
#include "node/placement.h"

#include "base/timed_wait.h"
#include "node/internal.h"
#include "storage/ring/local.h"

#include <stdlib.h>

enum { RETRY_MS = 5000, FAILED_MS = 60000, STUCK_MS = 10000 };

struct pl_placement {
    struct pl_node *node;
    bool has_thread, is_stopped; /* the main thread's */
    pthread_t thread;
    atomic_bool is_working;
    atomic_uint_fast64_t begun_ns;  /* of that work */
    atomic_uint_fast64_t failed_ns; /* 0: the last attempt has not failed */

    pthread_mutex_t local_lock; /* held while DIR/ring is written */
    struct pl_ring_local local;
    struct pl_ring before; /* the version that the routing table has */

    struct pl_host *hosts; /* of all groups but 0, for whoever opens and closes them */
};

static uint64_t now_ns(const struct pl_placement *placement)
{
    return pl_clock_monotonic_ns(&placement->node->options.clock);
}

static bool has_failed_within(struct pl_placement *placement, uint32_t ms)
{
    uint64_t failed_ns = atomic_load(&placement->failed_ns);

    return failed_ns != 0 && !pl_timed_wait_passed(now_ns(placement), failed_ns, ms);
}

/* A slow backup can keep the old replica open for long, and no new one can be opened meanwhile. */
static bool is_stuck(struct pl_placement *placement)
{
    uint64_t begun_ns = atomic_load(&placement->is_working) ? atomic_load(&placement->begun_ns) : 0;

    return begun_ns != 0 && pl_timed_wait_passed(now_ns(placement), begun_ns, STUCK_MS);
}

bool pl_node_cannot_place(struct pl_node *node)
{
    return node->placement != NULL &&
           (has_failed_within(node->placement, FAILED_MS) || is_stuck(node->placement));
}

/* ---- changing replicas -------------------------------------------------------------------------------- */

struct holdings {
    struct pl_ring_holding each[2 * PL_RING_HELD_MAX];
    uint32_t count;
};

static void list_holdings(struct pl_placement *placement, struct holdings *out)
{
    pthread_mutex_lock(&placement->local_lock);
    out->count = pl_ring_local_holdings(&placement->local, placement->node->dir, out->each);
    pthread_mutex_unlock(&placement->local_lock);
}

/* Where the group's host is, or would be added. */
static struct pl_host **find_host(struct pl_placement *placement, uint16_t group)
{
    struct pl_host **at = group == PL_META_GROUP ? &placement->node->host : &placement->hosts;

    while (*at != NULL && (*at)->group != group)
        at = &(*at)->next;
    return at;
}

static void close_host(struct pl_placement *placement, uint16_t group)
{
    struct pl_host **at = find_host(placement, group), *host = *at;
    struct pl_role *role = host == NULL ? NULL : pl_node_role_in(placement->node, group);

    if (role != NULL)
        pl_role_retire(role);
    if (host != NULL)
        *at = host->next;
    pl_host_close(host);
    if (role != NULL)
        pl_role_clear(role);
}

static int replace_files(struct pl_placement *placement, const struct pl_ring_holding *holding,
                         struct pl_reason *why)
{
    struct pl_node *node = placement->node;
    /* A newcomer begins with an empty replica of group 0. */
    bool had_data = holding->group != PL_META_GROUP || node->host == NULL || pl_role_applied(&node->role) > 0;
    int rc;

    close_host(placement, holding->group);
    rc = pl_datadir_remove_shard(node->dir, holding->group, why);
    if (rc != 0)
        return rc;
    pthread_mutex_lock(&placement->local_lock);
    rc = pl_ring_local_hold(&placement->local, node->dir, holding->group, holding->wanted, why);
    pthread_mutex_unlock(&placement->local_lock);
    if (rc == 0 && holding->held != 0 && had_data)
        pl_log(node->options.logger, PL_LOG_INFO, "deleted a replica",
               "replica %u of g%u is not part of the ring", holding->held, holding->group);
    return rc;
}

static int open_host(struct pl_placement *placement, const struct pl_ring_holding *holding,
                     struct pl_reason *why)
{
    struct pl_node *node = placement->node;
    struct pl_host **at = find_host(placement, holding->group);
    int rc = node->options.read_only ? pl_datadir_name_shard(node->dir, holding->group)
                                     : pl_datadir_add_shard(node->dir, holding->group, why);

    if (rc == 0)
        rc = pl_host_new(node, holding->group, at, why);
    if (rc == 0)
        rc = pl_host_open(*at, holding->wanted, holding->founds, why);
    if (rc != 0)
        close_host(placement, holding->group);
    return rc;
}

static bool is_settled(struct pl_placement *placement, const struct pl_ring_holding *holding)
{
    return holding->held == holding->wanted && *find_host(placement, holding->group) != NULL;
}

static int change_replica(struct pl_placement *placement, const struct pl_ring_holding *holding)
{
    const struct pl_logger *logger = placement->node->options.logger;
    struct pl_reason why = { 0 };
    int rc = holding->held == holding->wanted ? 0 : replace_files(placement, holding, &why);

    if (rc == 0 && holding->wanted != 0)
        rc = open_host(placement, holding, &why);
    if (rc != 0)
        pl_log(logger, PL_LOG_ERROR, "cannot change the replica", "g%u: %s", holding->group,
               pl_reason_text(&why, rc));
    else if (holding->wanted != 0)
        pl_log(logger, PL_LOG_INFO, "opened a replica", "replica %u of g%u", holding->wanted, holding->group);
    return rc;
}

static void *change_replicas(void *arg)
{
    struct pl_placement *placement = arg;
    struct holdings all;
    bool has_failed = false;

    list_holdings(placement, &all);
    for (uint32_t i = 0; i < all.count; i++) {
        atomic_store(&placement->begun_ns, now_ns(placement));
        if (!is_settled(placement, &all.each[i]) && change_replica(placement, &all.each[i]) != 0)
            has_failed = true;
    }
    atomic_store(&placement->failed_ns, has_failed ? now_ns(placement) : 0);
    atomic_store(&placement->is_working, false);
    return NULL;
}

static bool are_all_settled(struct pl_placement *placement)
{
    struct holdings all;

    list_holdings(placement, &all);
    for (uint32_t i = 0; i < all.count; i++)
        if (!is_settled(placement, &all.each[i]))
            return false;
    return true;
}

static void join_thread(struct pl_placement *placement)
{
    if (placement->has_thread)
        pthread_join(placement->thread, NULL);
    placement->has_thread = false;
}

void pl_node_follow_ring(struct pl_node *node)
{
    struct pl_placement *placement = node->placement;

    if (placement->is_stopped || atomic_load(&placement->is_working) ||
        has_failed_within(placement, RETRY_MS))
        return;
    join_thread(placement);
    if (are_all_settled(placement))
        return;
    atomic_store(&placement->begun_ns, now_ns(placement));
    atomic_store(&placement->is_working, true);
    placement->has_thread =
        pl_driver_thread(&placement->thread, "pl-placement", change_replicas, placement) == 0;
    if (!placement->has_thread)
        atomic_store(&placement->is_working, false);
}

/* ---- opening and closing ------------------------------------------------------------------------------ */

/* With one group, reads name no epochs. So the watermark must keep them from a replica that lacks a partition. */
static void update_routing(struct pl_placement *placement)
{
    pl_role_acknowledge(&placement->node->role, placement->local.ring.gathered_entry);
    pl_routing_table_update(&placement->node->routing, &placement->before, &placement->local.ring);
    if (placement->local.ring.version != 0)
        placement->before = placement->local.ring;
    pl_watchers_notify(
        &placement->node->replicas.watchers); /* an idle loop must learn that the data spreads */
}

/* The host of group 0 is there already, with the node's own modules. */
static int open_held(struct pl_placement *placement, struct pl_reason *why)
{
    struct pl_node *node = placement->node;
    struct holdings all;
    int rc = 0;

    list_holdings(placement, &all);
    for (const struct pl_ring_holding *holding = all.each; holding < all.each + all.count && rc == 0;
         holding++)
        if (holding->held == holding->wanted)
            rc = holding->group == PL_META_GROUP ? pl_host_open(node->host, holding->held, false, why)
                                                 : open_host(placement, holding, why);
    if (rc == 0 && node->host->replica == NULL)
        close_host(placement, PL_META_GROUP);
    return rc;
}

int pl_placement_open(struct pl_node *node, struct pl_reason *why)
{
    struct pl_placement *placement = calloc(1, sizeof *placement);
    int rc;

    if (placement == NULL)
        return PL_ENOMEM;
    placement->node = node;
    pthread_mutex_init(&placement->local_lock, NULL);
    node->placement = placement;
    node->copied_tables = pl_tables_new();
    rc = node->copied_tables == NULL ? PL_ENOMEM : pl_ring_local_load(node->dir, &placement->local, why);
    if (rc != 0)
        return rc;
    update_routing(placement);
    return open_held(placement, why);
}

void pl_placement_stop(struct pl_placement *placement)
{
    if (placement == NULL)
        return;
    placement->is_stopped = true;
    join_thread(placement);
}

void pl_placement_free(struct pl_placement *placement)
{
    if (placement == NULL)
        return;
    while (placement->hosts != NULL)
        close_host(placement, placement->hosts->group);
    pthread_mutex_destroy(&placement->local_lock);
    free(placement);
}

/* ---- the metadata ------------------------------------------------------------------------------------- */

void pl_node_ring_metadata(struct pl_node *node, struct pl_ring *out)
{
    pthread_mutex_lock(&node->placement->local_lock);
    *out = node->placement->local.ring;
    pthread_mutex_unlock(&node->placement->local_lock);
}

int pl_node_adopt_ring(struct pl_node *node, const struct pl_ring *ring, struct pl_reason *why)
{
    struct pl_placement *placement = node->placement;
    struct pl_host *host = pl_host_hold(node);
    struct pl_members members = { 0 };
    int rc;

    if (host != NULL)
        members = pl_driver_stats(host->replica->driver).members;
    pl_host_release(host);
    pthread_mutex_lock(&placement->local_lock);
    rc = pl_ring_local_adopt(&placement->local, node->dir, ring, &members, why);
    update_routing(placement);
    pthread_mutex_unlock(&placement->local_lock);
    return rc;
}

int pl_node_prepare_ring(struct pl_node *node, struct pl_reason *why)
{
    bool is_new = (pl_datadir_features(node->dir) & PL_FEATURE_RING) == 0;
    int rc = pl_datadir_add_features(node->dir, PL_FEATURE_RING, why);

    if (rc == 0 && is_new)
        pl_log(node->options.logger, PL_LOG_INFO, "enabled a feature", "%s",
               "ring: releases without it can no longer open this data directory");
    return rc;
}
