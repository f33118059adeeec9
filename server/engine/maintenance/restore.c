/* SPDX-License-Identifier: MIT */
#include "engine/maintenance/restore.h"

#include "engine/catalog/catalog.h"
#include "engine/execute/migrate.h"
#include "engine/execute/migration_record.h"
#include "engine/records/change.h"
#include "engine/records/history.h"
#include "model/record.h"

enum { STEP_RECORDS = 1024, STEP_BYTES = 1 << 20 };

enum phase { COPYING, UNDOING, COMPLETE };

struct step {
    struct pl_writer *writer;
    const struct pl_table *source, *target;
    uint16_t partition;

    /* The progress, as it is stored. */
    enum phase phase;
    struct pl_walk items;
    uint64_t undone; /* 0: nothing yet */

    uint32_t records;
    size_t size_bytes;
    struct pl_buf scratch;
};

static bool has_room(const struct step *s)
{
    return s->records < STEP_RECORDS && s->size_bytes < STEP_BYTES;
}

/* ---- progress ----------------------------------------------------------------------------------------- */

static struct pl_bytes progress_key(const struct step *s, struct pl_key *key)
{
    struct pl_keyspace space = { PL_KIND_RESTORE, s->target->origin.fill_id, s->writer->partition_count };

    pl_key_partition_start(key, &space, s->partition, 0);
    return pl_key_view(key);
}

/* PL_ENOTFOUND: the partition has not begun. */
static int load_progress(struct step *s)
{
    struct pl_fields in = { 0 };
    struct pl_key key;
    int rc = pl_write_view_get(s->writer->view, progress_key(s, &key), &in.rest);

    if (rc != 0)
        return rc;
    s->phase = (enum phase)pl_fields_take(&in, 1, COMPLETE);
    if (s->phase == UNDOING)
        s->undone = pl_fields_take_u64(&in);
    return in.failed ? PL_ECORRUPT : pl_walk_advance(&s->items, in.rest);
}

static int store_progress(struct step *s)
{
    struct pl_buf *change = &s->scratch;
    struct pl_key key;
    size_t begun;

    pl_buf_clear(change);
    begun = pl_change_begin_put(change, progress_key(s, &key));
    pl_fields_put(change, s->phase, 1);
    if (s->phase == COPYING)
        pl_buf_append_bytes(change, pl_buf_view(&s->items.last_key));
    else if (s->phase == UNDOING)
        pl_fields_put(change, s->undone, 8);
    pl_change_end_put(change, begun);
    if (pl_buf_status(change) != 0)
        return PL_ENOMEM;
    return s->writer->append(s->writer, s->partition, pl_buf_view(change), PL_JOURNAL_GROW);
}

/* ---- locks -------------------------------------------------------------------------------------------- */

/* Such a transaction may commit before the cut, so the copy must see its writes. */
static int check_lock(const struct step *s, struct pl_bytes key, struct pl_bytes value)
{
    struct pl_lock_record lock;
    struct pl_fields intents;
    struct pl_intent intent;

    if (pl_lock_record_read(key, value, &lock) != 0)
        return PL_ECORRUPT;
    intents = (struct pl_fields){ .rest = lock.intents };
    while (pl_intent_take(&intents, &intent))
        if (intent.table_id == s->source->id && intent.table_version < s->target->origin.cut_version)
            return PL_STEP_IS_BLOCKED;
    return 0;
}

