/* SPDX-License-Identifier: MIT */
#include "engine/catalog/schema_migration.h"

#include "base/feature.h"
#include "base/timestamp.h"
#include "model/definition_reader.h"

#define NAME(bytes) (int)(bytes).len, (bytes).data

static const struct pl_migration *find(const struct pl_table *table, struct pl_bytes name)
{
    for (uint32_t i = 0; i < table->migration_count; i++)
        if (pl_bytes_equal(table->migrations[i].name, name))
            return &table->migrations[i];
    return NULL;
}

static bool has_name(const struct pl_table *table, struct pl_bytes name)
{
    return find(table, name) != NULL;
}

/* The migration of `current` with the function of `added`. NULL if there is none, or if `table` lists one such beside it. */
static const struct pl_migration *find_renamed(const struct pl_table *current, const struct pl_table *table,
                                               const struct pl_migration *added)
{
    const struct pl_migration *found = NULL;

    for (uint32_t i = 0; added->code_hash != 0 && i < current->migration_count; i++) {
        if (current->migrations[i].code_hash != added->code_hash)
            continue;
        found = &current->migrations[i];
        if (has_name(table, found->name))
            return NULL;
    }
    return found;
}

/* `added` is in the list of `table`, and not in that of `current`. */
static int check_added(const struct pl_table *current, const struct pl_table *table,
                       const struct pl_migration *added, struct pl_reason *why)
{
    const struct pl_migration *old = find_renamed(current, table, added);

    if (old != NULL && old->id == 0)
        return pl_reason_set(why, PL_EINVALID,
                             "migrations: %.*s has the function of the finished migration %.*s, so it would "
                             "change the items again: restore the old name, or list both to run it again",
                             NAME(added->name), NAME(old->name));
    if (added + 1 < table->migrations + table->migration_count && has_name(current, added[1].name))
        return pl_reason_set(why, PL_EINVALID,
                             "migrations: the new migration %.*s would run after %.*s, which was loaded "
                             "earlier: list it last",
                             NAME(added->name), NAME(added[1].name));
    old = current->migration_count > 0 ? &current->migrations[current->migration_count - 1] : NULL;
    if (old != NULL && old->id == 0 && !has_name(table, old->name))
        return pl_reason_set(why, PL_EINVALID,
                             "migrations: the new migration %.*s takes the place of the finished migration "
                             "%.*s, and would change all items again: restore the old name, or list { name = "
                             "\"%.*s\" } before it",
                             NAME(added->name), NAME(old->name), NAME(old->name));
    return 0;
}

/* Only a module's `run` gives a migration a hash. */
int pl_schema_check_migrations(const struct pl_table *current, const struct pl_table *table,
                               struct pl_reason *why)
{
    int rc = 0;

    for (uint32_t i = 0; rc == 0 && i < table->migration_count; i++) {
        const struct pl_migration *m = &table->migrations[i], *old = find(current, m->name);

        if (m->code_hash == 0 && (old == NULL || old->id != 0))
            rc = pl_reason_set(
                why, PL_EINVALID,
                "migrations: %.*s needs the function run, because the table has not finished it",
                NAME(m->name));
        else if (old == NULL)
            rc = check_added(current, table, m, why);
    }
    return rc;
}

bool pl_schema_migration_was_edited(const struct pl_table *current, const struct pl_migration *listed)
{
    const struct pl_migration *old = find(current, listed->name);

    return old != NULL && old->id == 0 && old->code_hash != 0 && listed->code_hash != 0 &&
           old->code_hash != listed->code_hash;
}

int pl_schema_check_rollback(const struct pl_table *current, const struct pl_table *table,
                             struct pl_reason *why)
{
    const struct pl_migration *last =
        current->migration_count > 0 ? &current->migrations[current->migration_count - 1] : NULL;

    if (last == NULL || last->id != 0 || has_name(table, last->name))
        return 0;
    return pl_reason_set(
        why, PL_EINVALID,
        "migrations: the items of %.*s have passed the migration %.*s, which this module lacks. "
        "If its code is right for their new shape, list { name = \"%.*s\" }",
        NAME(current->name), NAME(last->name), NAME(last->name));
}

