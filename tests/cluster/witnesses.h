/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_CLUSTER_WITNESSES_H
#define PL_TESTS_CLUSTER_WITNESSES_H

#include "trio.h"

/**
 * Clients that go on whatever happens to the nodes of a ring, and check the promises that a history does not show.
 *
 *     writers    add to counters in untagged pipelines, half of them after ORDER KEY. The additions take effect in order
 *                and at most once, and eventual reads at the same node show them
 *     tails      see each counter go up by one at a time, from 1 to its last value
 *     scanners   read a table in pages of random sizes while it is written to, and see each untouched item once
 *
 * The untouched items are large, so that a move takes several pages. There is one set of witnesses at a time.
 */
struct witness_tally {
    unsigned long additions, own_reads, records, scans;
};

/** Make the tables `Counters` and `Ballast`, and begin. */
bool witnesses_start(const struct trio *trio, uint64_t seed);

/** How often a promise was broken. The first times are on stderr. */
unsigned witnesses_mistakes(void);

/** All nodes must be up. Each witness finishes a last round without an error, and the tails read to the end. */
struct witness_tally witnesses_finish(void);

/** At any time, also twice. */
void witnesses_abandon(void);

#endif
