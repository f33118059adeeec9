/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_RING_VIEW_H
#define PL_DAEMON_MEMBERSHIP_RING_VIEW_H

#include "daemon/membership/roster.h"

/* What a roster means for the ring. These functions only compute. */

/** For the planner. It is as recent as the roster. */
void pl_ring_view_plan(const struct pl_roster *roster, struct pl_planner_view *out);

/** For routing: who leads, and which replica in this zone serves eventual reads. */
struct pl_role_news pl_ring_view_routes(const struct pl_roster *roster);

/** True if neither a leader nor a majority of the replicas is connected. */
bool pl_ring_view_is_isolated(const struct pl_roster *roster);

/** The two above are about the meta group. This says both for another group of the roster's ring. */
struct pl_role_news pl_ring_view_routes_to(const struct pl_roster *roster, const struct pl_ring_group *group,
                                           bool *is_isolated);

#endif