/*
 * A change of a table draws the ids of its indexes before that of its migrations. An index with claims refuses new values until it is
 * filled, so it never waits. It meets a migration only after a restore or a salvage.
 */
bool pl_schema_index_follows_migration(const struct pl_table *table, const struct pl_index *index)
{
    uint32_t fill_id = pl_index_fill_id(index), migration_id = pl_table_migration_id(table);

    return fill_id != 0 && migration_id != 0 && !index->has_claims &&
           (fill_id < migration_id || index->projection == PL_PROJECT_FUNCTION);
}

int pl_schema_check_overlap(const struct pl_table *current, const struct pl_table *table,
                            struct pl_reason *why)
{
    for (uint32_t i = 0; i < table->index_count && pl_table_migration_id(table) != 0; i++) {
        const struct pl_index *index = &table->indexes[i], *old = pl_table_index(current, index->name);
        bool is_new = old == NULL || old->id != index->id ||
                      pl_table_migration_id(current) != pl_table_migration_id(table);

        if (index->has_claims && index->state == PL_INDEX_BACKFILLING && is_new)
            return pl_reason_set(
                why, PL_EINVALID,
                "indexes.%.*s: a unique index cannot be filled while the migration %.*s of %.*s "
                "runs: load one of them first, and the other when that has finished",
                NAME(index->name), NAME(table->migrations[table->migration_count - 1].name),
                NAME(table->name));
    }
    return 0;
}

uint32_t pl_schema_due_fill_id(const struct pl_table *table, const struct pl_index *index)
{
    return pl_schema_index_follows_migration(table, index) ? 0 : pl_index_fill_id(index);
}

static int check_listed(const struct pl_table *current, const struct pl_table *table, struct pl_reason *why)
{
    for (uint32_t i = 0; i < current->migration_count; i++) {
        const struct pl_migration *old = &current->migrations[i];

        if (old->id != 0 && (!pl_table_is_defined_by_module(table) || !has_name(table, old->name)))
            return pl_reason_set(
                why, PL_EINVALID,
                "migrations: %.*s of the table %.*s is not finished, so it must stay in the "
                "list. To leave the remaining items as they are, make its run return nothing",
                NAME(old->name), NAME(current->name));
    }
    return 0;
}

/* The floor gives all later writes at least this time, so a restore to an earlier one has none of them. */
static struct pl_migration begin(struct pl_catalog *catalog, struct pl_table *table, int64_t now_ms,
                                 struct pl_buf *change)
{
    int64_t begun_ms = now_ms > table->history.floor_ms ? now_ms : table->history.floor_ms;

    if (table->history.id != 0)
        table->history.floor_ms = begun_ms;
    return (struct pl_migration){ .id = pl_catalog_draw_id(catalog, change), .begun_ms = begun_ms };
}

int pl_schema_carry_over_migrations(struct pl_catalog *catalog, const struct pl_table *current,
                                    struct pl_table *table, int64_t now_ms, struct pl_buf *change,
                                    struct pl_reason *why)
{
    struct pl_migration *all, added = { 0 };
    uint32_t count = 0;
    int rc = check_listed(current, table, why);

    if (rc != 0 || current->migration_count + table->migration_count == 0)
        return rc;
    all = pl_arena_zalloc(&table->arena, current->migration_count + table->migration_count, sizeof *all);
    if (all == NULL)
        return PL_ENOMEM;
    for (; count < current->migration_count; count++) {
        const struct pl_migration *listed = find(table, current->migrations[count].name);

        all[count] = current->migrations[count];
        if (listed != NULL && (all[count].id != 0 || all[count].code_hash == 0))
            all[count].code_hash = listed->code_hash;
        all[count].name = pl_arena_copy(&table->arena, all[count].name);
        if (all[count].name.data == NULL)
            return PL_ENOMEM;
    }
    for (uint32_t i = 0; i < table->migration_count; i++) {
        if (has_name(current, table->migrations[i].name))
            continue;
        if (pl_table_is_defined_by_module(table) && table->global != NULL)
            return pl_reason_set(why, PL_EINVALID, "migrations: %.*s " PL_MIGRATION_IN_REGIONS,
                                 NAME(table->name));
        if (pl_table_is_defined_by_module(table) && added.id == 0)
            added = begin(catalog, table, now_ms, change);
        added.name = table->migrations[i].name;
        added.code_hash = table->migrations[i].code_hash;
        all[count++] = added;
    }
    table->migrations = all;
    table->migration_count = count;
    return 0;
}

