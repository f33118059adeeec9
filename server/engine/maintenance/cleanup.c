/* SPDX-License-Identifier: MIT */
#include "engine/maintenance/cleanup.h"

#include "engine/catalog/catalog.h"
#include "engine/execute/dead_letter.h"
#include "engine/execute/migration_record.h"
#include "engine/records/change.h"
#include "engine/records/claim.h"
#include "engine/records/counters.h"
#include "engine/records/version.h"
#include "model/record.h"
#include "storage/store/discards.h"

enum {
    STEP_RECORDS = 256,
    STEP_ITEM_BYTES = 8 << 20,
    TOMBSTONES_MAX = 1024, /* a marker stays for good, so a small keyspace gets none */
};

bool pl_cleanup_begin(struct pl_walk *walk, const struct pl_finished *finished,
                      const struct pl_writer *writer)
{
    for (uint32_t i = 0; i < writer->catalog->garbage_count; i++) {
        const struct pl_garbage *garbage = &writer->catalog->garbage[i];

        if (pl_finished_has(finished, garbage->id, false))
            continue;
        walk->space = (struct pl_keyspace){ garbage->kind, garbage->id, writer->partition_count };
        return true;
    }
    return false;
}

/* Other kinds are not counted. */
static bool is_counted(enum pl_key_kind kind)
{
    return kind == PL_KIND_ITEM || kind == PL_KIND_LOCAL_INDEX || kind == PL_KIND_GLOBAL_INDEX ||
           kind == PL_KIND_TRIGGER || kind == PL_KIND_VERSION || kind == PL_KIND_HISTORY ||
           kind == PL_KIND_MIGRATION;
}

/* Of a trigger's records, only dead letters are counted. */
static void uncount_dead_letter(struct pl_bytes key, struct pl_bytes record, int64_t *items,
                                int64_t *size_bytes)
{
    struct pl_dead_letter letter;

    if (pl_dead_letter_read(key, record, &letter) != 0)
        return;
    *items -= 1;
    *size_bytes -= (int64_t)letter.record.len;
}

/* Of a migration's records, only cursors are counted. */
static void uncount_cursor(struct pl_bytes key, struct pl_bytes record, int64_t *items, int64_t *size_bytes)
{
    struct pl_migration_cursor cursor;

    if (!pl_migration_cursor_read(key, record, &cursor))
        return;
    *items -= (int64_t)cursor.items;
    *size_bytes -= cursor.error.len > 0;
}

static void sweep_record(struct pl_buf *change, enum pl_key_kind kind, struct pl_bytes key,
                         struct pl_bytes record, int64_t *items, int64_t *size_bytes)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    struct pl_stored_version stored;

    pl_change_delete(change, key);
    if (kind == PL_KIND_HISTORY) {
        *items -= 1;
        *size_bytes -= (int64_t)record.len;
        return;
    }
    if (kind == PL_KIND_TRIGGER)
        uncount_dead_letter(key, record, items, size_bytes);
    else if (kind == PL_KIND_MIGRATION)
        uncount_cursor(key, record, items, size_bytes);
    else if (is_counted(kind) && pl_record_open(record, &cursor) == 0)
        while (pl_record_next(&cursor, &entry)) {
            /* Of versions, only tombstones are counted. */
            *items -= kind != PL_KIND_VERSION ||
                      (pl_version_read(entry.item, &stored) == 0 && stored.version.is_deleted);
            *size_bytes -= entry.item.size_bytes;
        }
}

/* The next kind of records under the same id; 0: there is none. */
static enum pl_key_kind next_kind(enum pl_key_kind kind)
{
    if (kind == PL_KIND_TRIGGER)
        return PL_KIND_ADDITION_MARK;
    if (kind == PL_KIND_LOCAL_INDEX)
        return PL_KIND_UNIQUE;
    if (kind == PL_KIND_GLOBAL_INDEX)
        return PL_KIND_CLAIM;
    if (kind == PL_KIND_UNIQUE)
        return PL_KIND_RANK;
    if (kind == PL_KIND_RANK || kind == PL_KIND_CLAIM)
        return PL_KIND_INDEX_PLACE;
    return kind == PL_KIND_VERSION ? PL_KIND_CHANGED : kind == PL_KIND_CHANGED ? PL_KIND_REGION : 0;
}

/* The index itself stays, and only has lost its claims. */
static bool is_only_of_claims(const struct pl_walk *walk)
{
    return walk->space.id == pl_claim_shared_id(walk->space.id);
}

static void next_partition(struct pl_walk *walk)
{
    pl_walk_next_partition(walk);
    if (pl_walk_is_over(walk) && !is_only_of_claims(walk) && next_kind(walk->space.kind) != 0) {
        walk->space.kind = next_kind(walk->space.kind);
        walk->partition = 0;
    }
}

