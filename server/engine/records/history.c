/* SPDX-License-Identifier: MIT */
#include "engine/records/history.h"

#include "base/fields.h"
#include "engine/records/change.h"

enum {
    PREFIX_BYTES = 2 + 1 + 4,
    KEY_BYTES = PREFIX_BYTES + 8,
    NUMBER_BYTES = 6,
    STAMP_BYTES = 2 * NUMBER_BYTES,
    HEAD_BYTES = 2 * STAMP_BYTES + 1 + 4,
};

static struct pl_bytes make_key(uint8_t key[KEY_BYTES], uint16_t partition, uint32_t history_id,
                                uint64_t sequence)
{
    pl_put_be16(key, partition);
    key[2] = PL_KIND_HISTORY;
    pl_put_be32(key + 3, history_id);
    pl_put_be64(key + PREFIX_BYTES, sequence);
    return pl_bytes(key, KEY_BYTES);
}

/* ---- writing ------------------------------------------------------------------------------------------ */

/* It writes two bytes beyond the stamp, which the next field replaces. */
static uint8_t *put_stamp(uint8_t *at, struct pl_history_stamp stamp)
{
    pl_put_le64(at, (uint64_t)stamp.at_ms);
    pl_put_le64(at + NUMBER_BYTES, stamp.version);
    return at + STAMP_BYTES;
}

void pl_history_append(struct pl_buf *change, uint16_t partition, uint32_t history_id,
                       const struct pl_history_record *record)
{
    uint8_t key[KEY_BYTES], head[HEAD_BYTES];
    uint8_t *at = put_stamp(put_stamp(head, record->committed), record->stored);
    size_t begun = pl_change_begin_put(change, make_key(key, partition, history_id, record->sequence));
    size_t before = change->len;

    at[0] = record->has_old;
    pl_put_le32(at + 1, record->has_old ? record->old.size_bytes : (uint32_t)record->pk.len);
    pl_buf_append(change, head, sizeof head);
    pl_buf_append_bytes(change, record->has_old ? record->old.bytes : record->pk);
    if (!record->has_old)
        pl_buf_append_bytes(change, record->tail);
    pl_change_end_put(change, begun);
    pl_change_count(change, partition, history_id, 1, (int64_t)(change->len - before));
}

bool pl_history_is_grown_by(struct pl_bytes change)
{
    struct pl_effect effect;

    while (pl_change_take(&change, &effect) == 1)
        if (effect.kind == PL_EFFECT_PUT && effect.key.len > 2 && effect.key.data[2] == PL_KIND_HISTORY)
            return true;
    return false;
}

int pl_history_refuse_delete(struct pl_reason *why)
{
    return pl_reason_set(
        why, PL_EFULL,
        "the disk is full, and the table keeps deleted items for point-in-time recovery or for a "
        "backup in progress: add disk space, delete backups, or shorten or switch off its recovery");
}

/* ---- reading ------------------------------------------------------------------------------------------ */

static struct pl_history_stamp take_stamp(struct pl_fields *in)
{
    struct pl_history_stamp stamp;

    stamp.at_ms = (int64_t)pl_fields_take(in, NUMBER_BYTES, UINT64_MAX);
    stamp.version = pl_fields_take(in, NUMBER_BYTES, UINT64_MAX);
    return stamp;
}

/* `rc` is the result of the snapshot's step. */
static int read_record(struct pl_history_walk *walk, int rc)
{
    struct pl_history_record *record = &walk->record;
    struct pl_fields in = { .rest = walk->value };
    uint8_t first[KEY_BYTES];

    if (rc != 0)
        return rc;
    make_key(first, walk->partition, walk->history_id, 0);
    if (!pl_bytes_has_prefix(walk->key, pl_bytes(first, PREFIX_BYTES)))
        return PL_ENOTFOUND;
    if (walk->key.len != KEY_BYTES)
        return PL_ECORRUPT;
    *record = (struct pl_history_record){ .sequence = pl_get_be64(walk->key.data + PREFIX_BYTES) };
    record->committed = take_stamp(&in);
    record->stored = take_stamp(&in);
    record->has_old = pl_fields_take_bool(&in);
    if (record->has_old) {
        record->old.size_bytes = pl_fields_take_u32(&in);
        record->old.bytes = in.rest;
    } else {
        record->pk = pl_fields_take_sized(&in);
        record->tail = in.rest;
    }
    return in.failed ? PL_ECORRUPT : 0;
}

int pl_history_first(struct pl_history_walk *walk)
{
    uint8_t key[KEY_BYTES];

    return read_record(walk, pl_snapshot_seek_in(walk->snapshot,
                                                 make_key(key, walk->partition, walk->history_id, 0),
                                                 PL_KEY_KIND_BYTES, &walk->key, &walk->value));
}

