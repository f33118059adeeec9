/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOOP_BALANCE_H
#define PL_DAEMON_LOOP_BALANCE_H

#include "daemon/loop/loop.h"

/**
 * How many I/O threads serve the clients. All but one always do. The last one is a reserve: it is worth its core while the
 * others compute, as they do for pipelined reads and long queries. It costs more than it gives while they mostly wait for the
 * kernel, or while the shard needs that core for writes.
 *
 *     usual ──── two samples in a row say that it helps ───▸ spread      one in `count` connections moves to the reserve
 *       ▲                                                      │
 *       └─────── four samples in a row say the contrary ───────┘         they move back
 */
struct pl_balance {
    struct pl_loop *const *loops; /* lent; the last is the reserve */
    uint32_t count;               /* with fewer than two, there is nothing to decide */
    struct pl_balance_sums {
        uint64_t wall_ns, process_ns; /* since some beginning */
        struct pl_loop_work loops;    /* of all of them together */
    } before;
    bool spread;
    uint32_t votes; /* samples in a row that say the contrary of `spread` */
};

/** What was done between two looks. */
struct pl_balance_sample {
    double busy;        /* threads' worth of time that the loops have used */
    double others_busy; /* ... and that the process has used beside them */
    double
        ns_a_receipt; /* the loops' processor time for each time that a client sent something; 0: none did */
};

/** True when `balance->spread` has changed. */
bool pl_balance_judge(struct pl_balance *balance, const struct pl_balance_sample *sample);

/** True when a load that needs the reserve may have begun within the sample. */
bool pl_balance_suspects(const struct pl_balance *balance, const struct pl_balance_sample *sample);

enum { PL_BALANCE_SOON_MS = 40 };

/**
 * Call this every 250 ms or so, from one thread: it moves connections when the load asks for it. True: make the next call
 * after PL_BALANCE_SOON_MS, so that a burst of reads gets the reserve while it lasts.
 */
bool pl_balance_tick(struct pl_balance *balance);

#endif
