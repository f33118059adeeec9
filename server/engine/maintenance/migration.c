/* SPDX-License-Identifier: MIT */
#include "engine/maintenance/migration.h"

#include "base/timed_wait.h"
#include "engine/catalog/schema_migration.h"
#include "engine/execute/migrate.h"
#include "engine/execute/migration_record.h"
#include "engine/maintenance/walk.h"
#include "model/record.h"

#define NAME(bytes) (int)(bytes).len, (bytes).data

enum { STEP_RECORDS = 2048, STEP_BYTES = 1 << 20, STEP_MS = 5, BUSY_STEP_MS = 1 };

struct step {
    struct pl_writer *writer;
    struct pl_migration_round *round;
    const struct pl_logger *logger;
    uint64_t deadline_ns;
    uint32_t records;
    size_t size_bytes;

    const struct pl_table *table;
    struct pl_walk walk;
    struct pl_migration_cursor cursor; /* as it is stored. Its `last_key` is in `walk` */
    struct pl_reason why;
};

bool pl_migration_is_wanted(const struct pl_catalog *catalog)
{
    for (uint32_t i = 0; i < catalog->tables->count; i++)
        if (pl_table_migration_id(catalog->tables->tables[i]) != 0)
            return true;
    return false;
}

/* ---- older transactions ------------------------------------------------------------------------------- */

static int check_intent(struct step *s, const struct pl_intent *intent)
{
    struct pl_arena *arena = &s->writer->evaluator->arena;
    struct pl_place place;
    uint32_t first;
    int rc;

    pl_arena_reset(arena);
    rc = pl_place_make(&place, &s->walk.space, intent->pk, intent->tail, arena);
    if (rc == 0)
        rc = pl_migrate_find_pending(s->writer->view, s->table, &place, &first);
    return rc == 0 && first < s->table->migration_count ? PL_ECONFLICT : rc;
}

