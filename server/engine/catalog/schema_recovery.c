/* SPDX-License-Identifier: MIT */
#include "engine/catalog/schema_recovery.h"

#include "base/timestamp.h"
#include "engine/catalog/schema.h"
#include "engine/catalog/schema_migration.h"
#include "engine/catalog/schema_region.h"
#include "engine/records/history.h"

#include <stdio.h>

#define NAME(bytes) (int)(bytes).len, (bytes).data

enum {
    TRIM_STEP_MS = 10 * 60 * 1000, /* each step is a change of the catalog */
    GRACE_MS = 5 * 60 * 1000,      /* the window moves on while a client asks for its earliest time */
    HINT_BYTES = 128,
};

/* ---- tables that nobody has seen yet ------------------------------------------------------------------ */

static int set_text(struct pl_table *table, struct pl_bytes *field, struct pl_bytes text)
{
    *field = pl_arena_copy(&table->arena, text);
    return field->data == NULL ? PL_ENOMEM : 0;
}

static int copy_next_version(const struct pl_table *table, struct pl_table **out)
{
    int rc = pl_table_copy(table, out);

    if (rc == 0)
        (*out)->version++;
    return rc;
}

/* Takes `table`, which may be NULL after a failure. Unless `rc` is 0, it is only returned. */
static int store(struct pl_catalog *catalog, int rc, struct pl_table *table, struct pl_buf *change)
{
    if (rc == 0)
        rc = pl_catalog_set_table(catalog, table, pl_catalog_code(catalog, table->id), change);
    pl_table_unref(table);
    return rc;
}

/* A backup stores nothing beside its items, and has no module. The rest of its definition only describes the source. */
static int copy_for_backup(const struct pl_table *table, struct pl_table **out)
{
    struct pl_table *copy;
    uint32_t kept = 0;
    int rc = copy_next_version(table, &copy);

    if (rc != 0)
        return rc;
    for (uint32_t i = 0; i < copy->index_count; i++) {
        struct pl_index index = copy->indexes[i];

        index.id = index.rebuild_id = 0;
        index.is_rebuilding = index.has_duplicates = false;
        index.state = PL_INDEX_ACTIVE;
        index.fill_mode = PL_FILL_SKIPS;
        if (index.projection != PL_PROJECT_FUNCTION)
            copy->indexes[kept++] = index;
    }
    copy->index_count = kept;
    copy->expiry_id = copy->stream_id = copy->collection_id = copy->versions_id = 0;
    copy->trigger_count = copy->condition_count = copy->region_count = 0;
    copy->expiry_filling = copy->versions_filling = copy->has_before_write = copy->deletion_protection =
        false;
    copy->module = (struct pl_bytes){ 0 };
    copy->is_attached = copy->holds_sessions = copy->is_schedule = false;
    copy->global = NULL;
    *out = copy;
    return 0;
}

/* ---- histories ---------------------------------------------------------------------------------------- */

static void raise_floor(struct pl_table_history *history, int64_t restorable_ms)
{
    if (history->floor_ms <= restorable_ms)
        history->floor_ms = restorable_ms + 1;
}

static void raise_start(struct pl_table_history *history, int64_t since_ms)
{
    if (history->since_ms < since_ms)
        history->since_ms = since_ms;
    raise_floor(history, history->since_ms);
    pl_recovery_remove_gaps(history, 0, history->since_ms);
}

static void begin_history(struct pl_catalog *catalog, struct pl_table *table, uint64_t version,
                          struct pl_buf *change)
{
    if (table->history.id == 0)
        table->history =
            (struct pl_table_history){ .id = pl_catalog_draw_id(catalog, change), .since_version = version };
}

static bool is_in_gap(const struct pl_table_history *history)
{
    return history->gap_count > 0 && history->gaps[history->gap_count - 1].before_ms == INT64_MAX;
}

