/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_SIMULATOR_SHARDS_H
#define PL_TESTS_SIMULATOR_SHARDS_H

#include <stdbool.h>
#include <stdint.h>

/**
 * A cluster of whole shards (machines.h), its clients, and disasters. One or three of them found it, the others join while clients
 * write. A seed decides everything, also which faults there are and how dense they are.
 *
 *     each millisecond    messages arrive ─▸ disks finish ─▸ ticks, turns ─▸ faults come and go ─▸ clients ask
 *     always              equal states at equal entries; a reply is what one order of all writes explains;
 *                         a consistent read has all that any node has shown before it
 *     in the end          all faults are healed, writes must succeed within four seconds of an election, and all states agree
 */
struct shards_options {
    uint64_t seed;
    uint32_t run_ms;    /* with faults */
    const char *folder; /* empty */
    /* A one-node database that founds the cluster. NULL: a new one. */
    const char *old;
    bool ends_corrupt; /* at last the leader's journal is corrupted while a follower lags */
};

/** Beside those of links, and crashes while a machine starts (machines.h). */
enum shards_fault {
    SHARDS_CRASH,
    SHARDS_BLACKOUT, /* all without power at once */
    SHARDS_CUT,
    SHARDS_CUT_LEADER,
    SHARDS_PAUSE,
    SHARDS_FREEZE_LEADER, /* see machine_freeze() */
    SHARDS_SLOW_DISK,
    SHARDS_FULL_DISK,
    SHARDS_HAND_OVER,
    SHARDS_MEMBERS,      /* others become voters, or one alone */
    SHARDS_LOSE_DISK,    /* with all that is on it: a new node comes in its place */
    SHARDS_CUT_COPY,     /* nobody sends to a node that copies, nor hears it */
    SHARDS_CRASH_COPY,   /* such a node, or another */
    SHARDS_LEADER_COPY,  /* while a node copies, the leader crashes, is cut off or hands over */
    SHARDS_FAILING_DISK, /* no journal segment can be created for a while */
    SHARDS_CORRUPTION,   /* the leader reads flipped bits from its journal; healing does not end it */
    SHARDS_RESTART,      /* of a follower, at once, while its leader waits for a slow disk or stalls */
    SHARDS_FAULTS,
};

struct shards_outcome {
    uint64_t writes, reads, eventual_reads, unsure, entries, leads, crashes, checkpoints;
    uint64_t copies, pages, resumed_copies, leads_in_copies, dropped, lost_disks, rebuilds;
    uint64_t faults[SHARDS_FAULTS];
    uint64_t short_starts,
        torn;          /* starts that the power's end cut short; crashes that left a part of a write */
    char failure[512]; /* empty: none */
};

void shards_run(const struct shards_options *options, struct shards_outcome *outcome);

#endif
