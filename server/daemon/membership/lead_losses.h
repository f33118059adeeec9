/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_LEAD_LOSSES_H
#define PL_DAEMON_MEMBERSHIP_LEAD_LOSSES_H

#include "daemon/membership/roster.h"

/**
 * What nodes tell each other for the records of storage/ring/lead_record.h. Both are kinds of roll calls, which older
 * releases ignore:
 *
 *     LEAD_LOSSES   follows a status. For each group that the sender leads in place of its home, or as a home with losses:
 *                   group u16, term u64, number of losses u16, age of the last one in ms u32
 *     FAREWELL      the sender begins to stop in order. Nothing follows the kind
 */

/** Append the payload of LEAD_LOSSES, or nothing if this node leads no such group. Failures show in pl_buf_status(). */
void pl_lead_losses_encode(const struct pl_roster *roster, struct pl_buf *out);

/** Note a roll call of `from` if it has one of the two kinds. What is malformed is ignored. */
void pl_lead_losses_hear(struct pl_roster *roster, uint16_t from, struct pl_bytes payload, uint64_t now_ms);

struct pl_lead_wait {
    uint64_t left_ms; /* 0: the node waits for no group's lead */
    uint16_t losses;
};

/** The longest wait of the node, among the groups whose home it is. */
struct pl_lead_wait pl_lead_losses_find_wait(const struct pl_roster *roster, uint16_t node);

#endif