int pl_history_next(struct pl_history_walk *walk)
{
    return read_record(walk, pl_snapshot_next(walk->snapshot, &walk->key, &walk->value));
}

int pl_history_seek_before(struct pl_history_walk *walk, uint64_t sequence)
{
    uint8_t key[KEY_BYTES];
    struct pl_bytes below = make_key(key, walk->partition, walk->history_id, sequence);

    return read_record(
        walk, pl_snapshot_seek_before_in(walk->snapshot, below, PL_KEY_KIND_BYTES, &walk->key, &walk->value));
}

int pl_history_prev(struct pl_history_walk *walk)
{
    return read_record(walk, pl_snapshot_prev(walk->snapshot, &walk->key, &walk->value));
}

/* A binary search for the sequence number of the first later record. It stays between `low` and `high`. */
int pl_history_seek_time(struct pl_history_walk *walk, int64_t at_ms)
{
    uint64_t low = 0, high = UINT64_MAX;

    while (low < high) {
        uint64_t before = high - (high - low) / 2;
        int rc = pl_history_seek_before(walk, before);

        if (rc == 0 && walk->record.stored.at_ms > at_ms)
            high = walk->record.sequence;
        else if (rc == 0 || rc == PL_ENOTFOUND)
            low = before;
        else
            return rc;
    }
    return pl_history_seek_before(walk, high);
}

int pl_history_find_gap(struct pl_snapshot *snapshot, const struct pl_table_history *history,
                        uint32_t partition_count, int64_t now_ms, int64_t slack_ms,
                        struct pl_history_gap *out)
{
    struct pl_history_gap gap = { .after_ms = history->since_ms };

    for (uint32_t p = 0; p < partition_count; p++) {
        struct pl_history_walk walk = { snapshot, history->id, (uint16_t)p };
        int rc = pl_history_seek_before(&walk, UINT64_MAX);

        if (rc == 0 && walk.record.stored.at_ms > gap.before_ms)
            gap.before_ms = walk.record.stored.at_ms;
        if (rc == 0 && walk.record.stored.at_ms > now_ms)
            rc = pl_history_seek_time(&walk, now_ms);
        if (rc == 0 && walk.record.stored.at_ms > gap.after_ms)
            gap.after_ms = walk.record.stored.at_ms;
        if (rc != 0 && rc != PL_ENOTFOUND)
            return rc;
    }
    if (gap.before_ms <= now_ms + slack_ms)
        return PL_ENOTFOUND;
    *out = gap;
    return 0;
}

int64_t pl_history_gap_begin_ms(const struct pl_table_history *history, struct pl_history_gap found,
                                int64_t now_ms)
{
    const struct pl_history_gap *stored = pl_recovery_find_gap(history, now_ms);
    bool covers = stored != NULL && stored->before_ms >= found.before_ms && stored->before_ms != INT64_MAX;

    return covers && stored->after_ms > found.after_ms ? stored->after_ms : found.after_ms;
}

/* ---- the clock ---------------------------------------------------------------------------------------- */

int64_t pl_history_clock_draw(struct pl_history_clock *clock, const struct pl_clock *wall)
{
    if (!clock->is_shared || clock->shared_ms == 0) {
        int64_t now_ms = pl_clock_wall_ms(wall);

        if (now_ms < clock->last_ms && (clock->late_since_ms == 0 || now_ms < clock->late_since_ms))
            clock->late_since_ms = now_ms;
        clock->shared_ms = now_ms > clock->last_ms ? now_ms : clock->last_ms;
        if (clock->first_ms == 0)
            clock->first_ms = clock->shared_ms;
    }
    pl_history_clock_raise(clock, clock->shared_ms);
    return clock->shared_ms;
}

int pl_history_load_clock(struct pl_history_clock *clock, struct pl_snapshot *snapshot,
                          const struct pl_tables *tables, uint16_t partition)
{
    const struct pl_table *table;

    clock->was_raised = true;
    for (uint32_t i = 0; (table = pl_tables_stored_at(tables, i)) != NULL; i++) {
        struct pl_history_walk walk = { snapshot, table->history.id, partition };
        int rc = table->history.id == 0 ? PL_ENOTFOUND : pl_history_seek_before(&walk, UINT64_MAX);

        if (rc == 0)
            pl_history_clock_raise(clock, walk.record.stored.at_ms);
        else if (rc != PL_ENOTFOUND && rc != PL_ECORRUPT)
            return rc;
    }
    return 0;
}

void pl_history_follow_tables(struct pl_history_clock *clock, const struct pl_tables *tables)
{
    int64_t before_ms = clock->last_ms;

    for (uint32_t i = 0; i < tables->count; i++)
        pl_history_clock_raise(clock, tables->tables[i]->history.floor_ms);
    /* A cluster restores to times that are a little ahead of its clock. Writes until then get a later time than their own. */
    clock->was_raised = clock->was_raised || clock->last_ms > before_ms;
}
