/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_ARCHIVE_LAG_H
#define PL_ENGINE_ARCHIVE_LAG_H

#include <stdint.h>

/**
 * How long ago the archive was last complete. Stamps and wall clocks can be wrong, so between two steps of the archive the lag
 * grows by the monotonic clock. While the stamps are ahead of the wall clock they say nothing about ages. One stamp at a time is
 * then a *marker*, whose age becomes the lag when the archive reaches it. That overstates the lag, by up to a factor of two.
 * If the first reading finds the last report in the future, its age is unknown. The lag then counts from 1970 until the next step.
 *
 * Zeroes are the state before the first reading. The fields are private.
 */
struct pl_archive_lag {
    int64_t through_ms, marker_ms;           /* times of stamps */
    int64_t read_ms, complete_ms, marked_ms; /* monotonic */
};

struct pl_archive_lag_reading {
    int64_t monotonic_ms, wall_ms;
    int64_t stamp_ms;             /* of the last applied stamp */
    int64_t through_ms, heard_ms; /* as in struct pl_archive_progress; zeroes: no archiver has reported */
};

/** Returns the lag in milliseconds. Call it several times a second. */
uint64_t pl_archive_lag_update(struct pl_archive_lag *lag, const struct pl_archive_lag_reading *now);

#endif