void pl_schema_begin_copy(struct pl_table_history *history, int64_t now_ms)
{
    if (history->id != 0 && !is_in_gap(history))
        pl_recovery_add_gap(history, (struct pl_history_gap){ now_ms, INT64_MAX });
}

void pl_schema_end_copy(struct pl_table_history *history, int64_t now_ms)
{
    if (is_in_gap(history)) {
        history->gap_count--;
        pl_recovery_add_gap(history,
                            (struct pl_history_gap){ history->gaps[history->gap_count].after_ms, now_ms });
    } else if (history->id != 0) {
        raise_start(history, now_ms);
    }
}

static bool has_unused_history(const struct pl_catalog *catalog, const struct pl_table *table)
{
    return table->history.id != 0 && table->recovery_days == 0 &&
           pl_tables_find_reader(catalog->tables, table->id) == NULL;
}

static int end_history(struct pl_catalog *catalog, struct pl_table *table, struct pl_buf *change)
{
    uint32_t id = table->history.id;

    table->history = (struct pl_table_history){ 0 };
    return pl_catalog_add_garbage(catalog, id, PL_KIND_HISTORY, change);
}

static bool begins_before_window(const struct pl_table *table, int64_t now_ms)
{
    return table->backup.kind == PL_BACKUP_NONE && table->recovery_days != 0 &&
           table->history.since_ms < pl_recovery_window(table, now_ms).earliest_ms;
}

int pl_schema_carry_over_recovery(struct pl_catalog *catalog, const struct pl_table *current,
                                  struct pl_table *table, int64_t now_ms, struct pl_buf *change)
{
    uint32_t days = table->recovery_days, days_before = current == NULL ? 0 : current->recovery_days;

    table->history = current == NULL ? (struct pl_table_history){ 0 } : current->history;
    if (current != NULL && current->origin.source_id != 0) {
        table->origin = current->origin;
        if (set_text(table, &table->origin.table_name, current->origin.table_name) != 0)
            return PL_ENOMEM;
    }
    /* Only pl_schema_age_recovery() cuts a history short, because it waits for a trusted clock. That may be overdue. */
    if (days_before != 0 && days > days_before && begins_before_window(current, now_ms - TRIM_STEP_MS))
        return 0;
    if (days > days_before) {
        begin_history(catalog, table, current == NULL ? 1 : current->version + 1, change);
        raise_start(&table->history, now_ms - days_before * PL_DAY_MS);
    }
    return has_unused_history(catalog, table) ? end_history(catalog, table, change) : 0;
}

bool pl_schema_shortens_recovery(const struct pl_catalog *before, const struct pl_catalog *after)
{
    for (uint32_t i = 0; i < before->tables->count && after->next_id == before->next_id; i++) {
        const struct pl_table *old = before->tables->tables[i],
                              *new = pl_tables_find(after->tables, old->name);

        if (new != NULL && new->recovery_days < old->recovery_days)
            return true;
    }
    return false;
}

/* ---- dropping ----------------------------------------------------------------------------------------- */

/* The garbage record replaces the table's record: both have the table's id as their key. */
static int erase(struct pl_catalog *catalog, const struct pl_table *table, struct pl_buf *change)
{
    struct pl_table_origin origin = table->origin; /* the table may be freed below */
    int rc = pl_catalog_add_garbage(catalog, table->id, PL_KIND_ITEM, change);

    if (rc == 0 && table->history.id != 0)
        rc = pl_catalog_add_garbage(catalog, table->history.id, PL_KIND_HISTORY, change);
    if (rc == 0 && pl_schema_has_suspended_migrations(table))
        rc = pl_schema_discard_migrations(catalog, table, change);
    if (rc == 0)
        rc = pl_catalog_forget_table(catalog, table->id);
    return rc != 0 || origin.fill_id == 0 ? rc : pl_schema_end_restore(catalog, origin, change);
}

