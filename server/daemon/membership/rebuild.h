/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_REBUILD_H
#define PL_DAEMON_MEMBERSHIP_REBUILD_H

#include "daemon/membership/cluster.h"
#include "daemon/membership/roster.h"

/**
 * Decides when a corrupt member is rebuilt. The server then sets its files aside (storage/disk/quarantine.h) and joins again
 * as a new member with the same name. That gives up its vote, so the others must have a majority without it. In a ring
 * it gives up all its replicas, so that must be true of each of its groups.
 */

/**
 * A running node reports its damage for this long before it asks pl_rebuild_check(). So of two nodes that are damaged
 * at the same time, at least one sees the other as damaged or missing.
 */
enum { PL_REBUILD_ANNOUNCE_MS = 3000 };

/** For a running node: 0 if it can be spared, else PL_ECLOSED and what is awaited. */
int pl_rebuild_check(const struct pl_roster *roster, struct pl_reason *why);

/**
 * For a node that cannot run: 0 if it knows at least two other nodes, and all that it knows answer. Waits up to 10 s
 * for them, and then returns PL_ECLOSED. Also fails as pl_datadir_look() and pl_peers_start().
 */
int pl_rebuild_probe(const struct pl_cluster_options *options, struct pl_reason *why);

/** True once this node has replaced the member `former`, and the data is complete here or, in a ring, elsewhere. */
bool pl_rebuild_is_complete(const struct pl_roster *roster, uint16_t former);

/** False while a group of the ring has no leader. Files that were set aside may then be all that is left of its data. */
bool pl_rebuild_has_all_leaders(const struct pl_roster *roster);

#endif
