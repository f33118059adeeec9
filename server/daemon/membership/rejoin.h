/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_REJOIN_H
#define PL_DAEMON_MEMBERSHIP_REJOIN_H

#include "daemon/membership/cluster.h"
#include "daemon/membership/roster.h"

/**
 * --rejoin: a node that was removed before its start becomes a new node of the same cluster. It waits for a member of that cluster,
 * sets its files aside, and continues like a rebuild (rebuild.h). That creates no cluster, and deletes the files only once the
 * node is a member again and every group has a leader.
 */

/** True if the leader counts this node as a member. A later removal is meant for this very process, and must not be undone. */
bool pl_rejoin_is_confirmed(const struct pl_roster *roster);

/**
 * Wait for the cluster, and set the files of the closed directory aside. PL_ECONFIG: --join leads to another cluster, or the node's
 * name is in use. Otherwise fails like pl_discovery_run() and pl_quarantine_begin().
 */
int pl_rejoin_begin(const struct pl_cluster_options *options, struct pl_reason *why);

/** Call this when pl_quarantine_resume() has found files, so that the new node does not inherit their removal. Errors as disk.h. */
int pl_rejoin_resume(const char *path, struct pl_reason *why);

#endif
