/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_CLOCK_CALL_H
#define PL_DAEMON_MEMBERSHIP_CLOCK_CALL_H

#include "daemon/membership/neighbours.h"

/**
 * Two kinds of roll call (roll_call.h), by which nodes measure each other's clocks (clocks.h). The peers thread answers at
 * once, because each delay makes the measurement less exact. The question also spreads the cluster's instance (model/instance.h),
 * and the slow spell and the pending gaps (model/pending_gaps.h). The first two are their numbers, u64 each.
 *
 *     CLOCK_QUESTION   the monotonic time at the asking node in ms, u64 ▸ instance ▸ spell ▸ gaps ▸ leaps (base/clock_leaps.h)
 *     CLOCK_ANSWER     that time u64 ▸ the wall clock of the answering machine in ms, u64 ▸ its deadline clock, u64 (0: it is in doubt)
 */

/** After each status. Unless that was for all (status_pace.h), other groups' nodes are asked only if there is a reason. */
void pl_clock_call_ask(struct pl_neighbours *neighbours, const struct pl_roster *roster, bool is_for_all);

/** On the peers thread. False: the payload is of another kind, or malformed. */
bool pl_clock_call_hear(struct pl_neighbours *neighbours, uint16_t from, struct pl_bytes payload);

#endif
