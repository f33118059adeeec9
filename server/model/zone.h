/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_ZONE_H
#define PL_MODEL_ZONE_H

#include "base/error.h"

/**
 * The offsets of one time zone, from a TZif file (RFC 8536). A NULL zone is UTC. A zone never changes, so any thread may use it.
 *
 * The C library has one zone for the whole process. GLib's zones abort without memory, and are wrong for Dublin after 2037.
 *
 * A *time* counts seconds since 1970 in UTC, and a *local time* is a time plus its offset. Both must lie near the years 1 to 9999.
 */
struct pl_zone;

/** `file` is copied. Free the result with free(). PL_ECORRUPT, PL_ENOMEM. */
int pl_zone_parse(struct pl_bytes file, struct pl_zone **out);

struct pl_zone_offset {
    int32_t east_s;
    bool is_summer;
    char abbreviation[11];
};

struct pl_zone_offset pl_zone_offset_at(const struct pl_zone *zone, int64_t time_s);

/**
 * The times that a local time can mean. They are equal, unless the clocks have shown it twice or have skipped it. A skipped one
 * is read with the offsets after and before its gap.
 */
struct pl_zone_readings {
    int64_t earlier_s, later_s;
    bool is_skipped;
};

struct pl_zone_readings pl_zone_read_local(const struct pl_zone *zone, int64_t local_s);

/** The first time with another offset on the way from `from_s` to `to_s`, or else `to_s`. The way may go back, and is at most a day long. */
int64_t pl_zone_find_change(const struct pl_zone *zone, int64_t from_s, int64_t to_s);

#endif