static int erase_when_unread(struct pl_catalog *catalog, const struct pl_table *table, struct pl_buf *change)
{
    struct pl_table *remains = NULL;
    int rc;

    if (pl_tables_find_reader(catalog->tables, table->id) == NULL)
        return erase(catalog, table, change);
    rc = copy_for_backup(table, &remains);
    if (rc == 0)
        remains->backup = (struct pl_table_backup){ .kind = PL_BACKUP_REMAINS };
    return store(catalog, rc, remains, change);
}

/* A clock that is before the history is behind, and its correction must not end the backup. The history may be a period long. */
static int64_t find_expiry_ms(const struct pl_table *table, int64_t now_ms)
{
    int64_t period_ms = table->recovery_days * PL_DAY_MS, since_ms = table->history.since_ms;

    return (now_ms + PL_CLOCK_STEP_MS < since_ms ? since_ms + period_ms : now_ms) + period_ms;
}

int pl_schema_discard_items(struct pl_catalog *catalog, const struct pl_table *table, int64_t now_ms,
                            struct pl_buf *change)
{
    char name[PL_TABLE_NAME_MAX + sizeof "$DeletedTableBackup"];
    struct pl_table *backup;
    int rc;

    /* A part of a first copy is no backup. A table that is rejoining still has the times before that. */
    if (table->recovery_days == 0 || (pl_schema_lacks_copy(table) && !is_in_gap(&table->history))) {
        rc = pl_schema_discard_migrations(catalog, table, change);
        return rc != 0 ? rc : erase_when_unread(catalog, table, change);
    }
    rc = copy_for_backup(table, &backup);
    if (rc != 0)
        return rc;
    backup->backup = (struct pl_table_backup){ .kind = PL_BACKUP_SYSTEM,
                                               .table_id = table->id,
                                               .created_ms = now_ms,
                                               .expires_ms = find_expiry_ms(table, now_ms) };
    pl_schema_suspend_migrations(backup, now_ms);
    snprintf(name, sizeof name, "%.*s$DeletedTableBackup", NAME(table->name));
    return store(catalog, set_text(backup, &backup->backup.name, pl_str(name)), backup, change);
}

int pl_schema_discard_backups(struct pl_catalog *catalog, struct pl_buf *change)
{
    struct pl_tables *before = pl_tables_ref(catalog->tables);
    int rc = 0;

    for (uint32_t i = 0; i < before->backup_count && rc == 0; i++) {
        const struct pl_table *backup = pl_tables_find_stored(catalog->tables, before->backups[i]->id);

        if (backup != NULL && backup->backup.kind != PL_BACKUP_REMAINS)
            rc = erase_when_unread(catalog, backup, change);
    }
    pl_tables_unref(before);
    return rc;
}

int pl_schema_end_restore(struct pl_catalog *catalog, struct pl_table_origin origin, struct pl_buf *change)
{
    const struct pl_table *source = pl_tables_find_stored(catalog->tables, origin.source_id);
    struct pl_table *next = NULL;
    int rc = pl_catalog_add_garbage(catalog, origin.fill_id, PL_KIND_RESTORE, change);

    if (rc != 0 || source == NULL)
        return rc;
    if (source->backup.kind == PL_BACKUP_REMAINS)
        return erase_when_unread(catalog, source, change);
    if (!has_unused_history(catalog, source))
        return 0;
    rc = copy_next_version(source, &next);
    if (rc == 0)
        rc = end_history(catalog, next, change);
    return store(catalog, rc, next, change);
}

/* ---- as time passes ----------------------------------------------------------------------------------- */

static bool has_expired(const struct pl_table *backup, int64_t now_ms)
{
    return backup->backup.kind == PL_BACKUP_SYSTEM && backup->backup.expires_ms <= now_ms;
}

bool pl_schema_recovery_is_due(const struct pl_tables *tables, int64_t now_ms)
{
    const struct pl_table *table;

    for (uint32_t i = 0; (table = pl_tables_stored_at(tables, i)) != NULL; i++)
        if (has_expired(table, now_ms) || begins_before_window(table, now_ms - TRIM_STEP_MS))
            return true;
    return false;
}

