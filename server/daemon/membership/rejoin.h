/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_REJOIN_H
#define PL_DAEMON_MEMBERSHIP_REJOIN_H

#include "daemon/membership/cluster.h"
#include "daemon/membership/roster.h"

/**
 * --rejoin: a node that was removed before its start becomes a new node of the same cluster. It waits for a member of that cluster,
 * sets its files aside, and continues like a rebuild (rebuild.h). That creates no cluster.
 *
 * The cluster may have gone back to a snapshot since the removal. Its terms and log indexes then repeat, so they cannot prove that
 * it has this node's writes. Files that include a replica are therefore never deleted.
 */

/** True if the leader counts this node as a member. A later removal is meant for this very process, and must not be undone. */
bool pl_rejoin_is_confirmed(const struct pl_roster *roster);

/**
 * Wait for the cluster, and set the files of the closed directory aside. PL_ECONFIG: --join leads to another cluster, the node's
 * name is in use, or too many old directories are retained. Otherwise fails like pl_discovery_run() and pl_quarantine_begin().
 */
int pl_rejoin_begin(const struct pl_cluster_options *options, struct pl_reason *why);

/** Call this when pl_quarantine_resume() has found files, so that the new node does not inherit their removal. Errors as disk.h. */
int pl_rejoin_resume(const char *path, struct pl_reason *why);

/** True if the files that are set aside are a removed node's, and include a replica. Also true when in doubt. */
bool pl_rejoin_must_retain(const char *path);

/** Log a warning if the directory has files that were retained. */
void pl_rejoin_warn_of_retained(const char *path, const struct pl_logger *logger);

#endif
