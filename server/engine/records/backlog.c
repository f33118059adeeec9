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

int pl_backlog_find_first(const struct pl_stream_walk *walk, const struct pl_table *table,
                          const struct pl_trigger *trigger, uint64_t last, struct pl_stream_record *out)
{
    struct pl_slot_positions done;
    struct pl_buf scratch = { 0 };
    uint8_t slot;
    int rc = pl_slot_positions_get(walk->snapshot, walk->partition, trigger->id, &done);

    if (rc != 0)
        return rc;
    for (rc = pl_stream_seek(walk, pl_slot_positions_least(&done) + 1, out); rc == 0 && out->sequence <= last;
         rc = pl_stream_next(walk, out)) {
        if (pl_backlog_wants(table->global, trigger, out)) {
            rc = pl_backlog_slot(table, done.parallel, out, &scratch, &slot);
            if (rc != 0 || out->sequence > done.sequences[slot])
                break;
        }
        pl_snapshot_release_step(walk->snapshot);
    }
    pl_buf_deinit(&scratch);
    return rc == 0 && out->sequence > last ? PL_ENOTFOUND : rc;
}
