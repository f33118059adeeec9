/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_ARCHIVE_PROGRESS_H
#define PL_ENGINE_ARCHIVE_PROGRESS_H

#include "base/fields.h"

/**
 * A place in a group's log.
 *
 *     is entry u8 ▸ next u64 ▸ stamp id u64
 */
struct pl_archive_cursor {
    bool
        is_entry; /* `next` is an entry of a cluster's log, and not a position in a single server's journal */
    uint64_t next;     /* the first that was not read */
    uint64_t stamp_id; /* of the last stamp before that; 0: there is none */
};

void pl_archive_cursor_write(const struct pl_archive_cursor *cursor, struct pl_buf *out);
struct pl_archive_cursor pl_archive_cursor_take(struct pl_fields *in);

enum { PL_ARCHIVE_DESTINATION_MAX = 200 };

/** The `through_ms` of an archive without an intact base. Every write is newer, so the lag covers all of them. */
enum { PL_ARCHIVE_NOTHING_MS = 1 };

/**
 * What the archiver has last told a group. The record exists from START until OFF.
 *
 *     number u64 ▸ through u64 ▸ heard u64 ▸ cursor ▸ destination
 */
struct pl_archive_progress {
    uint64_t number;                 /* of the archive's newest commit */
    int64_t through_ms;              /* the archive lacks no write up to this time */
    int64_t heard_ms;                /* when the record was written */
    struct pl_archive_cursor cursor; /* the log is kept from here on */
    struct pl_bytes destination;     /* a view */
};

/** Append the effect that stores it. Failures show in pl_buf_status(). */
void pl_archive_progress_put(const struct pl_archive_progress *progress, struct pl_buf *change);

/** False: the value is damaged. */
bool pl_archive_progress_read(struct pl_bytes value, struct pl_archive_progress *out);

#endif
