/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_ARCHIVE_STAMP_H
#define PL_ENGINE_ARCHIVE_STAMP_H

#include "base/bytes.h"

/** The archive's records. Each group has its own, in partition 0. A backup has only a stamp with PL_STAMP_OFF. */
enum pl_archive_record {
    PL_ARCHIVE_STAMP,
    PL_ARCHIVE_PROGRESS, /* progress.h */
    PL_ARCHIVE_MODULES, /* of a single server, in the form of a cluster's record (engine/catalog/catalog.h) */
};

/** The view lives for ever. */
struct pl_bytes pl_archive_key(enum pl_archive_record record);
bool pl_archive_is_in(struct pl_bytes key);

enum pl_stamp_flag {
    PL_STAMP_CLOSES = 1 << 0,   /* all later changes have later times */
    PL_STAMP_OFF = 1 << 1,      /* later changes have no stamps */
    PL_STAMP_IN_DOUBT = 1 << 2, /* a step of the wall clock was in doubt */
};

/**
 * A stamp is an ordinary PUT in a group's log, which gives the changes after it their time. Times never go back. Each stamp names
 * the one before it, so a reader notices a log that has taken another course. docs/internals/archive.md has the reasoning.
 *
 *     flags u8 ▸ at u64 ▸ id u64 ▸ previous id u64 ▸ unsure from u64 ▸ leap from u64 ▸ leap to u64
 *
 * Zeroes stand for the beginning of a log, before its first stamp.
 */
struct pl_stamp {
    unsigned flags;
    int64_t at_ms;
    uint64_t id, previous_id;
    int64_t unsure_from_ms;           /* the stamps from then up to `at_ms` may be wrong; 0: they are not */
    int64_t leap_from_ms, leap_to_ms; /* the last large step between two stamps */
};

/** Times are milliseconds since 1970, and stay exact in JSON. */
#define PL_ARCHIVE_MS_MAX (UINT64_C(1) << 53)

/** The time of the changes that follow the stamp, which is also the earliest time of the next stamp. */
static inline int64_t pl_stamp_next_ms(const struct pl_stamp *stamp)
{
    return stamp->at_ms + ((stamp->flags & PL_STAMP_CLOSES) != 0);
}

/** What a leader knows when it stamps. */
struct pl_stamp_input {
    unsigned flags;
    int64_t at_ms;   /* see pl_stamp_next_ms() */
    int64_t wall_ms; /* at most `at_ms` */
    uint64_t salt;   /* differs for each leadership */
};

struct pl_stamp pl_stamp_after(const struct pl_stamp *last, const struct pl_stamp_input *input);

/** Append the effect that stores it. Failures show in pl_buf_status(). */
void pl_stamp_put(const struct pl_stamp *stamp, struct pl_buf *change);

/** False: the value is damaged. */
bool pl_stamp_read(struct pl_bytes value, struct pl_stamp *out);

/** True if the change is a stamp. A stamp is always a change of its own. */
bool pl_stamp_find(struct pl_bytes change, struct pl_stamp *out);

#endif
