/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_CLOCK_LEAPS_H
#define PL_BASE_CLOCK_LEAPS_H

#include "base/bytes.h"

/**
 * While a node doubts a step forward of its clock, it stamps writes with the earlier time. When it believes the step, those stamps
 * become old at once. A *leap* records which stamps are affected, so that tokens and stream records still get their full life.
 *
 *     stamps        first_ms ──── last_ms
 *     true times        └──── size_ms ────▸ first_ms + size_ms ──── last_ms + size_ms
 *
 * A leap can only lengthen a life, and by no more than its size. The list is plain data, and zeroes are an empty one. It is encoded as
 *
 *     for each: first_ms u64 ▸ last_ms u64 ▸ size_ms u64        (little-endian)
 */
enum { PL_CLOCK_LEAPS_MAX = 16, PL_CLOCK_LEAPS_BYTES_MAX = PL_CLOCK_LEAPS_MAX * 3 * 8 };

struct pl_clock_leap {
    int64_t first_ms, last_ms, size_ms;
};

struct pl_clock_leaps {
    uint32_t count;
    struct pl_clock_leap each[PL_CLOCK_LEAPS_MAX];
};

/** Overlapping leaps of about the same size become one. A full list loses the leap whose true times are farthest from `now_ms`. */
void pl_clock_leaps_add(struct pl_clock_leaps *leaps, struct pl_clock_leap added, int64_t now_ms);

/** Remove the leaps whose true times are farther from `now_ms` than anything lives. */
void pl_clock_leaps_prune(struct pl_clock_leaps *leaps, int64_t now_ms);

/** The age of a stamp. A leap that would put the stamp into the future is ignored, because its step was undone or is not believed yet. */
int64_t pl_clock_leaps_age_ms(const struct pl_clock_leaps *leaps, int64_t stamp_ms, int64_t now_ms);

/** Returns the length. */
size_t pl_clock_leaps_encode(const struct pl_clock_leaps *leaps, uint8_t out[PL_CLOCK_LEAPS_BYTES_MAX]);

/** Padding of zeroes and malformed leaps are skipped. */
struct pl_clock_leaps pl_clock_leaps_decode(struct pl_bytes bytes);

#endif
