/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_STREAM_FAILURE_STREAK_H
#define PL_NODE_STREAM_FAILURE_STREAK_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/**
 * The time for which every delivery of a trigger has failed. A success ends the streak. So does a long time without
 * any attempt, because old failures say nothing about the receiver.
 *
 * Times are monotonic. Any thread may call these functions, and deliveries that end together count in either order.
 * A zeroed struct has no streak.
 */
struct pl_failure_streak {
    atomic_uint_fast64_t first_ns, last_ns; /* of its failures; `first_ns` is 0 if there is no streak */
};

void pl_failure_streak_add(struct pl_failure_streak *streak, uint64_t now_ns);
void pl_failure_streak_end(struct pl_failure_streak *streak);

/** The streak's length. Unless a record `awaits_retry`, it is 0 from a minute after the last failure on. */
uint64_t pl_failure_streak_ms(struct pl_failure_streak *streak, bool awaits_retry, uint64_t now_ns);

#endif
