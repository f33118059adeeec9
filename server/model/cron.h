/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_CRON_H
#define PL_MODEL_CRON_H

#include "model/zone.h"

/**
 * A job's schedule, in the syntax of crontab(5):
 *
 *     [second] minute hour day-of-month month day-of-week        or @hourly, @daily, @weekly, @monthly, @yearly
 *
 * A field is a list of values, ranges and asterisks, each with an optional step: `0,30`, `mon-fri`, `9-17/2`.
 * As in cron, a day matches if either day field does, unless one of the two begins with an asterisk.
 *
 * When the clocks change, a schedule whose minute or hour begins with an asterisk follows real time. Any other has fixed times,
 * as in Debian's cron: one that is skipped comes when the gap ends, and one that is repeated comes only the first time.
 *
 * The struct is plain data and may be copied. Bit n of a field is set if the value n matches.
 */
struct pl_cron {
    uint64_t seconds, minutes, hours, days, months;
    uint64_t weekdays; /* Sunday is 0 */
    bool either_day;   /* one of `days` and `weekdays` is enough */
    bool has_fixed_times;
    const struct pl_zone *zone; /* NULL, which is UTC, until the caller sets it */
};

/** PL_EINVALID: a syntax error, a value out of range, or a date that never comes, such as February 30. */
int pl_cron_parse(struct pl_bytes text, struct pl_cron *out, struct pl_reason *why);

/** The first scheduled time after `time_s`. Times are seconds since 1970, limited to the years 1970 to 9999. */
int64_t pl_cron_next(const struct pl_cron *cron, int64_t time_s);

/** The last scheduled time at or before `time_s`. */
int64_t pl_cron_latest(const struct pl_cron *cron, int64_t time_s);

#endif