int pl_schema_age_recovery(struct pl_catalog *catalog, int64_t now_ms, struct pl_buf *change)
{
    struct pl_tables *before = pl_tables_ref(catalog->tables);
    const struct pl_table *table;
    int rc = 0;

    for (uint32_t i = 0; rc == 0 && (table = pl_tables_stored_at(before, i)) != NULL; i++) {
        struct pl_table *next = NULL;

        if (has_expired(table, now_ms)) {
            rc = erase_when_unread(catalog, table, change);
        } else if (begins_before_window(table, now_ms - GRACE_MS)) {
            rc = pl_table_copy(table, &next); /* it keeps its version, because no request is affected */
            if (rc == 0)
                raise_start(&next->history, pl_recovery_window(table, now_ms - GRACE_MS).earliest_ms);
            rc = store(catalog, rc, next, change);
        }
    }
    pl_tables_unref(before);
    return rc;
}

/* ---- requests ----------------------------------------------------------------------------------------- */

struct recovery {
    struct pl_catalog *catalog;
    const struct pl_writer *writer;
    struct pl_operation *op;
    const struct pl_recovery_request *request;
    int64_t now_ms, tolerance_ms;
    struct pl_buf *change;
    int64_t step_ms; /* of the machine's clock away from `now_ms`, while that is in doubt */
};

/* While a step is in doubt, the time that a client asks for may be by either clock. It is taken to be by the earlier one if it can. */
static int64_t client_now_ms(const struct recovery *r)
{
    int64_t earlier_ms = r->step_ms < 0 ? r->now_ms + r->step_ms : r->now_ms;
    int64_t later_ms = r->step_ms > 0 ? r->now_ms + r->step_ms : r->now_ms;

    return r->request->at_ms <= earlier_ms + r->tolerance_ms ? earlier_ms : later_ms;
}

int pl_schema_check_restored(const struct pl_table *table, struct pl_reason *why)
{
    if (table->origin.fill_id == 0)
        return 0;
    return pl_reason_set(why, PL_EINUSE,
                         "the table %.*s is being restored: wait until it is active, or drop it",
                         NAME(table->name));
}

static int check_name(const struct recovery *r, const char *what)
{
    if (pl_table_name_is_valid(r->request->name))
        return 0;
    return pl_operation_refuse(r->op, PL_EINVALID,
                               "the name of a %s has 3 to 255 of the characters a-z A-Z 0-9 _ . -", what);
}

static int refuse_table(const struct recovery *r)
{
    return pl_operation_refuse(r->op, PL_ENOTABLE, "Table not found: %.*s", NAME(r->op->asked.table_name));
}

static int refuse_backup(const struct recovery *r)
{
    return pl_operation_refuse(r->op, PL_ENOBACKUP, "Backup not found: %u", r->request->backup_id);
}

/* `target` has the rest of its origin. A user's backup never changes, so it needs no cut. */
static int cut(const struct recovery *r, const struct pl_table *source, struct pl_table *target)
{
    struct pl_table_origin *origin = &target->origin;
    struct pl_table *next;
    int rc = set_text(target, &origin->table_name, source->name);

    origin->fill_id = pl_catalog_draw_id(r->catalog, r->change);
    origin->source_id = source->id;
    if (rc != 0 || source->backup.kind == PL_BACKUP_USER)
        return rc;
    rc = copy_next_version(source, &next);
    if (rc != 0)
        return rc;
    origin->cut_version = next->version;
    begin_history(r->catalog, next, next->version, r->change);
    raise_floor(&next->history, origin->at_ms);
    return store(r->catalog, 0, next, r->change);
}

