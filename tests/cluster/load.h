/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_CLUSTER_LOAD_H
#define PL_TESTS_CLUSTER_LOAD_H

#include "trio.h"

/**
 * 64 clients, spread over three nodes, who write and read while nodes come and go. Each has keys (ledger.h) and a counter of its
 * own, and so knows what they must show: what was acknowledged is there, and nothing was done twice. A client whose node is down
 * goes to the next one, and comes back. There is one load at a time.
 */

/** The worst that a client of a node that is up may be told. */
enum load_tolerance {
    LOAD_NO_ERROR,
    LOAD_UNKNOWN_OUTCOME, /* of a write */
    LOAD_NO_LEADER,       /* the client follows the refusal */
};

struct load_tally {
    uint64_t writes, reads, unknown;
    uint64_t longest_pause_ms; /* from a client's request to its next success */
};

/** Make the table `Ledger`, and begin. Clients rest for up to `rest_ms` between two requests. */
bool load_start(const struct trio *trio, enum load_tolerance tolerance, unsigned rest_ms, uint64_t seed);

/** Nobody rests while this is set, so that many requests are under way. */
void load_hurry(bool hurry);

/** Wait for the acknowledgement of a write that is sent from now on. Returns its time (caller_now_ns()); 0: none came. */
uint64_t load_await_write(void);

/** How often a client was told what it must not be. The first times are on stderr. */
unsigned load_mistakes(void);

/** Let the clients finish, and read everything back. */
struct load_tally load_finish(void);

/** At any time: end the clients, without waiting for nodes that are down. */
void load_abandon(void);

#endif
