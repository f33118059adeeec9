/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RAFT_LEADER_CLOCK_H
#define PL_STORAGE_RAFT_LEADER_CLOCK_H

#include <stdint.h>

/**
 * Tells a follower how old a message from its leader is. On a congested link a message may be seconds old when it
 * arrives. Each message carries the leader's monotonic clock, and the fastest message of a term gives the offset
 * between the two clocks. Zeroes are the initial state.
 */
struct pl_leader_clock {
    uint64_t term;
    uint64_t leader_ns, local_ns; /* when the fastest message was sent, and when it arrived */
};

/**
 * The local time at which a message stamped `leader_ns` would have arrived without queueing; at most `now_ns`.
 * The estimate errs towards `now_ns`. 0: the message was overtaken by a newer one.
 */
uint64_t pl_leader_clock_translate(struct pl_leader_clock *clock, uint64_t term, uint64_t leader_ns,
                                   uint64_t now_ns);

#endif
