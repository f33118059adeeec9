/* SPDX-License-Identifier: MIT */
#include "node/stream/lag.h"

#include "engine/execute/retry.h"

static int count_record(const struct pl_trigger_source *source, const struct pl_stream_record *record,
                        const struct pl_slot_positions *positions, struct pl_buf *scratch, struct pl_lag *lag)
{
    uint8_t slot;
    int rc = 0;

    if (!pl_backlog_wants(source->table->global, &source->trigger, record))
        return 0;
    rc = pl_backlog_slot(source->table, positions->parallel, record, scratch, &slot);
    if (rc != 0 || record->sequence <= positions->sequences[slot])
        return rc;
    lag->records++;
    if (lag->oldest_ms == 0 || record->at_ms < lag->oldest_ms)
        lag->oldest_ms = record->at_ms;
    return 0;
}

/* The rest of the partition is taken to be as dense as the `counted` records from `first` to just before `next`. */
static int estimate_rest(const struct pl_stream_walk *walk, uint64_t first, uint64_t next, uint64_t counted,
                         struct pl_lag *lag)
{
    uint64_t last;
    int rc = pl_stream_last(walk, &last);

    if (rc == 0 && next > first && last >= next)
        lag->estimated += (uint64_t)((double)(last - next + 1) * (double)counted / (double)(next - first));
    return rc;
}

/* They do not count for the age, because one receiver that is down does not mean that the trigger is behind. */
static int count_retries(struct pl_snapshot *snapshot, const struct pl_trigger_source *source,
                         uint16_t partition, struct pl_lag *lag)
{
    const struct pl_trigger *declared = pl_table_trigger_by_id(source->table, source->trigger.id);
    const struct pl_global *global = source->table->global;
    struct pl_retry retry = { .letter.partition = partition };
    struct pl_stream_record record;
    int rc = 0;

    while (rc == 0 && lag->records < lag->records_max) {
        rc = pl_retry_next(snapshot, source->trigger.id, &retry);
        if (rc == 0)
            rc = pl_retry_record(&retry, source->table->stream_id, &record);
        lag->records += rc == 0 && pl_retry_is_wanted(global, declared, &record) &&
                        (lag->kept == NULL || !pl_retry_is_wanted(global, lag->kept, &record));
    }
    return rc;
}

int pl_lag_add(struct pl_snapshot *snapshot, const struct pl_trigger_source *source, uint16_t partition,
               const struct pl_slot_positions *positions, struct pl_lag *lag)
{
    struct pl_stream_walk walk = { .snapshot = snapshot,
                                   .stream_id = source->table->stream_id,
                                   .partition = partition };
    struct pl_stream_record record;
    struct pl_buf scratch = { 0 };
    int rc = pl_stream_seek(&walk, pl_slot_positions_least(positions) + 1, &record);
    uint64_t first = rc == 0 ? record.sequence : 0, before = lag->records;

    while (rc == 0 && lag->records < lag->records_max) {
        rc = count_record(source, &record, positions, &scratch, lag);
        pl_snapshot_release_step(snapshot);
        if (rc == 0)
            rc = pl_stream_next(&walk, &record);
    }
    pl_buf_deinit(&scratch);
    if (rc == 0)
        rc = estimate_rest(&walk, first, record.sequence, lag->records - before, lag);
    if (rc == PL_ENOTFOUND)
        rc = count_retries(snapshot, source, partition, lag);
    return rc == PL_ENOTFOUND ? 0 : rc;
}
