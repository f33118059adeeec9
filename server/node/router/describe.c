/* SPDX-License-Identifier: MIT */
#include "node/router/describe.h"

#include "model/json/json.h"
#include "model/json/tree.h"

/* Counts are far below 2^53, so a double holds them. */
static void add_counts(cJSON *to, struct pl_keyspace_size size)
{
    pl_json_add_number(to, "items", size.items);
    pl_json_add_number(to, "size_bytes", size.size_bytes);
}

static void add_progress(cJSON *to, const struct pl_description *d, uint32_t i)
{
    const struct pl_keyspace_size *progress =
        &d->sizes[pl_describe_first_progress(d->table) + PL_PROGRESS_SIZES * i];

    pl_json_add_number(to, "items_done", progress[PL_ITEMS_DONE].items);
    if (progress[PL_GROUPS_SORTING].items + progress[PL_GROUPS_STORING].items == 0)
        return;
    pl_json_add_text(to, "phase", progress[PL_GROUPS_SORTING].items > 0 ? "sorting" : "storing");
    pl_json_add_number(to, "items_read", progress[PL_ITEMS_READ].items);
}

static void add_index(cJSON *to, const struct pl_description *d, uint32_t i)
{
    const struct pl_index *index = &d->table->indexes[i];
    int64_t shared =
        index->has_claims || index->is_unique ? d->sizes[pl_describe_first_shared(d->table) + i].items : 0;
    cJSON *at = pl_json_add_named_object(to, index->name);

    pl_json_add_number(at, "id", index->id);
    add_counts(at, d->sizes[1 + i]);
    if (pl_index_unfinished_fill_id(index) == 0 && shared > 0) {
        pl_json_add_text(at, "state", "duplicates");
        pl_json_add_if_true(at, "readable", true);
        pl_json_add_number(at, "duplicate_values", shared);
        return;
    }
    if (pl_index_unfinished_fill_id(index) == 0) {
        pl_json_add_text(at, "state", "active");
        return;
    }
    /* A rebuild has the state "backfilling" too, because programs wait for its end before they rely on the new entries. */
    pl_json_add_text(at, "state",
                     index->has_duplicates        ? "duplicates"
                     : pl_index_is_stopped(index) ? "stopped"
                                                  : "backfilling");
    pl_json_add_if_true(at, "readable", index->state == PL_INDEX_ACTIVE);
    if (!pl_index_is_stopped(index))
        add_progress(at, d, i);
}

static void add_ttl_state(cJSON *to, const struct pl_description *d)
{
    pl_json_add_text(to, "state", d->table->expiry_filling ? "filling" : "on");
    if (d->table->expiry_filling && d->filled != NULL)
        pl_json_add_number(to, "items_done", d->filled(d->state, d->table->expiry_id).items_done);
}

/* Unfinished migrations share one walk. */
static void add_migrations(cJSON *to, const struct pl_description *d)
{
    const struct pl_table *table = d->table;

    for (uint32_t i = 0; i < table->migration_count; i++) {
        cJSON *at = pl_json_add_named_object(to, table->migrations[i].name);
        struct pl_keyspace_size progress;

        if (table->migrations[i].id == 0) {
            pl_json_add_text(at, "state", "finished");
            continue;
        }
        progress = d->sizes[1 + table->index_count];
        pl_json_add_text(at, "state", progress.size_bytes > 0 ? "stopped" : "running");
        pl_json_add_number(at, "items_done", progress.items);
        if (progress.size_bytes > 0 && d->migration_error.len > 0)
            pl_json_add_bytes(at, "error", d->migration_error);
    }
}

static void add_global(cJSON *to, const struct pl_global *global)
{
    struct pl_bytes region = pl_global_own_region(global);

    pl_json_add_text(to, "state", pl_global_state_name(global->state));
    if (region.len > 0)
        pl_json_add_bytes(to, "region", region);
}

static void add_origin(cJSON *to, const struct pl_table_origin *origin)
{
    pl_json_add_bytes(to, "table", origin->table_name);
    pl_json_add_number(to, "at_ms", origin->at_ms);
    if (origin->backup_created_ms != 0)
        pl_json_add_number(to, "backup", origin->source_id);
}

