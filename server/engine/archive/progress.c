/* SPDX-License-Identifier: MIT */
#include "engine/archive/progress.h"

#include "engine/archive/stamp.h"
#include "engine/records/change.h"

void pl_archive_cursor_write(const struct pl_archive_cursor *cursor, struct pl_buf *out)
{
    pl_fields_put(out, cursor->is_entry, 1);
    pl_fields_put(out, cursor->next, 8);
    pl_fields_put(out, cursor->stamp_id, 8);
}

struct pl_archive_cursor pl_archive_cursor_take(struct pl_fields *in)
{
    struct pl_archive_cursor cursor = { .is_entry = pl_fields_take_bool(in) };

    cursor.next = pl_fields_take_u64(in);
    cursor.stamp_id = pl_fields_take_u64(in);
    return cursor;
}

void pl_archive_progress_put(const struct pl_archive_progress *progress, struct pl_buf *change)
{
    size_t begun = pl_change_begin_put(change, pl_archive_key(PL_ARCHIVE_PROGRESS));

    pl_fields_put(change, progress->number, 8);
    pl_fields_put(change, (uint64_t)progress->through_ms, 8);
    pl_fields_put(change, (uint64_t)progress->heard_ms, 8);
    pl_archive_cursor_write(&progress->cursor, change);
    pl_buf_append_bytes(change, progress->destination);
    pl_change_end_put(change, begun);
}

bool pl_archive_progress_read(struct pl_bytes value, struct pl_archive_progress *out)
{
    struct pl_fields in = { .rest = value };
    struct pl_archive_progress progress = { .number = pl_fields_take_u64(&in) };

    progress.through_ms = (int64_t)pl_fields_take(&in, 8, PL_ARCHIVE_MS_MAX);
    progress.heard_ms = (int64_t)pl_fields_take(&in, 8, PL_ARCHIVE_MS_MAX);
    progress.cursor = pl_archive_cursor_take(&in);
    progress.destination = in.rest;
    pl_fields_require(&in, in.rest.len > 0 && in.rest.len <= PL_ARCHIVE_DESTINATION_MAX);
    if (!in.failed)
        *out = progress;
    return !in.failed;
}
