/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PEERS_SLACK_H
#define PL_DAEMON_PEERS_SLACK_H

#include <stdint.h>

/**
 * The time that a node without enough CPU time adds to its timeouts for other nodes. With the usual timeouts, it would
 * blame them for its own delays, and cause elections and handshakes that need even more CPU time.
 *
 * The measure is how late a timer fires. Each second contributes its longest delay, and the median of the last seconds
 * counts. So a pause, however long, changes nothing, and a node that has recovered is strict again within five seconds.
 * Zeroes are the state at the start. Times are monotonic.
 */
enum { PL_SLACK_SECONDS = 9, PL_SLACK_MS_MAX = 10000 };

struct pl_slack {
    uint32_t ms; /* the result; 0 on a machine that keeps up */
    uint32_t delays_ms[PL_SLACK_SECONDS];
    uint32_t second; /* the place of the present one */
    uint64_t second_began_ms, ticked_ms;
};

/** Call this from a timer that should fire every `interval_ms`. */
void pl_slack_tick(struct pl_slack *slack, uint32_t interval_ms, uint64_t now_ms);

#endif