int pl_schema_discard_migrations(struct pl_catalog *catalog, const struct pl_table *table,
                                 struct pl_buf *change)
{
    int rc = 0;

    for (uint32_t i = 0; i < table->migration_count && rc == 0; i++)
        if (table->migrations[i].id != 0 &&
            (i == 0 || table->migrations[i - 1].id != table->migrations[i].id))
            rc = pl_catalog_add_garbage(catalog, table->migrations[i].id, PL_KIND_MIGRATION, change);
    return rc;
}

void pl_schema_suspend_migrations(struct pl_table *backup, int64_t now_ms)
{
    for (uint32_t i = 0; i < backup->migration_count; i++)
        if (backup->migrations[i].id != 0)
            backup->migrations[i].ended_ms = now_ms > 0 ? now_ms : 1;
}

/* An older release has discarded the progress at the drop, and left `ended_ms` at 0. */
bool pl_schema_has_suspended_migrations(const struct pl_table *backup)
{
    return pl_table_migration_id(backup) != 0 &&
           backup->migrations[backup->migration_count - 1].ended_ms != 0;
}

void pl_schema_resume_migrations(struct pl_catalog *catalog, const struct pl_table *backup,
                                 struct pl_table *target, struct pl_buf *change)
{
    for (uint32_t i = 0; i < backup->migration_count; i++) {
        const struct pl_migration *from = &backup->migrations[i];
        struct pl_migration *to = &target->migrations[i];

        if (from->id == 0)
            continue;
        to->id = i > 0 && from[-1].id == from->id ? to[-1].id : pl_catalog_draw_id(catalog, change);
        to->begun_ms = from->begun_ms;
    }
}

int pl_schema_finish_migrations(struct pl_catalog *catalog, const struct pl_table *table, int64_t ended_ms,
                                struct pl_buf *change)
{
    struct pl_table *copy;
    int rc = pl_schema_discard_migrations(catalog, table, change);

    if (rc == 0)
        rc = pl_table_copy(table, &copy);
    if (rc != 0)
        return rc;
    copy->version++;
    for (struct pl_migration *m = copy->migrations; m < copy->migrations + copy->migration_count; m++) {
        if (m->id != 0)
            m->ended_ms = ended_ms > m->begun_ms ? ended_ms : m->begun_ms;
        m->id = 0;
    }
    rc = pl_catalog_set_table(catalog, copy, pl_catalog_code(catalog, copy->id), change);
    pl_table_unref(copy);
    return rc;
}

int pl_schema_check_migrated(const struct pl_table *table, const char *action, struct pl_reason *why)
{
    if (pl_table_migration_id(table) == 0)
        return 0;
    return pl_reason_set(why, PL_EINUSE,
                         "the migration %.*s of the table %.*s is not finished, so it cannot %s",
                         NAME(table->migrations[table->migration_count - 1].name), NAME(table->name), action);
}

int pl_schema_count_migrations_at(const struct pl_table *table, int64_t at_ms, uint32_t *out,
                                  struct pl_reason *why)
{
    char begun[PL_TIMESTAMP_BYTES], ended[PL_TIMESTAMP_BYTES] = "its end";

    for (*out = 0; *out < table->migration_count && table->migrations[*out].begun_ms <= at_ms; ++*out) {
        const struct pl_migration *m = &table->migrations[*out];

        if (m->id == 0 && m->ended_ms <= at_ms)
            continue;
        pl_timestamp_format(m->begun_ms, begun);
        if (m->id == 0)
            pl_timestamp_format(m->ended_ms, ended);
        return pl_reason_set(why, PL_ERESTORETIME,
                             "the migration %.*s was changing the table %.*s at that time: restore a time "
                             "before %s, or from %s on",
                             NAME(m->name), NAME(table->name), begun, ended);
    }
    return 0;
}
