/* SPDX-License-Identifier: MIT */
#include "engine/shard/archive_log.h"

#include "base/deadline.h"
#include "engine/records/change.h"
#include "engine/shard/applier.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/features.h"
#include "engine/shard/internal.h"
#include "engine/shard/state_receiver.h"

enum { WATCH_MS = 250 };

/* ---- reading ------------------------------------------------------------------------------------------ */

static void note_unsure(struct pl_archive_reply *reply, const struct pl_stamp *stamp)
{
    if (stamp->unsure_from_ms == 0)
        return;
    if (reply->unsure_to_ms == 0 || stamp->unsure_from_ms < reply->unsure_from_ms)
        reply->unsure_from_ms = stamp->unsure_from_ms;
    reply->unsure_to_ms = stamp->at_ms;
}

static bool is_write(struct pl_bytes change)
{
    struct pl_effect effect;

    return pl_change_take(&change, &effect) != 1 || effect.kind == PL_EFFECT_COUNT ||
           !pl_bytes_equal(effect.key, pl_archive_key(PL_ARCHIVE_PROGRESS));
}

static void add_change(struct pl_archive_reply *reply, struct pl_bytes change)
{
    struct pl_stamp stamp;

    pl_buf_append_bytes(&reply->body, change);
    if (!pl_stamp_find(change, &stamp)) {
        reply->has_writes = reply->has_writes || is_write(change);
        return;
    }
    if (stamp.previous_id != reply->cursor.stamp_id || (stamp.flags & PL_STAMP_OFF) != 0)
        reply->state = PL_ARCHIVE_IS_FORKED;
    reply->cursor.stamp_id = stamp.id;
    reply->through_ms = pl_stamp_next_ms(&stamp) - 1;
    note_unsure(reply, &stamp);
}

/* Returns what pl_fields_end_sized() needs. */
static size_t begin_unit(struct pl_archive_reply *reply, uint64_t next)
{
    reply->cursor.next = next;
    pl_fields_put(&reply->body, next, 8);
    return pl_fields_begin_sized(&reply->body);
}

/* Only a stamp shows that the cursor is of this log, so a reply goes on to the first one. */
static bool wants_more(const struct pl_archive_reply *reply, uint32_t bytes)
{
    return reply->state == PL_ARCHIVE_IS_OK && !reply->body.failed &&
           (reply->body.len < bytes ||
            (reply->through_ms == 0 && reply->body.len < PL_JOURNAL_PAYLOAD_MAX / 4));
}

static int add_entry(struct pl_shard *shard, struct pl_archive_reply *reply, struct pl_reason *why)
{
    struct pl_journal_record record;
    struct pl_bytes entry;
    size_t begun;
    int rc = pl_group_entry(shard->group, reply->cursor.next, &entry, why);

    if (rc != 0)
        return rc;
    begun = begin_unit(reply, reply->cursor.next + 1);
    while ((rc = pl_entry_take_record(&entry, &record)) == 1)
        if (record.kind == PL_JOURNAL_CHANGE)
            add_change(reply, record.payload);
    pl_fields_end_sized(&reply->body, begun);
    return rc;
}

static int read_entries(struct pl_shard *shard, uint64_t end, uint32_t bytes, struct pl_archive_reply *reply,
                        struct pl_reason *why)
{
    int rc = 0;

    while (rc == 0 && reply->cursor.next < end && wants_more(reply, bytes))
        rc = add_entry(shard, reply, why);
    return rc;
}

/* In another journal, a position may lie inside a record. */
static int read_journal(struct pl_shard *shard, uint64_t end, uint32_t bytes, struct pl_archive_reply *reply,
                        struct pl_reason *why)
{
    struct pl_journal_cursor *cursor;
    struct pl_journal_record record;
    int rc = pl_journal_cursor_open(shard->files.journal, reply->cursor.next, &cursor, why);

    if (rc != 0)
        return rc;
    while (reply->cursor.next < end && wants_more(reply, bytes) &&
           (rc = pl_journal_cursor_next(cursor, &record, why)) == 0) {
        size_t begun = begin_unit(reply, pl_journal_cursor_position(cursor));

        if (record.kind == PL_JOURNAL_CHANGE)
            add_change(reply, record.payload);
        pl_fields_end_sized(&reply->body, begun);
    }
    pl_journal_cursor_close(cursor);
    if (rc != PL_ECORRUPT || reply->body.len > 0)
        return rc;
    reply->state = PL_ARCHIVE_IS_FORKED;
    return 0;
}

static uint64_t find_end(const struct pl_shard *shard)
{
    const struct pl_applied *applied = pl_shard_applied(shard);
    uint64_t durable = pl_journal_durable(shard->files.journal);

    if (shard->member)
        return applied->entry + 1;
    return applied->position < durable ? applied->position : durable;
}

static bool is_trimmed(const struct pl_shard *shard, struct pl_archive_cursor cursor)
{
    return cursor.next <
           (shard->member ? pl_group_first(shard->group) : pl_journal_start(shard->files.journal));
}

int pl_shard_read_log(struct pl_shard *shard, struct pl_archive_cursor cursor, uint32_t bytes,
                      struct pl_archive_reply *reply, struct pl_reason *why)
{
    uint64_t end = find_end(shard);
    int rc = 0;