/* The count may differ from the records, if the partition comes from a group or a backup that had discarded them. */
static void clear_count(const struct pl_walk *walk, const struct pl_writer *writer, struct pl_buf *change)
{
    uint16_t partition = (uint16_t)walk->partition;
    bool is_of_values = walk->space.kind == PL_KIND_CLAIM || walk->space.kind == PL_KIND_UNIQUE;
    uint32_t id = is_of_values ? pl_claim_shared_id(walk->space.id) : walk->space.id;
    struct pl_count count = pl_counters_sum(writer->counters, id, partition, partition);

    if (is_of_values ? count.items != 0 : is_counted(walk->space.kind))
        pl_change_count(change, partition, id, -count.items, -count.size_bytes);
}

/* Takes `change`. `rc` is the result of making it. 1: the partition is finished. */
static int end_step(struct pl_walk *walk, struct pl_writer *writer, int rc, struct pl_buf *change,
                    bool has_more)
{
    if (!has_more)
        clear_count(walk, writer, change);
    if (rc == 0)
        rc = pl_buf_status(change);
    if (rc == 0 && change->len > 0)
        rc = writer->append(writer, (uint16_t)walk->partition, pl_buf_view(change), PL_JOURNAL_SHRINK);
    pl_buf_deinit(change);
    return rc != 0 ? rc : !has_more;
}

static int sweep(struct pl_walk *walk, struct pl_writer *writer)
{
    struct pl_buf change = { 0 };
    struct pl_bytes key, record;
    int64_t items = 0, size_bytes = 0;
    bool has_more;
    int rc = pl_walk_seek(walk, writer->view->snapshot, &key, &record);

    for (int i = 0;
         rc == 0 && pl_walk_is_in_partition(walk, key) && i < STEP_RECORDS && -size_bytes < STEP_ITEM_BYTES;
         i++) {
        sweep_record(&change, walk->space.kind, key, record, &items, &size_bytes);
        pl_snapshot_release_step(writer->view->snapshot);
        walk->done++;
        rc = pl_walk_advance(walk, key);
        if (rc == 0)
            rc = pl_snapshot_next(writer->view->snapshot, &key, &record);
    }
    has_more = rc == 0 && pl_walk_is_in_partition(walk, key);
    if (has_more && is_counted(walk->space.kind))
        pl_change_count(&change, (uint16_t)walk->partition, walk->space.id, items, size_bytes);
    return end_step(walk, writer, rc == PL_ENOTFOUND ? 0 : rc, &change, has_more);
}

/* In a damaged store, the flush of a tombstone may need the damaged page. */
static bool prefers_marker(const struct pl_walk *walk, const struct pl_writer *writer)
{
    if (writer->is_damaged)
        return true;
    return walk->done >= TOMBSTONES_MAX && walk->space.kind < 64 &&
           (writer->run_kinds >> walk->space.kind & 1) != 0;
}

static int sweep_or_discard(struct pl_walk *walk, struct pl_writer *writer)
{
    char room[PL_DISCARD_MARKER_BYTES];
    struct pl_bytes marker = pl_discard_marker((uint64_t)walk->space.kind << 32 | walk->space.id, room),
                    unused;
    struct pl_buf change = { 0 };

    if (pl_snapshot_get(writer->view->snapshot, marker, &unused) == 0)
        return end_step(walk, writer, 0, &change, false);
    if (!prefers_marker(walk, writer)) {
        int rc = sweep(walk, writer);

        if (rc != PL_ECORRUPT)
            return rc;
    }
    pl_change_put(&change, marker, pl_str(""));
    return end_step(walk, writer, 0, &change, false);
}

static int remove_garbage(uint32_t id, struct pl_writer *writer)
{
    struct pl_catalog next;
    struct pl_buf change = { 0 };
    int rc = pl_catalog_copy(writer->catalog, &next);

    if (rc != 0)
        return rc;
    pl_catalog_remove_garbage(&next, id, &change);
    rc = writer->change_catalog(writer, 0, &next, &change);
    return rc != 0 ? rc : 1;
}

int pl_cleanup_step(struct pl_walk *walk, struct pl_writer *writer)
{
    uint32_t garbage_id = walk->space.id;
    int rc;

    while (!pl_walk_is_over(walk) && !pl_writer_owns(writer, walk->partition))
        next_partition(walk);
    walk->space.id &= ~pl_claim_shared_id(0); /* claims have the id of their index */
    rc = pl_walk_is_over(walk) ? 0 : sweep_or_discard(walk, writer);
    walk->space.id = garbage_id;
    if (rc == 1)
        next_partition(walk);
    if (rc < 0) {
        pl_walk_restart_partition(walk); /* the position may have passed records that were not deleted */
        return rc;
    }
    if (!pl_walk_is_over(walk))
        return 0;
    return writer->shares_catalog ? 1 : remove_garbage(walk->space.id, writer);
}
