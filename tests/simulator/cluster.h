/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_SIMULATOR_CLUSTER_H
#define PL_TESTS_SIMULATOR_CLUSTER_H

#include "storage/raft/consensus.h"

/**
 * A cluster in one thread: consensus cores with simulated clocks, disks and links. A seed decides everything, also which
 * faults there are and how dense they are.
 *
 *     each millisecond    disks finish writes ─▸ messages arrive ─▸ ticks ─▸ clients append ─▸ faults come and go
 *     at every step       the rules are asked, not only whether damage was done
 *     in the end          all faults are healed, and entries must be committed again within four seconds
 *     undisturbed         it hands over the lead and changes its members, at once and without another election
 *     on slow disks       all nodes restart, and elect a leader although a vote takes seconds to store
 */
enum { NODES = 5, ENTRIES_MAX = 8192 };

/* What is asked of the engine behind storage/raft/consensus.h. The control, libraft (libraft_core.c), can do less. */
#ifdef PL_LIBRAFT
enum { CONFIRMS_LEAD = false, HANDS_OVER_AT_ONCE = false, ENDS_EACH_CHANGE = false, ALWAYS_GOES_ON = false };
enum { VOTERS_MIN = 2, ALL_KNOW_FOUNDERS = true };
#else
enum { CONFIRMS_LEAD = true, HANDS_OVER_AT_ONCE = true, ENDS_EACH_CHANGE = true, ALWAYS_GOES_ON = true };
enum { VOTERS_MIN = 1, ALL_KNOW_FOUNDERS = false };
#endif

struct faults {
    uint32_t loss, doubled, late; /* of 1000 messages */
    uint32_t delay_ms;
    uint32_t crash, cut, pause, slow_disk; /* in 100,000 milliseconds of a node */
    uint32_t power;                        /* in 100,000 milliseconds: all nodes crash at once */
    uint32_t down_ms;                      /* after a crash, on average */
    uint32_t slow_disk_ms;                 /* what a write takes then */
    uint32_t give, change, trim;           /* in 100,000 milliseconds of the leader */
    uint32_t append;                       /* of 100 milliseconds, while clients are busy */
    uint32_t busy_ms;                      /* for so long, and then as long not */
    uint32_t drift;                        /* of clocks, at most, in 1000 */
    uint32_t entries_in_flight;            /* to one member */
};

struct outcome {
    uint64_t seed;
    uint64_t commits, elections, changes, crashes, messages;
    char failure[256]; /* empty: none */
    bool stands_still; /* that is the failure: with all faults healed, nothing is committed any more */
};

/** Run the cluster of `seed` for `run_ms` with faults, then heal it. */
void cluster_run(uint64_t seed, uint32_t run_ms, struct outcome *outcome);

#endif