static int check_backup_count(const struct recovery *r)
{
    const struct pl_tables *tables = r->catalog->tables;
    uint32_t count = 0;

    for (uint32_t i = 0; i < tables->backup_count; i++)
        count += tables->backups[i]->backup.kind == PL_BACKUP_USER;
    if (count < PL_BACKUPS_MAX)
        return 0;
    return pl_operation_refuse(r->op, PL_ELIMIT, "a database keeps at most %d backups: delete some first",
                               PL_BACKUPS_MAX);
}

static int reply_with_id(struct pl_operation *op, uint32_t id)
{
    char text[sizeof "{\"backup\":4294967295}"];

    snprintf(text, sizeof text, "{\"backup\":%u}", id);
    op->reply.position = id;
    op->reply.text = pl_arena_copy(&op->arena, pl_str(text));
    return op->reply.text.data == NULL ? PL_ENOMEM : 0;
}

static int create_backup(const struct recovery *r)
{
    const struct pl_table *source = pl_tables_find(r->catalog->tables, r->op->asked.table_name);
    struct pl_table *backup;
    int rc = check_name(r, "backup");

    if (rc != 0 || source == NULL)
        return rc != 0 ? rc : refuse_table(r);
    rc = pl_schema_check_restored(source, pl_operation_why(r->op));
    if (rc == 0)
        rc = pl_schema_check_copied(source, pl_operation_why(r->op));
    if (rc == 0)
        rc =
            pl_schema_check_migrated(source, "be backed up inside the database yet", pl_operation_why(r->op));
    if (rc == 0)
        rc = check_backup_count(r);
    if (rc == 0)
        rc = copy_for_backup(source, &backup);
    if (rc != 0)
        return rc;
    backup->id = pl_catalog_draw_id(r->catalog, r->change);
    backup->recovery_days = 0;
    backup->history = (struct pl_table_history){ 0 };
    backup->origin = (struct pl_table_origin){ .at_ms = r->now_ms };
    backup->backup =
        (struct pl_table_backup){ .kind = PL_BACKUP_USER, .table_id = source->id, .created_ms = r->now_ms };
    rc = set_text(backup, &backup->backup.name, r->request->name);
    if (rc == 0)
        rc = cut(r, source, backup);
    if (rc == 0)
        rc = reply_with_id(r->op, backup->id);
    return store(r->catalog, rc, backup, r->change);
}

/* Permissions go by the table's name, so a backup of another table is not found. NULL: there is none. */
static const struct pl_table *find_backup(const struct recovery *r)
{
    const struct pl_table *backup = pl_tables_find_backup(r->catalog->tables, r->request->backup_id);
    struct pl_bytes name = r->op->asked.table_name;

    return backup != NULL && (name.len == 0 || pl_bytes_equal(name, backup->name)) ? backup : NULL;
}

static int delete_backup(const struct recovery *r)
{
    const struct pl_table *backup = find_backup(r), *reader;

    if (backup == NULL)
        return refuse_backup(r);
    reader = pl_tables_find_reader(r->catalog->tables, backup->id);
    if (reader != NULL && reader->backup.kind == PL_BACKUP_NONE)
        return pl_operation_refuse(
            r->op, PL_EBACKUPINUSE,
            "Backup is being used to restore the table %.*s: wait until that is active, or drop it",
            NAME(reader->name));
    return erase_when_unread(r->catalog, backup, r->change);
}

/* The end of an error's sentence. It is empty unless a dropped table with the same name has the time that was asked for. */
static const char *point_to_dropped(char hint[HINT_BYTES], const struct recovery *r, struct pl_bytes name)
{
    const struct pl_tables *tables = r->catalog->tables;

    for (uint32_t i = tables->backup_count; r->request->has_time && i-- > 0;) {
        const struct pl_table *backup = tables->backups[i];
        struct pl_recovery_window window = pl_recovery_window(backup, r->now_ms);

        if (backup->backup.kind != PL_BACKUP_SYSTEM || !pl_bytes_equal(backup->name, name) ||
            r->request->at_ms < window.earliest_ms || r->request->at_ms > window.latest_ms)
            continue;
        snprintf(hint, HINT_BYTES,
                 ". A dropped table of that name has this time: use RECOVERY RESTORE with BACKUP %u AT %lld",
                 backup->id, (long long)r->request->at_ms);
        return hint;
    }
    return "";
}

