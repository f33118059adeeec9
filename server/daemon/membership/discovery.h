/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_DISCOVERY_H
#define PL_DAEMON_MEMBERSHIP_DISCOVERY_H

#include "daemon/peers/peers.h"

#include <stdio.h>

/**
 * A node with an empty directory cannot know whether it is new or has lost its disk. Before it creates the directory, it finds
 * out whether its cluster exists:
 *
 *     --join                 wait for any member, and join its cluster
 *     and --bootstrap-expect the same, but if at least N nodes are known and all are empty, the first by name creates the cluster
 *     --bootstrap-expect 1   alone: listen for as long as members take to dial again, and create a cluster if none calls
 *     neither                wait until a member calls this node by its name
 *
 * A node that has data but no number looks too: a single server with --found, which creates the cluster whatever its name, or a
 * removed node with --rejoin. Its HELLO has `partitions` and no `expects`, so that no empty node of any release creates one.
 */
struct pl_discovery {
    bool found;    /* a cluster exists. False: this node is to create it */
    bool replaces; /* the cluster expects a member with this node's name at this address */
    uint8_t cluster[PL_HELLO_ID_BYTES];
    uint32_t partitions;
    uint16_t number;            /* for this node, if `found` */
    struct pl_address listen;   /* with the port that was chosen */
    struct pl_address_list met; /* the nodes that answered */
};

/**
 * Blocks until it is decided, and prints to `progress` what it waits for. `options.self` has the node's name and `expects`,
 * and `partitions` if it has data. PL_ECONFIG: a cluster calls that this node was not told to join, a node's release is too old,
 * or it is to found a cluster and another node has data too. PL_EAUTH: another node has access keys, and this one `refuses_keys`.
 * Otherwise fails like pl_peers_start() and pl_waiting_run().
 */
int pl_discovery_run(struct pl_peers_options options, const struct pl_address_list *join, bool refuses_keys,
                     FILE *progress, struct pl_discovery *out, struct pl_reason *why);

/** The rule of --bootstrap-expect. If it returns false, `awaited` says what the node waits for, or is unchanged. */
bool pl_discovery_may_create(const struct pl_hello *self, const struct pl_peer_status *others, uint32_t count,
                             struct pl_reason *awaited);

/**
 * A stale DNS record can lead the name of a missing node to a running one. That shows where all nodes advertise numbered names,
 * such as db-0.example: false, with `awaited`, if `join` has such a name that no node advertises.
 */
bool pl_discovery_has_met_all(const struct pl_hello *self, const struct pl_address_list *join,
                              const struct pl_peer_status *others, uint32_t count, struct pl_reason *awaited);

/**
 * For the node that has created a cluster: true if every node that --join leads to has a directory of that cluster. A node joins
 * only one cluster, so of two creators that list it, at most one goes on. False may fill `awaited`.
 */
bool pl_discovery_have_all_joined(const struct pl_peer_status *others, uint32_t count,
                                  bool has_reached_itself, struct pl_reason *awaited);

/** How long an empty node without --join listens at `peer` until all members must have called. */
uint32_t pl_discovery_listen_ms(const struct pl_address *peer);

/** A random node number that is neither the founder's nor in `taken`. */
uint16_t pl_discovery_draw_number(const uint16_t *taken, uint32_t count);

#endif
