/* SPDX-License-Identifier: MIT */
#include "engine/shard/archive/archive_log.h"

#include "base/timed_wait.h"
#include "engine/records/change.h"
#include "engine/shard/applier.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/features.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/state_receiver.h"

#include <errno.h>

enum { WATCH_MS = 250, WARNING_LAG_MS = 10000 };

static bool find_progress(struct pl_shard *shard, struct pl_archive_progress *out);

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

static bool was_reported(struct pl_shard *shard, struct pl_archive_cursor cursor)
{
    struct pl_archive_progress progress;

    return find_progress(shard, &progress) && progress.cursor.next == cursor.next &&
           progress.cursor.stamp_id == cursor.stamp_id;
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
    if (rc != PL_ECORRUPT || reply->body.len > 0 || was_reported(shard, reply->cursor))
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

    errno = 0; /* only this tells a bad sector from a lack of descriptors, which passes */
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
    if (rc == PL_ECORRUPT || (rc == PL_EIO && errno == EIO)) {
        pl_log(shard->options.logger, PL_LOG_ERROR, "cannot read the journal for the archive", "group=%u: %s",
               shard->options.number, pl_reason_text(why, rc));
        reply->state = PL_ARCHIVE_IS_TRIMMED;
        return 0;
    }
    reply->has_more = reply->cursor.next < end;
    if (reply->state == PL_ARCHIVE_IS_OK && !reply->has_more && reply->through_ms == 0)
        reply->state = PL_ARCHIVE_IS_FORKED;
    /* Under load the end moves on. The archiver has enough once it has the stamp of its request. */
    reply->has_more = reply->has_more && reply->through_ms < reply->chunk.at_ms;
    return rc != 0 ? rc : pl_buf_status(&reply->body);
}

/* What a replica has applied is committed. Only the leader knows the end, so the archiver must ask again. */
int pl_shard_read_replica_log(struct pl_shard *shard, struct pl_archive_cursor cursor, uint32_t bytes,
                              struct pl_archive_reply *reply, struct pl_reason *why)
{
    int rc;

    if (!shard->member || pl_shard_has_failed(shard) || pl_shard_is_receiving(shard) ||
        pl_group_lacks_state(shard->group))
        return PL_ENOTFOUND;
    reply->chunk.group = (uint16_t)shard->options.number;
    reply->chunk.partition_count = shard->partition_count;
    rc = pl_shard_read_log(shard, cursor, bytes, reply, why);
    reply->has_more = true;
    return rc == 0 && reply->state != PL_ARCHIVE_IS_OK ? PL_ENOTFOUND : rc;
}

/* ---- keeping ------------------------------------------------------------------------------------------ */

struct stored {
    enum { NOT_ARCHIVED, NOT_STAMPED, ARCHIVED } kind;
    int64_t stamp_ms;
    struct pl_archive_progress
        progress; /* zeroes for a new group that the archiver has not found yet. It has no destination */
};

static struct stored read_stored(struct pl_snapshot *snapshot)
{
    struct stored stored = { .kind = ARCHIVED };
    struct pl_stamp stamp;
    struct pl_bytes value;
    int rc = pl_snapshot_get(snapshot, pl_archive_key(PL_ARCHIVE_STAMP), &value);

    if (rc != 0)
        return (struct stored){ .kind = rc == PL_ENOTFOUND ? NOT_STAMPED : ARCHIVED };
    if (!pl_stamp_read(value, &stamp) || (stamp.flags & PL_STAMP_OFF) != 0)
        return (struct stored){ .kind = NOT_ARCHIVED };
    if (pl_snapshot_get(snapshot, pl_archive_key(PL_ARCHIVE_PROGRESS), &value) == 0)
        (void)pl_archive_progress_read(value, &stored.progress);
    stored.progress.destination = pl_str("");
    stored.stamp_ms = stamp.at_ms;
    return stored;
}

/* If the state cannot be read now, all of the log counts as needed. */
static struct stored find_stored(struct pl_shard *shard)
{
    struct stored stored = { .kind = ARCHIVED };

    if ((pl_shard_features(shard) & PL_FEATURE_ARCHIVE) == 0 || pl_shard_is_receiving(shard))
        return (struct stored){ .kind = NOT_ARCHIVED };
    pl_shard_drop_view(shard);
    if (pl_shard_renew_view(shard) == 0)
        stored = read_stored(shard->evaluator.view.snapshot);
    pl_shard_drop_view(shard);
    return stored;
}

/* False: there is no archive. */
static bool find_progress(struct pl_shard *shard, struct pl_archive_progress *out)
{
    struct stored stored = find_stored(shard);

    *out = stored.progress;
    return stored.kind == ARCHIVED;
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

/* A backup has the feature, but a stamp only if the archive was turned off. */
static bool is_restored(const struct pl_shard *shard, const struct stored *stored)
{
    return stored->kind == NOT_STAMPED && shard->is_meta && !shard->options.settings.is_held;
}

void pl_shard_watch_archive(struct pl_shard *shard, uint64_t now_ns)
{
    struct pl_shard_stats *stats = &shard->stats;
    uint64_t old_lag_ms = stats->archive_lag_ms;
    struct stored stored;

    if (!pl_timed_wait_passed(now_ns, shard->archive_watched_ns, WATCH_MS))
        return;
    shard->archive_watched_ns = now_ns;
    stats->archive_lag_ms = stats->archive_kept_bytes = 0;
    stored = find_stored(shard);
    if (stored.kind == ARCHIVED)
        stats->archive_kept_bytes =
            pl_journal_end(shard->files.journal) - position_of(shard, stored.progress.cursor);
    /* Only the leader would learn of ARCHIVE OFF. The archiver repeats its announcement at the next one. */
    if (stored.kind == ARCHIVED || !pl_shard_leads(shard))
        shard->awaits_archiver = false;
    if (stored.progress.heard_ms == 0 && !is_restored(shard, &stored) && !shard->awaits_archiver) {
        shard->archive_lag = (struct pl_archive_lag){ 0 };
        return;
    }
    stats->archive_lag_ms = pl_archive_lag_update(
        &shard->archive_lag,
        &(struct pl_archive_lag_reading){ .monotonic_ms = (int64_t)(now_ns / PL_MS_NS),
                                          .wall_ms = pl_clock_wall_ms(&shard->options.clock),
                                          .stamp_ms = stored.stamp_ms,
                                          .through_ms = stored.progress.through_ms,
                                          .heard_ms = stored.progress.heard_ms });
    if (old_lag_ms >= WARNING_LAG_MS || stats->archive_lag_ms < WARNING_LAG_MS)
        return;
    if (shard->awaits_archiver)
        pl_log(shard->options.logger, PL_LOG_WARN, "the archive has not started", "%s",
               "an archiver has announced itself: read its log, or stop it and send ARCHIVE OFF");
    else if (is_restored(shard, &stored))
        pl_log(shard->options.logger, PL_LOG_WARN, "the restored database is not archived", "%s",
               "its original had an archive: start an archiver, or send ARCHIVE OFF");
}