static int check_time(const struct recovery *r, const struct pl_table *source)
{
    const struct pl_recovery_request *request = r->request;
    struct pl_recovery_window window = pl_recovery_window(source, client_now_ms(r));
    int64_t oldest_ms =
        pl_recovery_window(source, (r->step_ms > 0 ? r->now_ms : client_now_ms(r)) - GRACE_MS).earliest_ms;
    int64_t beyond_ms = source->backup.kind == PL_BACKUP_NONE ? 1 + r->tolerance_ms : 0;
    char earliest[PL_TIMESTAMP_BYTES], latest[PL_TIMESTAMP_BYTES], asked[PL_TIMESTAMP_BYTES],
        hint[HINT_BYTES];

    if (source->backup.kind == PL_BACKUP_USER)
        return request->has_time
                   ? pl_operation_refuse(r->op, PL_ERESTORETIME,
                                         "this backup has only the state in which it was created")
                   : 0;
    if (source->recovery_days == 0)
        return pl_operation_refuse(r->op, PL_ENORECOVERY,
                                   "Point in time recovery is not enabled for table '%.*s'%s",
                                   NAME(source->name), point_to_dropped(hint, r, source->name));
    if (!request->has_time || (request->at_ms >= oldest_ms && request->at_ms <= window.latest_ms + beyond_ms))
        return 0;
    pl_timestamp_format(window.earliest_ms, earliest);
    pl_timestamp_format(window.latest_ms, latest);
    pl_timestamp_format(request->at_ms, asked);
    return pl_operation_refuse(
        r->op, PL_ERESTORETIME, "the table %.*s can be restored to times from %s to %s, but not to %s%s",
        NAME(source->name), earliest, latest, asked, point_to_dropped(hint, r, source->name));
}

/* A later time in the source's history comes from a wrong clock. */
static int64_t newest_possible_ms(const struct recovery *r, const struct pl_table *source)
{
    const struct pl_history_clock *clock = &r->writer->evaluator->history;
    int64_t now_ms = client_now_ms(r);
    bool is_ahead = clock->ahead_since_ms != 0 && pl_history_clock_is_ahead(clock, now_ms);
    int64_t at_ms = is_ahead && clock->ahead_since_ms < now_ms ? clock->ahead_since_ms : now_ms;

    return source->backup.kind == PL_BACKUP_SYSTEM && source->backup.created_ms < at_ms
               ? source->backup.created_ms
               : at_ms;
}

static int refuse_gap(const struct recovery *r, const struct pl_table *source,
                      const struct pl_history_gap *gap)
{
    char after[PL_TIMESTAMP_BYTES], before[PL_TIMESTAMP_BYTES] = "its end";

    pl_timestamp_format(gap->after_ms, after);
    if (gap->before_ms != INT64_MAX)
        pl_timestamp_format(gap->before_ms, before);
    return pl_operation_refuse(
        r->op, PL_ERESTORETIME,
        "a clock was wrong, the database came from a backup, or the table rejoined its regions, so the "
        "history of %.*s has a gap up to %s: restore a later time, or a time up to %s",
        NAME(source->name), before, after);
}

/* A client that asks for a time beyond a step back does not believe in that step, which is what opened the gap around it. */
static bool is_overruled(const struct recovery *r, const struct pl_history_gap *gap)
{
    return r->step_ms < 0 && client_now_ms(r) == r->now_ms && gap->before_ms > r->now_ms + r->step_ms;
}

