/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_VOTE_GUARD_H
#define PL_DAEMON_MEMBERSHIP_VOTE_GUARD_H

#include "daemon/membership/roster.h"

/**
 * Marks cannot show every old copy of a directory. A leader's copy that lacks only its last entries looks like a crash before a sync,
 * and entries that were never committed can make a copy's log long enough. The vote of such a copy could elect a leader that lacks
 * acknowledged writes.
 *
 * So each answer to the roll call (roll_call.h) says where the sender's logs end. Until this node's log has caught up, it helps to
 * elect no older one, and follows no leader of an earlier term. It stops doing so when that sender is lost, or after some seconds,
 * because any majority must be able to go on.
 *
 *     for each replica: group u16 ▸ term u64 ▸ index u64 ▸ commit u64        (little-endian)
 *
 * Plain data without a lock. Zeroes are the state at the start.
 */
struct pl_vote_guard {
    uint64_t until_ms; /* monotonic; 0: this node is not admitted yet */
    uint32_t count;
    struct pl_guarded_log {
        uint16_t node, group;
        struct pl_log_end end;
        uint64_t commit;
    } each[PL_RING_GROUPS_MAX * PL_RING_REPLICAS_MAX];
};

enum { PL_VOTE_GUARD_LOG_BYTES = 2 + 3 * 8 };

/** Describe this node's logs. `out` has PL_VOTE_GUARD_LOG_BYTES for each. Returns the length. */
size_t pl_vote_guard_encode(const struct pl_testimony *own, uint32_t count, char *out);

/** Take the logs of another node, in place of those that it has described before. Ignored after the admission. */
void pl_vote_guard_hear(struct pl_vote_guard *guard, uint16_t from, struct pl_bytes logs);

/**
 * Before the admission. True if this node is a group's only voter, and another has committed more than it has: nothing is
 * committed without that voter's disk.
 */
bool pl_vote_guard_finds_old_copy(const struct pl_vote_guard *guard, const struct pl_testimony *own,
                                  uint32_t count);

/** With each tick from the admission on: drop what needs no guard any more. False once nothing is left. */
bool pl_vote_guard_track(struct pl_vote_guard *guard, const struct pl_roster *roster,
                         const struct pl_testimony *own, uint32_t count);

/** See struct pl_vote_check. */
bool pl_vote_guard_allows(const struct pl_vote_guard *guard, uint16_t group, struct pl_log_end end);

#endif
