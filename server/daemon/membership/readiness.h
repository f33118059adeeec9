/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_READINESS_H
#define PL_DAEMON_MEMBERSHIP_READINESS_H

#include "daemon/membership/roster.h"

/**
 * The verdict of /readyz?replicas. A platform that replaces nodes stops the next one as soon as this one is ready.
 *
 * A new node cannot tell by its own replicas whether it is needed: it looks like a spare until the planner gives it those of the
 * lost node. So after its start it also waits until every group has all its voters. From then on only its own replicas count,
 * because one failure must not make all nodes unready.
 */
struct pl_readiness {
    bool has_been_ready; /* since the start */
    bool is_ready;
    bool has_own_replicas; /* the verdict of /readyz?own-replicas, which never waits for other nodes */
    struct pl_reason why_not;
};

/** Call this with each new state of the roster. `readiness` begins as zeroes. `may_vote`: the roll call after the start has ended. */
void pl_readiness_update(struct pl_readiness *readiness, const struct pl_roster *roster, bool may_vote);

#endif
