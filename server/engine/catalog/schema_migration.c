/* SPDX-License-Identifier: MIT */
#include "engine/catalog/schema_migration.h"

#include "base/timestamp.h"
#include "model/definition_reader.h"

#define NAME(bytes) (int)(bytes).len, (bytes).data

static bool has_name(const struct pl_table *table, struct pl_bytes name)
{
    for (uint32_t i = 0; i < table->migration_count; i++)
        if (pl_bytes_equal(table->migrations[i].name, name))
            return true;
    return false;
}

static int check_listed(const struct pl_table *current, const struct pl_table *table, struct pl_reason *why)
{
    for (uint32_t i = 0; i < current->migration_count; i++) {
        const struct pl_migration *old = &current->migrations[i];

        if (old->id != 0 && (table->module.len == 0 || !has_name(table, old->name)))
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
        all[count] = current->migrations[count];
        all[count].name = pl_arena_copy(&table->arena, all[count].name);
        if (all[count].name.data == NULL)
            return PL_ENOMEM;
    }
    for (uint32_t i = 0; i < table->migration_count; i++) {
        if (has_name(current, table->migrations[i].name))
            continue;
        if (table->module.len > 0 && table->global != NULL)
            return pl_reason_set(why, PL_EINVALID, "migrations: %.*s " PL_MIGRATION_IN_REGIONS,
                                 NAME(table->name));
        if (table->module.len > 0 && added.id == 0)
            added = begin(catalog, table, now_ms, change);
        added.name = table->migrations[i].name;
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
