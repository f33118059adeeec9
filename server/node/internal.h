/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_INTERNAL_H
#define PL_NODE_INTERNAL_H

#include "node/node.h"

#include "base/trusted_clock.h"
#include "model/instance.h"
#include "node/clock_file.h"
#include "node/fence_file.h"
#include "node/host.h"
#include "node/last_run.h"
#include "node/placement.h"
#include "node/replica/replica_set.h"
#include "node/replica/search_pool.h"
#include "node/worker/relay.h"

struct pl_group_role {
    struct pl_group_role *next;
    uint16_t group;
    struct pl_role role;
};

/**
 * What the files of the node share. No other file includes this.
 *
 *     node.c              opening and closing
 *     node_clock.c        the trusted clock, and pending gaps
 *     advance.c           moves the clock of a database for tests
 *     node_instance.c     what tells the database from a copy of it
 *     host.c              a replica with its workers
 *     placement.c         opens and retires replicas as the ring metadata says
 *     ring_api.c          what the ring asks of the shards, and what they report
 *     reload.c            RELOAD
 *     check.c             CHECK
 *     backup.c            BACKUP
 *     metrics.c           reads the metrics
 *     space_meter.c       measures what takes the disk space
 *     stats.c             STATS
 *     exposition.c        the metrics for Prometheus
 *     command.c           NODE, RING
 *     embedded.c          what only an embedding program asks
 *     missing_modules.c   tables whose modules are not loaded
 *     cluster_api.c       what cluster/ asks of the engine
 */
struct pl_node {
    struct pl_node_options options;
    struct pl_node_cluster cluster; /* when it is a member's */
    struct pl_trusted_clock trust;  /* `options.clock` is its view */
    _Atomic int64_t advanced_ms;    /* a movable clock adds this to that view */
    struct pl_pending_gaps pending_gaps;
    struct pl_clock_file clock_file; /* as it is in the data directory */
    struct pl_last_run last_run;
    bool has_opened;           /* pl_node_open() has succeeded */
    bool has_warned_of_expiry; /* during the present step forward */
    struct pl_fence fence;
    struct pl_fence_file fence_file;
    struct pl_disk disk;
    struct pl_datadir *dir;
    struct pl_instance instance; /* under `lock`; with its age at `instance_ms`, which is monotonic */
    uint64_t instance_ms;
    uint64_t device, inode;      /* of the data directory */
    _Atomic int64_t reloaded_ms; /* see struct pl_node_standing */
    _Atomic uint64_t files_hash; /* of `--scripts` at the start or the last reload; 0: it was not read */
    struct pl_script_log *script_log;
    struct pl_script_settings *script_settings; /* of all the node's scripts, on any thread; NULL: none */
    uint32_t partition_count;
    struct pl_attachment_source attachments; /* what they work on */
    uint64_t opened_ns;
    pl_node_regions_fn add_regions; /* NULL: none */
    void *regions_state;

    struct pl_replica_set replicas;
    atomic_uint shard_count; /* of those that are open, and share the memory budget */
    /* Of group 0, for who opens and closes it; NULL: none. In a cluster, others use pl_host_hold(). */
    struct pl_host *host;

    /* In a cluster. */
    struct pl_placement *placement;
    struct pl_role role;                   /* in group 0 */
    _Atomic(struct pl_group_role *) roles; /* in the others. The list only grows, under `lock` */
    struct pl_routing_table routing;
    struct pl_relay relay;
    struct pl_limiters limiters;
    atomic_uint_fast64_t order_waits; /* see pl_node_count_order_wait() */
    atomic_uint_fast64_t misrouted_calls;

    pthread_mutex_t lock;                 /* of the next four */
    struct pl_buf applied_ring;           /* see pl_node_take_applied_ring() */
    struct pl_planner_step step;          /* the last one of the meta group's planner here */
    struct pl_buf missing;                /* see pl_node_show_missing() */
    struct pl_tables *copied_tables;      /* see pl_node_copy_tables() */
    atomic_uint_fast64_t catalog_version; /* of those */
    struct pl_watchers watchers;
    atomic_uint pending_readers; /* of streams: they wait for this node to catch up, and have no timer */
    struct pl_hot_keys_set hot_keys;
    struct pl_search_pool search_pool;
    struct pl_text_keeper text_keeper;
    _Atomic(struct pl_space_meter *) space_meter; /* NULL: it was not started */
    struct pl_procedure_counts procedure_counts;
    struct pl_errands *errands;
    pthread_mutex_t reloading; /* held for a whole reload: modules are switched in the order of reading */
    atomic_uint backups;       /* under way */
    atomic_uint archive_calls; /* the same (node/archive/call.h) */
};

#endif
