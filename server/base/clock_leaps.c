/* SPDX-License-Identifier: MIT */
#include "base/clock_leaps.h"

#include <stdlib.h>

enum {
    LEAP_BYTES = PL_CLOCK_LEAPS_BYTES_MAX / PL_CLOCK_LEAPS_MAX,
    TOLERANCE_MS = 10000, /* nodes whose clocks agree may measure one step so differently */
};

#define LONGEST_LIFE_MS (INT64_C(35) * 24 * 3600 * 1000) /* that of a dropped table's system backup */
#define TIME_MS_MAX     (INT64_C(1) << 60)               /* sums of a few such times cannot overflow */

static int64_t larger(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static int64_t distance_ms(const struct pl_clock_leap *leap, int64_t now_ms)
{
    return llabs(now_ms - (leap->last_ms + leap->size_ms));
}

static bool are_of_one_step(const struct pl_clock_leap *a, const struct pl_clock_leap *b)
{
    return a->first_ms <= b->last_ms && b->first_ms <= a->last_ms &&
           llabs(a->size_ms - b->size_ms) <= TOLERANCE_MS;
}

void pl_clock_leaps_add(struct pl_clock_leaps *leaps, struct pl_clock_leap added, int64_t now_ms)
{
    struct pl_clock_leap *farthest = &added;

    for (struct pl_clock_leap *leap = leaps->each; leap < leaps->each + leaps->count; leap++) {
        if (are_of_one_step(leap, &added)) {
            leap->first_ms = added.first_ms < leap->first_ms ? added.first_ms : leap->first_ms;
            leap->last_ms = larger(leap->last_ms, added.last_ms);
            leap->size_ms = larger(leap->size_ms, added.size_ms);
            return;
        }
        if (distance_ms(leap, now_ms) > distance_ms(farthest, now_ms))
            farthest = leap;
    }
    if (leaps->count < PL_CLOCK_LEAPS_MAX)
        leaps->each[leaps->count++] = added;
    else if (farthest != &added)
        *farthest = added;
}

void pl_clock_leaps_prune(struct pl_clock_leaps *leaps, int64_t now_ms)
{
    for (uint32_t i = leaps->count; i-- > 0;)
        if (distance_ms(&leaps->each[i], now_ms) > LONGEST_LIFE_MS)
            leaps->each[i] = leaps->each[--leaps->count];
}

int64_t pl_clock_leaps_age_ms(const struct pl_clock_leaps *leaps, int64_t stamp_ms, int64_t now_ms)
{
    int64_t true_ms = stamp_ms;

    for (const struct pl_clock_leap *leap = leaps->each; leap < leaps->each + leaps->count; leap++)
        if (stamp_ms >= leap->first_ms && stamp_ms <= leap->last_ms &&
            stamp_ms + leap->size_ms <= now_ms + TOLERANCE_MS)
            true_ms = larger(true_ms, stamp_ms + leap->size_ms);
    return now_ms - true_ms;
}

size_t pl_clock_leaps_encode(const struct pl_clock_leaps *leaps, uint8_t out[PL_CLOCK_LEAPS_BYTES_MAX])
{
    size_t len = 0;

    for (uint32_t i = 0; i < leaps->count; i++, len += LEAP_BYTES) {
        pl_put_le64(out + len, (uint64_t)leaps->each[i].first_ms);
        pl_put_le64(out + len + 8, (uint64_t)leaps->each[i].last_ms);
        pl_put_le64(out + len + 16, (uint64_t)leaps->each[i].size_ms);
    }
    return len;
}

struct pl_clock_leaps pl_clock_leaps_decode(struct pl_bytes bytes)
{
    struct pl_clock_leaps leaps = { 0 };

    for (size_t at = 0; at + LEAP_BYTES <= bytes.len && at < PL_CLOCK_LEAPS_BYTES_MAX; at += LEAP_BYTES) {
        struct pl_clock_leap leap = { .first_ms = (int64_t)pl_get_le64(bytes.data + at),
                                      .last_ms = (int64_t)pl_get_le64(bytes.data + at + 8),
                                      .size_ms = (int64_t)pl_get_le64(bytes.data + at + 16) };

        if (leap.first_ms > -TIME_MS_MAX && leap.first_ms <= leap.last_ms && leap.last_ms < TIME_MS_MAX &&
            leap.size_ms > 0 && leap.size_ms < TIME_MS_MAX)
            leaps.each[leaps.count++] = leap;
    }
    return leaps;
}
