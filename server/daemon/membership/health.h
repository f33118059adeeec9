/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_HEALTH_H
#define PL_DAEMON_MEMBERSHIP_HEALTH_H

#include "daemon/membership/roster.h"

/**
 * Decides whether the cluster would survive the loss of any one node. That needs three voters, of which any two can elect a
 * leader and commit a write. An open connection proves nothing, so only recent status messages count as evidence.
 */

/** What each voter must have shown. Zeroes ask only for recent evidence. */
struct pl_health_demand {
    uint64_t since_ms; /* monotonic: it has heard the other voters since then */
    uint64_t entry;    /* it has applied the log up to here */
};

/** Set the roster's time, and note which nodes keep up with the leader. Call it a few times a second. */
void pl_health_track(struct pl_roster *roster, uint64_t now_ms);

/** Add what other nodes need for their verdict to this node's status. */
void pl_health_describe(const struct pl_roster *roster, struct pl_status *status);

/** True if the node has stopped sending its status, although its connection may still be open. */
bool pl_health_is_silent(const struct pl_roster *roster, const struct pl_roster_node *node);

/** True if it is connected, and its status is recent. */
bool pl_health_is_heard(const struct pl_roster *roster, const struct pl_roster_node *node);

/** The problem of a node whose disk hangs, as in "n2 ..."; NULL: it does not. */
const char *pl_health_find_hang(const struct pl_roster *roster, const struct pl_roster_node *node);

/** 0 if the cluster can rely on this voter. Otherwise PL_EINVALID, and `why` names it and its problem. */
int pl_health_check_voter(const struct pl_roster *roster, const struct pl_roster_node *voter,
                          struct pl_health_demand demand, struct pl_reason *why);

/** 0 if any one node may stop. Otherwise PL_EINVALID, and `why` has the first problem. */
int pl_health_check(const struct pl_roster *roster, struct pl_health_demand demand, struct pl_reason *why);

#endif
