/* SPDX-License-Identifier: MIT */
#include "engine/records/backlog.h"

#include "engine/records/progress.h"

/* A restore has lost what the triggers did for such a write, and no other region's trigger has done it instead. */
static bool is_own_write_back(const struct pl_global *global, const struct pl_stream_origin *origin)
{
    return origin->is_from_rejoin && global != NULL && origin->region.len > 0 &&
           pl_bytes_equal(origin->region, pl_global_own_region(global));
}

bool pl_backlog_wants(const struct pl_global *global, const struct pl_trigger *trigger,
                      const struct pl_stream_record *record)
{
    if (record->at_ms < trigger->created_ms)
        return false;
    /* The lost write was made here, whatever kind of write has won. */
    if (record->origin.is_conflict && trigger->on_conflict)
        return true;
    if (pl_actor_is_raw(record->actor))
        return false;
    if (record->origin.is_remote && !trigger->from_all && !is_own_write_back(global, &record->origin))
        return false;
    switch (record->event) {
    case PL_STREAM_INSERT:
        return trigger->on_insert;
    case PL_STREAM_MODIFY:
        return trigger->on_modify;
    default:
        return trigger->on_remove;
    }
}

int pl_backlog_slot(const struct pl_table *table, uint32_t parallel, const struct pl_stream_record *record,
                    struct pl_buf *scratch, uint8_t *out)
{
    struct pl_buf pk = { 0 }, tail = { 0 };
    struct pl_item keys;
    int rc;

    *out = 0;
    if (parallel <= 1)
        return 0;
    pl_buf_clear(scratch);
    rc = pl_stream_record_keys(record, &table->keys, scratch, &keys);
    if (rc == 0) {
        pl_key_schema_encode(&table->keys, keys, &pk, &tail, NULL);
        rc = pl_buf_status(&pk) != 0 ? PL_ENOMEM : pl_buf_status(&tail);
    }
    if (rc == 0)
        *out = (uint8_t)(pl_key_hash(pl_buf_view(&pk)) % parallel);
    pl_buf_deinit(&pk);
    pl_buf_deinit(&tail);
    return rc;
}

/* `*parallel` is the number of slots that the checkpoints were written for. The definition may have changed since. */
static int read_checkpoints(const struct pl_stream_walk *walk, uint32_t trigger_id, uint64_t *sequences,
                            uint32_t *parallel)
{
    *parallel = 1;
    for (uint32_t slot = 0; slot < PL_PROGRESS_SLOTS_MAX; slot++) {
        struct pl_progress progress;
        int rc = pl_progress_get(walk->snapshot, walk->partition, trigger_id, (uint8_t)slot, &progress);

        if (rc != 0)
            return rc;
        if (progress.parallel > PL_PROGRESS_SLOTS_MAX)
            return PL_ECORRUPT;
        sequences[slot] = progress.sequence;
        if (progress.parallel != 0)
            *parallel = progress.parallel;
    }
    return 0;
}

int pl_backlog_find_first(const struct pl_stream_walk *walk, const struct pl_table *table,
                          const struct pl_trigger *trigger, uint64_t last, struct pl_stream_record *out)
{
    uint64_t checkpoints[PL_PROGRESS_SLOTS_MAX], least = UINT64_MAX;
    struct pl_buf scratch = { 0 };
    uint32_t parallel;
    uint8_t slot;
    int rc = read_checkpoints(walk, trigger->id, checkpoints, &parallel);

    if (rc != 0)
        return rc;
    for (uint32_t i = 0; i < parallel; i++)
        least = checkpoints[i] < least ? checkpoints[i] : least;
    for (rc = pl_stream_seek(walk, least + 1, out); rc == 0 && out->sequence <= last;
         rc = pl_stream_next(walk, out)) {
        if (!pl_backlog_wants(table->global, trigger, out))
            continue;
        rc = pl_backlog_slot(table, parallel, out, &scratch, &slot);
        if (rc != 0 || out->sequence > checkpoints[slot])
            break;
    }
    pl_buf_deinit(&scratch);
    return rc == 0 && out->sequence > last ? PL_ENOTFOUND : rc;
}