/* A transaction that was prepared before the migration may still insert an item of the old shape, which the walk must not miss. */
static int check_locks(struct step *s)
{
    struct pl_keyspace space = { PL_KIND_LOCK, 0, s->writer->partition_count };
    struct pl_snapshot *snapshot = s->writer->view->snapshot;
    uint16_t partition = (uint16_t)s->walk.partition;
    struct pl_bytes key, value;
    struct pl_key first;
    int rc;

    pl_key_partition_start(&first, &space, partition, 0);
    rc = pl_snapshot_seek_in(snapshot, pl_key_view(&first), PL_KEY_KIND_BYTES, &key, &value);
    while (rc == 0 && pl_key_in_partition(key, &space, partition)) {
        struct pl_lock_record lock = { 0 };
        struct pl_fields intents;
        struct pl_intent intent;

        rc = pl_lock_record_read(key, value, &lock);
        intents = (struct pl_fields){ .rest = lock.intents };
        while (rc == 0 && pl_intent_take(&intents, &intent))
            rc = intent.table_id == s->table->id ? check_intent(s, &intent) : 0;
        if (rc == 0)
            rc = pl_snapshot_next(snapshot, &key, &value);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* ---- one partition ------------------------------------------------------------------------------------ */

/* Append the evaluator's change together with the next cursor. */
static int store(struct step *s, struct pl_migration_cursor next)
{
    struct pl_buf *change = &s->writer->evaluator->change;
    uint16_t partition = (uint16_t)s->walk.partition;
    int rc;

    pl_migration_cursor_put(change, pl_table_migration_id(s->table), partition, &s->cursor, &next);
    rc = pl_buf_status(change);
    if (rc == 0)
        rc = s->writer->append(s->writer, partition, pl_buf_view(change), PL_JOURNAL_GROW);
    if (rc != 0)
        return rc;
    s->records++;
    s->size_bytes += change->len;
    s->cursor = next;
    return 0;
}

/* The cursor cannot point between the items of a bucket, so those get marks. */
static int migrate_record(struct step *s, struct pl_bytes key, struct pl_bytes record)
{
    struct pl_migration_cursor next = { .items = s->cursor.items, .last_key = key, .error = pl_str("") };
    struct pl_record_cursor entries;
    struct pl_record_entry entry;
    int rc = pl_record_open(record, &entries);

    for (; rc >= 0 && pl_record_next(&entries, &entry); next.items++) {
        struct pl_place place = { key, entry.full_key };

        rc = entries.bucket ? pl_migrate_item(s->writer, s->table, &place, false, &s->why)
                            : pl_migrate_evaluate(s->writer, s->table, &place, &s->why);
    }
    if (rc < 0)
        return rc;
    s->round->has_changed |= entries.bucket || s->writer->evaluator->change.len > 0;
    s->round->kept += rc == 1 && s->writer->evaluator->change.len == 0;
    if (entries.bucket)
        pl_buf_clear(&s->writer->evaluator->change);
    rc = store(s, next);
    return rc != 0 ? rc : pl_walk_advance(&s->walk, key);
}

static int store_without_item(struct step *s, bool is_done, const char *error)
{
    pl_buf_clear(&s->writer->evaluator->change);
    return store(s, (struct pl_migration_cursor){ is_done, s->cursor.items, pl_buf_view(&s->walk.last_key),
                                                  pl_str(error) });
}

static int stop(struct step *s)
{
    struct pl_table *table = (struct pl_table *)s->table; /* only its atomic members change */
    bool is_stored = pl_bytes_equal(s->cursor.error, pl_str(s->why.text));
    int rc;

    /* After a start or a reload, an old error is logged again, because those calls succeed. */
    if (!atomic_exchange(&table->has_logged_stop, true) || !is_stored)
        pl_log(s->logger, PL_LOG_ERROR, "a migration has stopped", "%s", s->why.text);
    if (is_stored)
        return PL_EREJECTED;
    rc = store_without_item(s, false, s->why.text);
    return rc != 0 ? rc : PL_EREJECTED;
}

static bool is_spent(const struct step *s)
{
    return s->records >= STEP_RECORDS || s->size_bytes >= STEP_BYTES ||
           (s->records > 0 && pl_clock_monotonic_ns(s->writer->clock) >= s->deadline_ns);
}

/* 0: the partition is done. 1: the step is spent. */
static int walk_partition(struct step *s)
{
    struct pl_bytes key, record;
    int rc = pl_migration_cursor_get(s->writer->view, pl_table_migration_id(s->table),
                                     (uint16_t)s->walk.partition, &s->cursor);

    if (rc != 0 || s->cursor.is_done)
        return rc;
    rc = pl_walk_advance(&s->walk, s->cursor.last_key);
    if (rc == 0 && s->cursor.last_key.len == 0)
        rc = check_locks(s);
    for (bool is_first = true; rc == 0 && !is_spent(s); is_first = false) {
        rc = (is_first ? pl_walk_seek : pl_walk_next)(&s->walk, s->writer->view->snapshot, &key, &record);
        if (rc == PL_ENOTFOUND || (rc == 0 && !pl_walk_is_in_partition(&s->walk, key)))
            return store_without_item(s, true, "");
        if (rc == 0)
            rc = migrate_record(s, key, record);
    }
    return rc == 0 ? 1 : rc == PL_EREJECTED ? stop(s) : rc;
}

/* ---- rounds ------------------------------------------------------------------------------------------- */

int pl_migration_finish(struct pl_writer *writer, const struct pl_table *table, int64_t ended_ms,
                        const struct pl_logger *logger)
{
    struct pl_buf change = { 0 };
    struct pl_catalog next;
    struct pl_reason names;
    int rc = pl_catalog_copy(writer->catalog, &next);

    if (rc != 0)
        return rc;
    pl_reason_set(&names, 0, "table %.*s, migration %.*s", NAME(table->name),
                  NAME(table->migrations[table->migration_count - 1].name));
    rc = pl_schema_finish_migrations(&next, table, ended_ms, &change);
    rc = writer->change_catalog(writer, rc, &next, &change);
    if (rc == 0)
        pl_log(logger, PL_LOG_INFO, "a migration is finished", "%s", names.text);
    return rc;
}

static void warn_if_unchanged(const struct step *s)
{
    if (s->round->kept > 0 && !s->round->has_changed)
        pl_log(s->logger, PL_LOG_WARN, "a migration has left its items unchanged",
               "table %.*s, migration %.*s, items=%llu: if run lacks a return of the new item, correct it "
               "and give it another name",
               NAME(s->table->name), NAME(s->table->migrations[s->table->migration_count - 1].name),
               (unsigned long long)s->round->kept);
}

/* 0: nothing more can be done for the table in this round. 1: the step is over. */
static int walk_table(struct step *s)
{
    struct pl_migration_round *round = s->round;
    struct pl_writer *writer = s->writer;
    int rc;

    s->walk.space = (struct pl_keyspace){ PL_KIND_ITEM, s->table->id, writer->partition_count };
    for (; round->partition < writer->partition_count; round->partition++) {
        s->walk.partition = round->partition;
        rc = pl_writer_owns(writer, round->partition) ? walk_partition(s) : 0;
        if (rc == PL_EREJECTED || rc == PL_ESCRIPT || rc == PL_ETHROUGHPUT)
            return 0;
        if (rc == PL_ECONFLICT)
            round->is_held_up = true;
        else if (rc != 0)
            return rc;
    }
    warn_if_unchanged(s);
    if (round->is_held_up || writer->shares_catalog)
        return 0;
    rc = pl_migration_finish(writer, s->table,
                             pl_history_clock_now(&writer->evaluator->history, writer->clock), s->logger);
    return rc != 0 ? rc : 1;
}

int pl_migration_step(struct pl_migration_round *round, struct pl_writer *writer,
                      const struct pl_logger *logger, bool is_busy)
{
    struct step s = { .writer = writer,
                      .round = round,
                      .logger = logger,
                      .deadline_ns = pl_clock_monotonic_ns(writer->clock) +
                                     (is_busy ? BUSY_STEP_MS : STEP_MS) * PL_MS_NS };
    int rc = 0;

    while (rc == 0 && round->table < writer->catalog->tables->count) {
        s.table = writer->catalog->tables->tables[round->table];
        rc = pl_table_migration_id(s.table) == 0 || s.table->origin.fill_id != 0 ? 0 : walk_table(&s);
        if (rc == 0)
            *round = (struct pl_migration_round){ .table = round->table + 1 };
    }
    pl_walk_deinit(&s.walk);
    return rc;
}
