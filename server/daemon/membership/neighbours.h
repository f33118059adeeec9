/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_NEIGHBOURS_H
#define PL_DAEMON_MEMBERSHIP_NEIGHBOURS_H

#include "base/feature_set.h"
#include "daemon/membership/clocks.h"
#include "daemon/membership/cluster.h"
#include "daemon/membership/digest_service.h"
#include "daemon/membership/disk_watch.h"
#include "daemon/membership/gossip.h"
#include "daemon/membership/module_watch.h"
#include "daemon/membership/readiness.h"
#include "daemon/membership/roll_call.h"
#include "daemon/membership/status_pace.h"

/**
 * Keeps the roster current, and acts on it:
 *
 *                                         ┌▸ gate.h      who may connect; who is taken in, DIR/neighbours
 *     HELLO, STATUS of others ─┐          ├▸ clocks.h    the engine's time
 *                              ├▸ roster ─┼▸ report.h    NODES, RING, the log
 *     the engine's standing, ──┘          ├▸ command.h   NODE LEAD, REMOVE, CHECK, RING ON
 *     the ring metadata (gossip.h)        └▸ ring_view.h the planner, routes
 *
 * Called on the main thread, unless a function says otherwise.
 */
struct pl_neighbours {
    const struct pl_cluster_options *options;
    struct pl_node *node;
    _Atomic(struct pl_peers *) peers;
    struct pl_clocks clocks;
    atomic_bool any_node_may_stop; /* as of the last tick */
    atomic_uint slack_ms;          /* pl_peers_slack_ms(), likewise */

    pthread_mutex_t lock; /* of the roster. Neither the engine nor the links are called under it */
    struct pl_roster roster;
    struct pl_readiness readiness; /* as of the last tick, under the lock */

    struct pl_roll_call_admission admission;
    atomic_bool is_admitted;    /* that has ended. Any thread */
    struct pl_vote_guard guard; /* under the lock */
    atomic_bool is_guarded;     /* false: that allows all. Any thread */

    struct pl_status_pace pace;
    struct pl_digest_service digests;
    struct pl_disk_watch disk_watch;
    struct pl_gossip gossip;
    struct pl_module_watch module_watch;
    bool was_confirmed; /* pl_rejoin_is_confirmed() has held since the start */
    bool told_ring_off; /* in the log */

    struct pl_buf kept; /* the roster as it was written last */
    uint64_t kept_ms;
    bool must_keep;            /* nodes have come or gone since */
    uint64_t removal_ms;       /* since when a node that was removed is still connected; 0: none is */
    uint64_t name_deadline_ms; /* see gate.h */
    char said[512];            /* in the log */
    uint64_t said_ms;
    enum pl_clock_verdict said_verdict;
};

/** `neighbours` is zeroed, and outlives the engine, to which `member` lends its clock and roster. */
void pl_neighbours_init(struct pl_neighbours *neighbours, const struct pl_cluster_options *options,
                        struct pl_node_cluster *member);
void pl_neighbours_deinit(struct pl_neighbours *neighbours);

/**
 * Read what was kept, and complete this node's HELLO with its run and the address of --advertise. PL_ECONFIG, with a sentence:
 * it is excluded.
 */
int pl_neighbours_open(struct pl_neighbours *neighbours, struct pl_node *node, struct pl_hello *self,
                       struct pl_reason *why);
/** From now on there are links. */
void pl_neighbours_dial(struct pl_neighbours *neighbours, struct pl_peers *peers);
/** End comparisons and keep the newest marks, before the engine is closed. */
void pl_neighbours_close(struct pl_neighbours *neighbours);

/** On the peers thread: the payload of a PL_FRAME_STATUS. True: it has news that should not wait for the next regular tick. */
bool pl_neighbours_hear(struct pl_neighbours *neighbours, uint16_t from, struct pl_bytes payload);

/** The same for the payload of a PL_FRAME_ROLL_CALL. */
bool pl_neighbours_hear_roll_call(struct pl_neighbours *neighbours, uint16_t from, struct pl_bytes payload);

/** On the shard's thread: see struct pl_feature_check. The error is PL_EINVALID. */
int pl_neighbours_check_features(struct pl_neighbours *neighbours, struct pl_peers *peers,
                                 const struct pl_members *members, pl_feature_set features,
                                 struct pl_reason *why);

/** Any thread: true if a node has reported that it has sorted runs. */
bool pl_neighbours_have_runs(struct pl_neighbours *neighbours);

/** A few times a second. PL_ECONFIG, with a sentence: this node is excluded, its name is in use, or --join leads to another cluster. */
int pl_neighbours_tick(struct pl_neighbours *neighbours, struct pl_reason *why);

/** A copy of the roster, with the engine's standing as it is now. Any thread. */
void pl_neighbours_look(struct pl_neighbours *neighbours, struct pl_roster *out);

/** The rest of a start line. */
void pl_neighbours_print(struct pl_neighbours *neighbours, FILE *out);

#endif
