/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_STATUS_PACE_H
#define PL_DAEMON_MEMBERSHIP_STATUS_PACE_H

#include "daemon/membership/roster.h"

/**
 * Statuses between all nodes are most of an idle ring's work. So while this node has no news, only the members of its groups and of
 * group 0 get each status. The others get every third, which is still half of the time after which a node counts as silent.
 *
 * Zeroes are the state at the start. The caller frees `said`.
 */
struct pl_status_pace {
    struct pl_buf said; /* what all nodes were told last, without the fields that change by themselves */
    uint64_t said_ms;   /* monotonic */
    int64_t clock_offset_ms;
};

/** Call this once for each status. `reports` are encoded. True if all nodes must get it. */
bool pl_status_pace_is_for_all(struct pl_status_pace *pace, const struct pl_roster *roster,
                               struct pl_status status, struct pl_bytes reports, struct pl_instance instance);

/** True if the node gets each status. */
bool pl_status_pace_is_near(const struct pl_roster *roster, const struct pl_roster_node *node);

#endif
