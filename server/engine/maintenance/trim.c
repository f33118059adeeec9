/* SPDX-License-Identifier: MIT */
#include "engine/maintenance/trim.h"

#include "base/timed_wait.h"
#include "engine/catalog/catalog.h"
#include "engine/records/backlog.h"
#include "engine/records/change.h"
#include "engine/records/stream.h"

/*
 * Rounds over all partitions of all streams, by stream id and partition. Records older than the retention are
 * deleted, the oldest first. A stream that was closed for that long becomes garbage, and is swept like all
 * garbage. Deleting stops at the first record that a trigger has not handled, but the mark for readers moves on.
 *
 *     round due ─▸ partition ─▸ partition ─▸ ... ─▸ no stream is left ─▸ due again after a fraction of the retention
 */
enum {
    ROUND_MS_MIN = 250,
    ROUND_MS_MAX = 60 * 1000,
    ROUNDS_PER_RETENTION = 10,
    STEP_SHARDS = 64,
    STEP_RECORDS = 512,
};

static bool round_is_due(const struct pl_trim *trim, const struct pl_writer *writer)
{
    uint32_t ms = trim->retention_ms / ROUNDS_PER_RETENTION;

    ms = ms < ROUND_MS_MIN ? ROUND_MS_MIN : ms > ROUND_MS_MAX ? ROUND_MS_MAX : ms;
    return trim->round_ns == 0 ||
           pl_timed_wait_passed(pl_clock_monotonic_ns(writer->clock), trim->round_ns, ms);
}

/* ---- a partition of a stream ---------------------------------------------------------------------------- */

/* The next change of a partition. */
struct trimming {
    const struct pl_stream_walk *walk;
    struct pl_trusted_clock *trust;
    int64_t now_ms, retention_ms;
    uint64_t sequences[STEP_RECORDS]; /* of the partition's first records that are past the retention */
    uint32_t count;                   /* of those that are deleted */
    uint32_t hidden;                  /* records that stay, and that `mark` now passes */
    uint64_t mark;                    /* how far the partition is trimmed for readers */
};

static bool is_old(const struct trimming *t, const struct pl_stream_record *record)
{
    return pl_trusted_clock_age_ms(t->trust, record->at_ms, t->now_ms) > t->retention_ms;
}