/* This group's own history may show a gap that is not stored yet (engine/shard/recovery/history_gaps.h). */
static int check_gaps(const struct recovery *r, const struct pl_table *source)
{
    const struct pl_history_gap *stored = pl_recovery_find_gap(&source->history, r->request->at_ms);
    int64_t slack_ms =
        r->writer->shares_catalog ? PL_HISTORY_AHEAD_MS_MAX : pl_trusted_clock_noise_ms(r->writer->trust);
    struct pl_history_gap found;
    int rc;

    if (stored != NULL && !is_overruled(r, stored))
        return refuse_gap(r, source, stored);
    rc = pl_history_find_gap(r->writer->view->snapshot, &source->history, r->writer->partition_count,
                             newest_possible_ms(r, source), slack_ms, &found);
    if (rc == 0)
        found.after_ms = pl_history_gap_begin_ms(&source->history, found, newest_possible_ms(r, source));
    if (rc == 0 && !r->writer->shares_catalog)
        found.after_ms =
            pl_history_clock_narrow(&r->writer->evaluator->history, found.after_ms,
                                    newest_possible_ms(r, source), pl_clock_monotonic_ns(r->writer->clock));
    if (rc == 0 && r->request->at_ms > found.after_ms)
        return refuse_gap(r, source, &found);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* These would take the restore's writes for those of clients. */
static int check_patched(const struct recovery *r, const struct pl_table *source,
                         const struct pl_table *target)
{
    if (target->ttl_attribute.len > 0 || target->stream != PL_STREAM_OFF || target->region_count > 0 ||
        target->recovery_days != 0)
        return pl_operation_refuse(
            r->op, PL_EINVALID,
            "ttl, stream, regions, recovery_days: set these when the restored table is active");
    return pl_schema_check_keys(source, target, true, pl_operation_why(r->op));
}

static int define_base(const struct pl_table *source, uint32_t migration_count, struct pl_table **out,
                       struct pl_reason *why)
{
    static const char unrestored[] =
        "{\"dynamodb\":{\"tags\":null,\"stream_ms\":null,\"stream_tags\":null,\"replicas\":null}}";
    struct pl_table *copy;
    int rc = copy_for_backup(source, &copy);

    if (rc != 0)
        return rc;
    copy->ttl_attribute = (struct pl_bytes){ 0 };
    copy->stream = PL_STREAM_OFF;
    copy->recovery_days = 0;
    copy->migration_count = migration_count;
    for (uint32_t i = 0; i < migration_count; i++)
        copy->migrations[i].id = 0; /* a definition without a module has only their names */
    rc = pl_schema_patch(copy, pl_str(copy->dynamodb.len > 0 ? unrestored : "{}"), out, why);
    pl_table_unref(copy);
    return rc;
}

/* `*out` may be set after a failure too. */
static int define_target(const struct recovery *r, const struct pl_table *source, uint32_t migration_count,
                         struct pl_table **out)
{
    struct pl_bytes patch = r->request->patch.len > 0 ? r->request->patch : pl_str("{}");
    struct pl_table *base;
    int rc = define_base(source, migration_count, &base, pl_operation_why(r->op));

    if (rc != 0)
        return rc;
    rc = pl_schema_patch(base, patch, out, pl_operation_why(r->op));
    pl_table_unref(base);
    if (rc == 0)
        rc = check_patched(r, source, *out);
    return rc != 0 ? rc : set_text(*out, &(*out)->name, r->request->name);
}

static struct pl_table_origin origin_of(const struct recovery *r, const struct pl_table *source)
{
    int64_t latest_ms = source->backup.kind == PL_BACKUP_NONE ? r->now_ms : source->backup.created_ms;
    /* A time that only a doubted clock has reached is after all writes. It must not become the floor of later ones. */
    bool is_timed = r->request->has_time && (r->step_ms <= 0 || client_now_ms(r) == r->now_ms);

    return (struct pl_table_origin){
        .is_timed = is_timed,
        .at_ms = is_timed ? r->request->at_ms : latest_ms,
        .backup_created_ms = r->request->backup_id != 0 ? source->backup.created_ms : 0,
    };
}

static bool lists_same_migrations(const struct pl_table *a, const struct pl_table *b)
{
    bool same = a->migration_count == b->migration_count;

    for (uint32_t i = 0; i < a->migration_count && same; i++)
        same = pl_bytes_equal(a->migrations[i].name, b->migrations[i].name);
    return same;
}

/* Only for the moment of a drop is it known which items an unfinished migration had changed. `*out` is as for define_target(). */
static int define_with_migrations(const struct recovery *r, const struct pl_table *source,
                                  struct pl_table **out)
{
    struct pl_table_origin origin = origin_of(r, source);
    bool resumes = pl_schema_has_suspended_migrations(source) &&
                   (!origin.is_timed || origin.at_ms >= source->backup.created_ms);
    uint32_t count = source->migration_count;
    int rc = resumes ? 0
                     : pl_schema_count_migrations_at(source, origin.is_timed ? origin.at_ms : INT64_MAX,
                                                     &count, pl_operation_why(r->op));

    if (rc == 0)
        rc = define_target(r, source, count, out);
    if (rc != 0)
        return rc;
    (*out)->origin = origin;
    if (!resumes)
        return 0;
    if (!lists_same_migrations(source, *out))
        return pl_operation_refuse(
            r->op, PL_EINVALID,
            "migrations: the list cannot be changed, because its last one is not finished");
    (*out)->origin.is_timed = false;
    pl_schema_resume_migrations(r->catalog, source, *out, r->change);
    return 0;
}

static int restore(const struct recovery *r)
{
    const struct pl_table *source =
        r->request->backup_id != 0 ? find_backup(r)
                                   : pl_tables_find_recoverable(r->catalog->tables, r->op->asked.table_name);
    struct pl_table *target = NULL;
    int rc = check_name(r, "table");

    if (rc != 0)
        return rc;
    if (source == NULL)
        return r->request->backup_id != 0 ? refuse_backup(r) : refuse_table(r);
    rc = pl_schema_check_copied(source, pl_operation_why(r->op));
    if (rc == 0)
        rc = check_time(r, source);
    if (rc == 0 && r->request->has_time)
        rc = check_gaps(r, source);
    else if (rc == 0 && is_in_gap(&source->history))
        rc = refuse_gap(r, source, &source->history.gaps[source->history.gap_count - 1]);
    if (rc == 0 && pl_tables_find(r->catalog->tables, r->request->name) != NULL)
        rc = pl_operation_refuse(r->op, PL_EEXISTS, "Table already exists: %.*s", NAME(r->request->name));
    if (rc == 0)
        rc = define_with_migrations(r, source, &target);
    if (rc == 0)
        rc = cut(r, source, target);
    /* The items may be from before a unique index was complete, so a backfill must look for duplicates. */
    for (uint32_t i = 0; rc == 0 && i < target->index_count; i++)
        if (target->indexes[i].is_unique || target->indexes[i].has_claims)
            target->indexes[i].state = PL_INDEX_BACKFILLING;
    if (rc == 0)
        rc = pl_schema_create(r->catalog, target, 0, r->now_ms, r->change, pl_operation_why(r->op));
    pl_table_unref(target);
    return rc;
}

int pl_schema_recover(struct pl_catalog *catalog, const struct pl_writer *writer, struct pl_operation *op,
                      int64_t tolerance_ms, struct pl_buf *change)
{
    struct recovery r = { catalog,
                          writer,
                          op,
                          op->asked.recovery,
                          pl_clock_wall_ms(writer->clock),
                          tolerance_ms,
                          change,
                          pl_trusted_clock_step_ms(writer->trust) };

    if (r.request->action == PL_RECOVERY_CREATE_BACKUP)
        return create_backup(&r);
    return r.request->action == PL_RECOVERY_DELETE_BACKUP ? delete_backup(&r) : restore(&r);
}
