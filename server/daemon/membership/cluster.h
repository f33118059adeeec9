/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_CLUSTER_H
#define PL_DAEMON_MEMBERSHIP_CLUSTER_H

#include "base/settings.h"
#include "node/node.h"
#include "protocol/net/address.h"
#include "protocol/peer/peer_link.h"

#include <stdio.h>

struct pl_cluster_settings {
    PL_CLUSTER_SETTINGS(PL_SETTING_FIELD)
};

/**
 * This server as a node of a cluster. It joins the engine, which has no sockets, with the links to other nodes:
 *
 *     pl_cluster_open      who this node is. One that joins asks another node for its cluster first
 *     pl_node_open         with pl_cluster_node()
 *     pl_cluster_connect   once clients are listened for, whose address the others are told
 *     pl_cluster_tick      a few times a second
 *     pl_cluster_leave     before anything is closed: another node leads
 *     pl_cluster_close_inbox, pl_node_close(), pl_cluster_close
 *
 * All is called on the main thread. Messages that come or go while there are no links are lost, which consensus allows.
 */
struct pl_cluster;

/** What the settings point to, and `logger`, outlive the cluster. */
struct pl_cluster_options {
    struct pl_cluster_settings settings;
    struct pl_engine_settings engine;
    /** Who this node was before its damaged files were set aside, or NULL. It rejoins under a new number, and replaces itself. */
    const struct pl_datadir_facts *former;
    bool has_access_keys; /* clients must prove who they are */
    bool is_open;         /* it may lack keys although other nodes have some */
    bool watches_scripts;
    const struct pl_logger *logger;
    FILE *out; /* for start lines */
    /** Takes a link for forwarded requests (daemon/peers/peers.h). Called on the peers thread, until pl_cluster_close_inbox(). May be NULL. */
    void (*linked)(void *state, uint16_t node, uint32_t origin, struct pl_peer_socket socket);
    /** Called often once pl_cluster_connect() has waited some seconds for three voters. May be NULL. */
    void (*waiting)(void *state);
    /** pl_cluster_tick() should be called soon. Any thread, until pl_cluster_stop_waking(). May be NULL. */
    void (*wake)(void *state);
    void *state;
};

/** How many groups this node should lead in a ring. Negative: --groups is not valid. */
int pl_cluster_count_groups(const struct pl_cluster_settings *settings);

/** PL_ECONFIG, with a sentence: flags of a cluster that do not go together, or go without --peer. */
int pl_cluster_check(const struct pl_cluster_options *options, struct pl_reason *why);

/**
 * A node with an empty directory waits here for other nodes (discovery.h). PL_ECONFIG, with a sentence: the secret, or the
 * directory. PL_EAUTH, also from pl_cluster_connect() and pl_cluster_tick(): this node lacks the access keys that others have.
 * PL_ECLOSED: a signal ended the wait.
 */
int pl_cluster_open(const struct pl_cluster_options *options, struct pl_cluster **out, struct pl_reason *why);

/** For pl_node_open(); as long as the cluster is open. */
const struct pl_node_cluster *pl_cluster_node(const struct pl_cluster *cluster);

/** Of the cluster that this node joins; 0: the directory says it, or the settings. */
uint32_t pl_cluster_partitions(const struct pl_cluster *cluster);

/**
 * `clients` is where they reach this server. PL_ECONFIG, PL_EINUSE, with a sentence: it cannot listen for other nodes.
 * A node that has created its cluster waits for the nodes of --join. PL_ECONFIG: one of them has another cluster.
 * With --bootstrap-expect 3 or more, it waits until the founder is no longer the only voter. PL_ECLOSED: a signal ended that.
 */
int pl_cluster_connect(struct pl_cluster *cluster, struct pl_node *node, const struct pl_address *clients,
                       struct pl_reason *why);

/** Ask for a link to `node`, which comes by `linked` or not at all. Any thread. */
void pl_cluster_dial_for_requests(struct pl_cluster *cluster, uint16_t node, uint32_t origin);

/**
 * Take in who is new, remember where the others are, and log what has changed. NULL is allowed. PL_ECONFIG, with a sentence: the
 * others keep this node out for good, and the server is to end.
 */
int pl_cluster_tick(struct pl_cluster *cluster, struct pl_reason *why);

/**
 * After PL_ECONFIG from pl_cluster_connect() or pl_cluster_tick(): true if the cause is that this node has just drawn another
 * node's number. Its directory then has no data.
 */
bool pl_cluster_drew_taken_number(struct pl_cluster *cluster);

/** After the same errors: true if the cause is a removal that --rejoin undoes (rejoin.h). */
bool pl_cluster_may_rejoin(struct pl_cluster *cluster);

struct pl_discovery;
/** While no cluster is open: wait for a member of any cluster, as the former member `facts`. Fails like pl_cluster_open(). */
int pl_cluster_find_member(const struct pl_cluster_options *options, const struct pl_datadir_facts *facts,
                           struct pl_discovery *out, struct pl_reason *why);

/** `wake` is not called once this has returned. NULL is allowed. */
void pl_cluster_stop_waking(struct pl_cluster *cluster);

struct pl_roster;
/** A copy of what this node knows of the others. Only after pl_cluster_connect(). */
void pl_cluster_roster(struct pl_cluster *cluster, struct pl_roster *out);

/** The verdict of readiness.h as of the last tick. False fills `why_not`. Any thread, after pl_cluster_connect(). */
bool pl_cluster_has_ready_replicas(struct pl_cluster *cluster, bool only_own, struct pl_reason *why_not);

/** True if the cluster runs other modules than this node's files, as of the last tick. Any thread. */
bool pl_cluster_has_other_modules(struct pl_cluster *cluster);

/** For --watch: see pl_module_watch_take(). */
bool pl_cluster_take_agreed_modules(struct pl_cluster *cluster, struct pl_buf *modules);

/** For a reload: log a warning if the file of the secret has changed, because only a start reads it. */
void pl_cluster_warn_of_changed_secret(const struct pl_cluster *cluster);

/** The ring metadata as of the last tick, without waiting for a disk. Good until the next tick. */
const struct pl_ring *pl_cluster_ring(const struct pl_cluster *cluster);

/** A start line: what this node is doing. */
void pl_cluster_print(struct pl_cluster *cluster, FILE *out);

/** Hand over the lead, if there is anybody to take it. Waits for up to a second. NULL is allowed, here and below. */
void pl_cluster_leave(struct pl_cluster *cluster);
/** Hear nobody any more. */
void pl_cluster_close_inbox(struct pl_cluster *cluster);
void pl_cluster_close(struct pl_cluster *cluster);

#endif