static int collect(struct trimming *t, uint32_t most)
{
    struct pl_stream_record record;
    int rc = pl_stream_seek(t->walk, 1, &record);

    while (rc == 0 && is_old(t, &record) && t->count < most) {
        t->sequences[t->count++] = record.sequence;
        pl_snapshot_release_step(t->walk->snapshot);
        rc = pl_stream_next(t->walk, &record);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* NULL: the stream is closed, so it has no triggers. */
static const struct pl_table *find_table(const struct pl_tables *tables, uint32_t stream_id)
{
    for (uint32_t i = 0; i < tables->count; i++)
        if (tables->tables[i]->stream_id == stream_id)
            return tables->tables[i];
    return NULL;
}

/* Lower `t->count`, so that no backlog loses a record. */
static int spare_backlogs(struct pl_trim *trim, struct trimming *t, const struct pl_table *table)
{
    for (uint32_t i = 0; table != NULL && i < table->trigger_count && t->count > 0; i++) {
        struct pl_stream_record first;
        int rc =
            pl_backlog_find_first(t->walk, table, &table->triggers[i], t->sequences[t->count - 1], &first);

        if (rc == PL_ENOTFOUND)
            continue;
        if (rc != 0)
            return rc;
        while (t->count > 0 && t->sequences[t->count - 1] >= first.sequence)
            t->count--;
        if (trim->next_holder.trigger_id == 0 || first.at_ms < trim->next_holder.oldest_ms)
            trim->next_holder = (struct pl_trim_holder){ table->id, table->triggers[i].id, first.at_ms };
    }
    return 0;
}

/* Move the mark over at most `most` old records that stay. */
static int hide(struct trimming *t, uint32_t most)
{
    struct pl_stream_record record;
    int rc = pl_stream_seek(t->walk, t->mark + 1, &record);

    while (rc == 0 && is_old(t, &record) && t->hidden < most) {
        t->mark = record.sequence;
        t->hidden++;
        pl_snapshot_release_step(t->walk->snapshot);
        rc = pl_stream_next(t->walk, &record);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* The mark is written before the deletes, so that a reader that misses a record learns of it. */
static int commit(struct pl_writer *writer, const struct trimming *t)
{
    const struct pl_stream_walk *walk = t->walk;
    uint8_t key[PL_STREAM_KEY_BYTES];
    struct pl_buf change = { 0 };
    int rc;

    pl_stream_append_trim(&change, walk->partition, walk->stream_id, t->mark);
    for (uint32_t i = 0; i < t->count; i++)
        pl_change_delete(&change, pl_stream_key(key, walk->partition, walk->stream_id, t->sequences[i]));
    rc = pl_buf_status(&change);
    if (rc == 0)
        rc = writer->append(writer, walk->partition, pl_buf_view(&change), PL_JOURNAL_SHRINK);
    pl_buf_deinit(&change);
    return rc;
}

/* At most `most` records. `*count` is how many there were. */
static int trim_partition(struct pl_trim *trim, struct pl_writer *writer, const struct pl_stream_walk *walk,
                          uint32_t most, uint32_t *count)
{
    struct trimming t = { .walk = walk,
                          .trust = writer->trust,
                          .now_ms = pl_clock_wall_ms(writer->clock),
                          .retention_ms = trim->retention_ms };
    int rc = collect(&t, most);
    uint32_t old_count = t.count;

    pl_snapshot_release_values(walk->snapshot);
    if (rc != 0 || old_count == 0)
        return rc;
    rc = spare_backlogs(trim, &t, find_table(writer->catalog->tables, walk->stream_id));
    if (rc == 0)
        rc = pl_stream_trimmed(walk, &t.mark);
    if (t.count > 0 && t.sequences[t.count - 1] > t.mark)
        t.mark = t.sequences[t.count - 1];
    if (rc == 0 && t.count < old_count)
        rc = hide(&t, most - t.count);
    if (rc != 0)
        return rc;
    *count = t.count + t.hidden;
    return *count > 0 ? commit(writer, &t) : 0;
}

/* ---- the round -------------------------------------------------------------------------------------- */

/* The lowest id of a stream that is `least` or higher; 0: none. */
static uint32_t next_stream(const struct pl_tables *tables, uint32_t least)
{
    uint32_t found = 0;

    for (uint32_t i = 0; i < tables->count; i++) {
        uint32_t id = tables->tables[i]->stream_id;

        if (id >= least && (found == 0 || id < found))
            found = id;
    }
    for (uint32_t i = 0; i < tables->closed_stream_count; i++) {
        uint32_t id = tables->closed_streams[i].table->stream_id;

        if (id >= least && (found == 0 || id < found))
            found = id;
    }
    return found;
}

/* False: the round is over. */
static bool find_stream(struct pl_trim *trim, struct pl_writer *writer)
{
    uint32_t id = next_stream(writer->catalog->tables, trim->stream_id);

    if (id != trim->stream_id)
        trim->partition = 0;
    trim->stream_id = id;
    if (id == 0) {
        trim->holder = trim->next_holder;
        trim->next_holder = (struct pl_trim_holder){ 0 };
    }
    return id != 0;
}

/* 1 when the catalog has changed for it. */
static int forget_when_old(const struct pl_trim *trim, struct pl_writer *writer)
{
    uint32_t stream_id = trim->stream_id;
    const struct pl_closed_stream *closed = pl_tables_find_closed(writer->catalog->tables, stream_id);
    int64_t age_ms = closed == NULL ? 0
                                    : pl_trusted_clock_age_ms(writer->trust, closed->closed_ms,
                                                              pl_clock_wall_ms(writer->clock));
    struct pl_catalog next;
    struct pl_buf change = { 0 };
    int rc;

    if (closed == NULL || age_ms <= trim->retention_ms || writer->copies_catalog)
        return 0;
    rc = pl_catalog_copy(writer->catalog, &next);
    if (rc != 0)
        return rc;
    rc = pl_catalog_forget_stream(&next, stream_id, &change);
    rc = writer->change_catalog(writer, rc, &next, &change);
    return rc != 0 ? rc : 1;
}

static void next_partition(struct pl_trim *trim, struct pl_writer *writer)
{
    trim->partition++;
    if (trim->partition < writer->partition_count)
        return;
    trim->partition = 0;
    trim->stream_id++;
}

int pl_trim_step(struct pl_trim *trim, struct pl_writer *writer)
{
    uint32_t left = STEP_RECORDS, count;
    int rc = 0;

    if (trim->stream_id == 0 && !round_is_due(trim, writer))
        return 0;
    if (trim->stream_id == 0) {
        trim->stream_id = 1;
        trim->round_ns = pl_clock_monotonic_ns(writer->clock);
    }
    for (int i = 0; i < STEP_SHARDS && left > 0 && rc == 0; i++) {
        struct pl_stream_walk walk = { .snapshot = writer->view->snapshot };

        /* The search passes all tables. A stream cannot disappear during a step. */
        if ((i == 0 || trim->partition == 0) && !find_stream(trim, writer))
            return 0;
        if (trim->partition == 0)
            rc = forget_when_old(trim, writer);
        if (rc != 0)
            return rc;
        walk.stream_id = trim->stream_id;
        walk.partition = (uint16_t)trim->partition;
        count = 0;
        if (pl_writer_owns(writer, walk.partition))
            rc = trim_partition(trim, writer, &walk, left, &count);
        if (rc == 0 && count == left)
            return 1;
        if (rc != 0 && rc != PL_ECORRUPT)
            return rc;
        left -= count;
        next_partition(trim, writer); /* a damaged partition does not affect the others */
    }
    return rc != 0 ? rc : 1;
}