    reply->chunk.kind = PL_ARCHIVE_CHUNK_LOG;
    reply->chunk.cursor = reply->cursor = cursor;
    reply->chunk.features = pl_shard_catalog(shard)->features;
    if (cursor.is_entry != shard->member || cursor.next >= end)
        reply->state = PL_ARCHIVE_IS_FORKED;
    else if (is_trimmed(shard, cursor))
        reply->state = PL_ARCHIVE_IS_TRIMMED;
    else if (shard->member)
        rc = read_entries(shard, end, bytes, reply, why);
    else
        rc = read_journal(shard, end, bytes, reply, why);
    reply->has_more = reply->cursor.next < end;
    if (reply->state == PL_ARCHIVE_IS_OK && !reply->has_more && reply->through_ms == 0)
        reply->state = PL_ARCHIVE_IS_FORKED;
    /* Under load the end moves on. The archiver has enough once it has the stamp of its request. */
    reply->has_more = reply->has_more && reply->through_ms < reply->chunk.at_ms;
    return rc != 0 ? rc : pl_buf_status(&reply->body);
}

/* ---- keeping ------------------------------------------------------------------------------------------ */

/* Zeroes for a new group that the archiver has not found yet. The view of the destination is not kept. */
static int read_progress(struct pl_snapshot *snapshot, struct pl_archive_progress *out)
{
    struct pl_stamp stamp;
    struct pl_bytes value;
    int rc = pl_snapshot_get(snapshot, pl_archive_key(PL_ARCHIVE_STAMP), &value);

    if (rc != 0)
        return rc;
    if (!pl_stamp_read(value, &stamp) || (stamp.flags & PL_STAMP_OFF) != 0)
        return PL_ENOTFOUND;
    if (pl_snapshot_get(snapshot, pl_archive_key(PL_ARCHIVE_PROGRESS), &value) == 0)
        (void)pl_archive_progress_read(value, out);
    out->destination = pl_str("");
    return 0;
}

/* False: there is no archive. If the state cannot be read now, all of the log counts as needed. */
static bool find_progress(struct pl_shard *shard, struct pl_archive_progress *out)
{
    int rc;

    *out = (struct pl_archive_progress){ 0 };
    if ((pl_shard_features(shard) & PL_FEATURE_ARCHIVE) == 0 || pl_shard_is_receiving(shard))
        return false;
    pl_shard_drop_view(shard);
    rc = pl_shard_renew_view(shard);
    if (rc == 0)
        rc = read_progress(shard->evaluator.view.snapshot, out);
    pl_shard_drop_view(shard);
    return rc != PL_ENOTFOUND;
}

bool pl_shard_is_archived(struct pl_shard *shard)
{
    return find_progress(shard, &(struct pl_archive_progress){ 0 });
}

/* Where the cursor is in this replica's journal. A member needs one entry more, because a restart drops the oldest. */
static uint64_t position_of(const struct pl_shard *shard, struct pl_archive_cursor cursor)
{
    const struct pl_journal *journal = shard->files.journal;

    cursor.next -= shard->member && cursor.next > 0;
    if (cursor.is_entry != shard->member || cursor.next == 0 || is_trimmed(shard, cursor))
        return pl_journal_start(journal);
    if (shard->member)
        return pl_group_position(shard->group, cursor.next - 1);
    return cursor.next < pl_journal_end(journal) ? cursor.next : pl_journal_end(journal);
}

/* The replicas of a node share the limit. Even a setting leaves half of the disk that is free without the log. */
static uint64_t kept_bytes_max(struct pl_shard *shard)
{
    const struct pl_journal *journal = shard->files.journal;
    uint64_t setting = shard->options.settings.archive_keep_bytes, usable;
    unsigned sharers = shard->options.shard_count != NULL ? atomic_load(shard->options.shard_count) : 1;
    struct pl_store_room room = { 0 };

    (void)pl_store_room(shard->files.store, &room);
    usable = room.disk_free_bytes / sharers + pl_journal_end(journal) - pl_journal_start(journal);
    if (setting == 0)
        return usable / 4;
    return setting / sharers < usable / 2 ? setting / sharers : usable / 2;
}

uint64_t pl_shard_keep_for_archive(struct pl_shard *shard, uint64_t position)
{
    uint64_t end = pl_journal_end(shard->files.journal), needed, most;
    struct pl_archive_progress progress;

    if (!find_progress(shard, &progress))
        return position;
    needed = position_of(shard, progress.cursor);
    most = kept_bytes_max(shard);
    if (end - needed > most)
        needed = end - most;
    return needed < position ? needed : position;
}

void pl_shard_watch_archive(struct pl_shard *shard, uint64_t now_ns)
{
    struct pl_shard_stats *stats = &shard->stats;
    struct pl_archive_progress progress;
    int64_t now_ms;

    if (!pl_deadline_passed(now_ns, shard->archive_watched_ns, WATCH_MS))
        return;
    shard->archive_watched_ns = now_ns;
    stats->archive_lag_ms = stats->archive_kept_bytes = 0;
    if (!find_progress(shard, &progress))
        return;
    now_ms = pl_clock_wall_ms(&shard->options.clock);
    if (progress.through_ms != 0 && now_ms > progress.through_ms)
        stats->archive_lag_ms = (uint64_t)(now_ms - progress.through_ms);
    stats->archive_kept_bytes = pl_journal_end(shard->files.journal) - position_of(shard, progress.cursor);
}
