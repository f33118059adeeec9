/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_CLUSTER_FAULT_H
#define PL_TESTS_CLUSTER_FAULT_H

#include "world.h"

/** What can happen to one node for a while. */
#define FAULT_MAP(X)                                                                                         \
    X(KILLED, "killed")                                                                                      \
    X(STOPPED, "stopped")                                                                                    \
    X(RELIEVED, "handing over")                                                                              \
    X(PAUSED, "paused")                                                                                      \
    X(ALONE, "cut off")                                                                                      \
    X(MUTE, "not heard")                                                                                     \
    X(DEAF, "hearing nothing")                                                                               \
    X(PARTED, "cut off from one")                                                                            \
    X(SLOW_DISK, "slow to sync")                                                                             \
    X(SLOW_GROUP, "slow in some groups")                                                                     \
    X(STALLED, "stalling")

enum fault {
#define FAULT_ENTRY(name, word) FAULT_##name,
    FAULT_MAP(FAULT_ENTRY)
#undef FAULT_ENTRY
        FAULT_TOTAL
};

extern const char *const fault_words[FAULT_TOTAL];

/* The world needs its cables. False, with a sentence on stderr: the node does not do its part. */
bool fault_strike(struct world *world, struct trio *trio, enum fault fault, int node);
bool fault_mend(struct world *world, struct trio *trio, enum fault fault, int node);

#endif
