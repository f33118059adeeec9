/* SPDX-License-Identifier: MIT */
#ifndef LOAD_ZIPF_H
#define LOAD_ZIPF_H

#include <stdint.h>

/**
 * Ranks with a Zipf distribution, whose exponent is 0.99 as in YCSB. The method is that of Gray and others, "Quickly
 * generating billion-record synthetic databases" (1994): exact for the first two ranks, and an approximation for the rest.
 */
struct zipf {
    double count;
    double zeta; /* the sum of all ranks' weights */
    double eta;
};

/** `count` is at least 3. */
void zipf_init(struct zipf *zipf, uint64_t count);

/** A rank below the count, for a uniformly distributed `random`. 0 is the most frequent one. */
uint64_t zipf_rank(const struct zipf *zipf, uint64_t random);

#endif