static int check_locks(const struct step *s)
{
    struct pl_keyspace space = { PL_KIND_LOCK, 0, s->writer->partition_count };
    struct pl_snapshot *snapshot = s->writer->view->snapshot;
    struct pl_bytes key, value;
    struct pl_key first;
    int rc;

    pl_key_partition_start(&first, &space, s->partition, 0);
    rc = pl_snapshot_seek_in(snapshot, pl_key_view(&first), PL_KEY_KIND_BYTES, &key, &value);
    while (rc == 0 && pl_key_in_partition(key, &space, s->partition)) {
        rc = check_lock(s, key, value);
        if (rc == 0)
            rc = pl_snapshot_next(snapshot, &key, &value);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* ---- writing the target ------------------------------------------------------------------------------- */

/* Like a committed transaction's write, it is subject to no condition, hook or limit. */
static int write_intent(struct step *s, struct pl_intent *intent)
{
    struct pl_evaluator *evaluator = s->writer->evaluator;
    int rc;

    intent->partition = s->partition;
    rc = pl_evaluate_intent(evaluator, intent, s->target, NULL);
    if (rc != 0 || evaluator->change.len == 0)
        return rc;
    s->size_bytes += evaluator->change.len;
    return s->writer->append(s->writer, s->partition, pl_buf_view(&evaluator->change), PL_JOURNAL_GROW);
}

static int put_item(struct step *s, struct pl_item item)
{
    struct pl_intent intent = { .has_item = true, .item = item };
    size_t pk_len;

    pl_buf_clear(&s->scratch);
    if (pl_key_schema_append(&s->target->keys, item, &s->scratch, &pk_len, NULL) != PL_KEY_WHOLE)
        return PL_ECORRUPT;
    if (pl_buf_status(&s->scratch) != 0)
        return PL_ENOMEM;
    intent.pk = pl_bytes(s->scratch.data, pk_len);
    intent.tail = pl_bytes(s->scratch.data + pk_len, s->scratch.len - pk_len);
    return write_intent(s, &intent);
}

/* Counting an item collection uses the snapshot's only walk. */
static bool keeps_walk(const struct step *s)
{
    return s->target->collection_id == 0;
}

/* ---- copying ------------------------------------------------------------------------------------------ */

/* The target continues the source's unfinished migrations, so an item gets a mark for the last one that it has passed. */
static int copy_mark(struct step *s, struct pl_place place)
{
    struct pl_evaluator *e = s->writer->evaluator;
    uint32_t first;
    int rc = pl_migrate_find_pending(s->writer->view, s->source, &place, &first);

    if (rc != 0 || first == 0 || s->target->migrations[first - 1].id == 0)
        return rc;
    pl_buf_clear(&e->change);
    rc = pl_migration_mark(s->writer->view, s->target->migrations[first - 1].id, &place, &e->scratch,
                           &e->change);
    return rc != 0 ? rc
                   : s->writer->append(s->writer, s->partition, pl_buf_view(&e->change), PL_JOURNAL_GROW);
}

static int copy_record(struct step *s, struct pl_bytes key, struct pl_bytes record)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    int rc = pl_record_open(record, &cursor);

    while (rc == 0 && pl_record_next(&cursor, &entry)) {
        rc = put_item(s, entry.item);
        if (rc == 0 && pl_table_migration_id(s->target) != 0)
            rc = copy_mark(s, (struct pl_place){ key, entry.full_key });
    }
    s->records++;
    return rc;
}

static int copy(struct step *s)
{
    struct pl_snapshot *snapshot = s->writer->view->snapshot;
    struct pl_bytes key, record;
    int rc = pl_walk_seek(&s->items, snapshot, &key, &record);

    while (rc == 0 && pl_walk_is_in_partition(&s->items, key)) {
        if (!has_room(s))
            return 0;
        rc = pl_walk_advance(&s->items, key);
        if (rc == 0)
            rc = copy_record(s, key, record);
        if (rc != 0)
            return rc;
        rc = keeps_walk(s) ? pl_snapshot_next(snapshot, &key, &record)
                           : pl_walk_seek(&s->items, snapshot, &key, &record);
    }
    s->phase = s->target->origin.cut_version != 0 ? UNDOING : COMPLETE;
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* ---- undoing ------------------------------------------------------------------------------------------ */

static bool is_after_cut(const struct step *s, struct pl_history_stamp stamp)
{
    const struct pl_table_origin *origin = &s->target->origin;

    return origin->is_timed ? stamp.at_ms > origin->at_ms : stamp.version >= origin->cut_version;
}

static int undo_record(struct step *s, const struct pl_history_record *record)
{
    s->records++;
    s->undone = record->sequence;
    if (!is_after_cut(s, record->committed))
        return 0;
    return record->has_old ? put_item(s, record->old)
                           : write_intent(s, &(struct pl_intent){ .pk = record->pk, .tail = record->tail });
}

static int undo(struct step *s)
{
    struct pl_history_walk walk = { s->writer->view->snapshot, s->source->history.id, s->partition };
    int rc = pl_history_seek_before(&walk, s->undone != 0 ? s->undone : UINT64_MAX);

    while (rc == 0 && is_after_cut(s, walk.record.stored)) {
        if (!has_room(s))
            return 0;
        rc = undo_record(s, &walk.record);
        if (rc != 0)
            return rc;
        pl_snapshot_release_step(walk.snapshot);
        rc = keeps_walk(s) ? pl_history_prev(&walk) : pl_history_seek_before(&walk, s->undone);
    }
    s->phase = COMPLETE;
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* ---- a step ------------------------------------------------------------------------------------------- */

static int fill_partition(struct step *s)
{
    int rc = load_progress(s);

    if (rc == PL_ENOTFOUND)
        rc = check_locks(s);
    if (rc != 0 || s->phase == COMPLETE)
        return rc;
    if (s->phase == COPYING)
        rc = copy(s);
    if (rc == 0 && s->phase == UNDOING)
        rc = undo(s);
    return rc != 0 ? rc : store_progress(s);
}

int pl_restore_step(struct pl_walk *walk, const struct pl_table *target, struct pl_writer *writer)
{
    struct step s = { .writer = writer,
                      .source = pl_tables_find_stored(writer->catalog->tables, target->origin.source_id),
                      .target = target };
    int rc = s.source == NULL ? PL_ECORRUPT : 0;

    /* Small partitions share a step, because each step waits for the disk. */
    while (rc == 0 && has_room(&s) && !pl_walk_is_over(walk)) {
        s.partition = (uint16_t)walk->partition;
        s.phase = pl_writer_owns(writer, walk->partition) ? COPYING : COMPLETE;
        s.items =
            (struct pl_walk){ { PL_KIND_ITEM, s.source->id, writer->partition_count }, walk->partition };
        s.undone = 0;
        if (s.phase != COMPLETE)
            rc = fill_partition(&s);
        if (rc == 0 && s.phase == COMPLETE)
            pl_walk_next_partition(walk);
        pl_walk_deinit(&s.items);
    }
    walk->done += s.records;
    pl_buf_deinit(&s.scratch);
    return rc;
}
