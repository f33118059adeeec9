/* SPDX-License-Identifier: MIT */
#include "engine/maintenance/trim.h"

#include "base/deadline.h"
#include "engine/catalog/catalog.h"
#include "engine/records/change.h"
#include "engine/records/stream.h"

/*
 * Rounds over all partitions of all streams, by stream id and partition. Records older than the retention are
 * deleted, the oldest first. A stream that was closed for that long becomes garbage, and is swept like all
 * garbage.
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
           pl_deadline_passed(pl_clock_monotonic_ns(writer->clock), trim->round_ns, ms);
}

/* ---- a partition of a stream ---------------------------------------------------------------------------- */

/* How many deletes were appended; `last` is the sequence number of the last one. */
struct trimming {
    struct pl_buf deletes;
    uint32_t count;
    uint64_t last;
};

static bool is_old(const struct pl_stream_record *record, int64_t before_ms)
{
    return record->at_ms < before_ms;
}

static int collect(struct trimming *trimming, const struct pl_stream_walk *walk, int64_t before_ms,
                   uint32_t most)
{
    struct pl_stream_record record;
    uint8_t key[PL_STREAM_KEY_BYTES];
    int rc = pl_stream_seek(walk, 1, &record);

    while (rc == 0 && is_old(&record, before_ms) && trimming->count < most) {
        pl_change_delete(&trimming->deletes,
                         pl_stream_key(key, walk->partition, walk->stream_id, record.sequence));
        trimming->count++;
        trimming->last = record.sequence;
        rc = pl_stream_next(walk, &record);
    }
    return rc == PL_ENOTFOUND ? pl_buf_status(&trimming->deletes) : rc;
}

/*
 * How far the partition is trimmed is written before the deletes, so that a reader that misses a record
 * learns of it.
 */
static int commit(struct pl_writer *writer, const struct pl_stream_walk *walk,
                  const struct trimming *trimming)
{
    struct pl_buf change = { 0 };
    int rc;

    pl_stream_append_trim(&change, walk->partition, walk->stream_id, trimming->last);
    pl_buf_append_bytes(&change, pl_buf_view(&trimming->deletes));
    rc = pl_buf_status(&change);
    if (rc == 0)
        rc = writer->append(writer, walk->partition, pl_buf_view(&change), PL_JOURNAL_SHRINK);
    pl_buf_deinit(&change);
    return rc;
}

/* At most `most` records. `*count` is how many there were. */
static int trim_partition(const struct pl_trim *trim, struct pl_writer *writer,
                          const struct pl_stream_walk *walk, uint32_t most, uint32_t *count)
{
    struct trimming trimming = { .count = 0 };
    int64_t before_ms = pl_clock_wall_ms(writer->clock) - trim->retention_ms;
    int rc = collect(&trimming, walk, before_ms, most);

    if (rc == 0 && trimming.count > 0)
        rc = commit(writer, walk, &trimming);
    pl_buf_deinit(&trimming.deletes);
    *count = trimming.count;
    return rc;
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
    return id != 0;
}

/* 1 when the catalog has changed for it. */
static int forget_when_old(const struct pl_trim *trim, struct pl_writer *writer)
{
    uint32_t stream_id = trim->stream_id;
    const struct pl_closed_stream *closed = pl_tables_find_closed(writer->catalog->tables, stream_id);
    int64_t age_ms = closed == NULL ? 0 : pl_clock_wall_ms(writer->clock) - closed->closed_ms;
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

        if (!find_stream(trim, writer))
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