static void add_backup(cJSON *to, const struct pl_table *table)
{
    const struct pl_table_backup *backup = &table->backup;
    bool is_system = backup->kind == PL_BACKUP_SYSTEM;

    pl_json_add_number(to, "id", table->id);
    pl_json_add_bytes(to, "name", backup->name);
    pl_json_add_bytes(to, "table", table->name);
    pl_json_add_text(to, "type", is_system ? "system" : "user");
    pl_json_add_text(to, "state", table->origin.fill_id != 0 ? "creating" : "available");
    pl_json_add_number(to, "created_ms", backup->created_ms);
    if (is_system) {
        pl_json_add_number(to, "expires_ms", backup->expires_ms);
        pl_json_add_number(to, "earliest_ms", pl_recovery_window(table, 0).earliest_ms);
    }
}

static void add_recovery(cJSON *to, const struct pl_description *d)
{
    const struct pl_table *table = d->table;

    if (table->recovery_days != 0) {
        struct pl_recovery_window window = pl_recovery_window(table, d->now_ms);
        cJSON *at = pl_json_add_object(to, "recovery");

        pl_json_add_number(at, "earliest_ms", window.earliest_ms);
        pl_json_add_number(at, "latest_ms", window.latest_ms);
    }
    if (table->backup.kind != PL_BACKUP_NONE)
        add_backup(pl_json_add_object(to, "backup"), table);
    else if (table->origin.source_id != 0)
        add_origin(pl_json_add_object(to, "restored_from"), &table->origin);
}

static void add_state(cJSON *to, const struct pl_description *d)
{
    const struct pl_table *table = d->table;
    cJSON *indexes;

    pl_json_add_number(to, "id", table->id);
    pl_json_add_text(to, "state", table->origin.fill_id != 0 ? "restoring" : "active");
    pl_json_add_number(to, "created_ms", table->created_ms);
    add_counts(to, d->sizes[0]);
    if (table->expiry_id != 0 && !table->is_schedule)
        add_ttl_state(pl_json_add_object(to, "ttl_state"), d);
    if (table->migration_count > 0 && table->backup.kind == PL_BACKUP_NONE)
        add_migrations(pl_json_add_object(to, "migration_state"), d);
    add_recovery(to, d);
    if (table->global != NULL)
        add_global(pl_json_add_object(to, "global"), table->global);
    if (d->lacks_space)
        pl_json_add_text(to, "waits_for", "disk space");
    pl_json_add_if_true(to, "counts_incomplete", d->is_incomplete);
    if (pl_table_index_at(table, 0) == NULL || table->backup.kind != PL_BACKUP_NONE)
        return;
    indexes = pl_json_add_object(to, "index_state");
    for (uint32_t i = 0; i < table->index_count; i++)
        add_index(indexes, d, i);
    for (uint32_t i = 0; i < table->text_index_count; i++)
        pl_json_add_text(pl_json_add_named_object(indexes, table->text_indexes[i].name), "state", "active");
}

int pl_describe_table(const struct pl_description *description, struct pl_buf *out)
{
    cJSON *json = pl_table_to_json(description->table);

    add_state(json, description);
    return pl_json_print_and_delete(json, out);
}

int pl_describe_backups(const struct pl_tables *tables, struct pl_bytes table_name, struct pl_buf *out)
{
    cJSON *json = cJSON_CreateObject(), *list = pl_json_add_array(json, "backups");

    for (uint32_t i = 0; i < tables->backup_count; i++) {
        const struct pl_table *backup = tables->backups[i];

        if (backup->backup.kind != PL_BACKUP_REMAINS &&
            (table_name.len == 0 || pl_bytes_equal(backup->name, table_name)))
            add_backup(pl_json_add_object(list, NULL), backup);
    }
    if (pl_json_status(list) == 0 && list->child == NULL && table_name.len > 0 &&
        pl_tables_find(tables, table_name) == NULL) {
        cJSON_Delete(json);
        return PL_ENOTABLE;
    }
    return pl_json_print_and_delete(json, out);
}

int pl_describe_tables(const struct pl_tables *tables, struct pl_buf *out)
{
    pl_buf_append_bytes(out, pl_str("{\"tables\":["));
    for (uint32_t i = 0; i < tables->count; i++) {
        if (i > 0)
            pl_buf_append_byte(out, ',');
        pl_json_write_string(out, tables->tables[i]->name);
    }
    pl_buf_append_bytes(out, pl_str("]}"));
    return pl_buf_status(out);
}
