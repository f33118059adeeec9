/* SPDX-License-Identifier: MIT */
#include "node/router/describe.h"

#include "model/json/json.h"

#include <cjson/cJSON.h>
#include <stdio.h>

/* Counts are far below 2^53, so a double holds them. */
static bool add_counts(cJSON *to, struct pl_keyspace_size size)
{
    return cJSON_AddNumberToObject(to, "items", (double)size.items) != NULL &&
           cJSON_AddNumberToObject(to, "size_bytes", (double)size.size_bytes) != NULL;
}

static bool add_progress(cJSON *to, const struct pl_description *d, uint32_t id)
{
    return d->filled == NULL ||
           cJSON_AddNumberToObject(to, "items_done", (double)d->filled(d->state, id)) != NULL;
}

static bool add_index(cJSON *to, const struct pl_description *d, uint32_t i)
{
    const struct pl_index *index = &d->table->indexes[i];
    char name[PL_TABLE_NAME_MAX + 1];
    cJSON *at;

    memcpy(name, index->name.data, index->name.len);
    name[index->name.len] = '\0';
    at = cJSON_AddObjectToObject(to, name);
    if (at == NULL || cJSON_AddNumberToObject(at, "id", index->id) == NULL ||
        !add_counts(at, d->sizes[1 + i]))
        return false;
    if (pl_index_fill_id(index) == 0)
        return cJSON_AddStringToObject(at, "state", "active") != NULL;
    /* A rebuild has this state too, because programs wait for its end before they rely on the new entries. */
    if (cJSON_AddStringToObject(at, "state", "backfilling") == NULL ||
        (index->state == PL_INDEX_ACTIVE && cJSON_AddTrueToObject(at, "readable") == NULL))
        return false;
    return add_progress(at, d, pl_index_fill_id(index));
}

static bool add_ttl_state(cJSON *to, const struct pl_description *d)
{
    const struct pl_table *table = d->table;
    cJSON *at;

    if (table->expiry_id == 0)
        return true;
    at = cJSON_AddObjectToObject(to, "ttl_state");
    if (at == NULL || cJSON_AddStringToObject(at, "state", table->expiry_filling ? "filling" : "on") == NULL)
        return false;
    return !table->expiry_filling || add_progress(at, d, table->expiry_id);
}

static bool add_global(cJSON *to, const struct pl_global *global)
{
    struct pl_bytes region = pl_global_own_region(global);
    char name[PL_REGION_NAME_MAX + 1] = { 0 };
    cJSON *at = cJSON_AddObjectToObject(to, "global");

    memcpy(name, region.data, region.len);
    return at != NULL && cJSON_AddStringToObject(at, "state", pl_global_state_name(global->state)) != NULL &&
           (region.len == 0 || cJSON_AddStringToObject(at, "region", name) != NULL);
}

static bool add_text(cJSON *to, const char *name, struct pl_bytes text)
{
    char ended[2 * PL_TABLE_NAME_MAX];

    snprintf(ended, sizeof ended, "%.*s", (int)text.len, text.len > 0 ? text.data : "");
    return cJSON_AddStringToObject(to, name, ended) != NULL;
}

static bool add_time(cJSON *to, const char *name, int64_t at_ms)
{
    return cJSON_AddNumberToObject(to, name, (double)at_ms) != NULL;
}

static bool add_window(cJSON *to, struct pl_recovery_window window)
{
    return add_time(to, "earliest_ms", window.earliest_ms) && add_time(to, "latest_ms", window.latest_ms);
}

static bool add_origin(cJSON *to, const struct pl_table_origin *origin)
{
    return add_text(to, "table", origin->table_name) && add_time(to, "at_ms", origin->at_ms) &&
           (origin->backup_created_ms == 0 ||
            cJSON_AddNumberToObject(to, "backup", origin->source_id) != NULL);
}

static bool add_backup(cJSON *to, const struct pl_table *table)
{
    const struct pl_table_backup *backup = &table->backup;
    bool is_system = backup->kind == PL_BACKUP_SYSTEM;

    return cJSON_AddNumberToObject(to, "id", table->id) != NULL && add_text(to, "name", backup->name) &&
           add_text(to, "table", table->name) &&
           add_text(to, "type", pl_str(is_system ? "system" : "user")) &&
           add_text(to, "state", pl_str(table->origin.fill_id != 0 ? "creating" : "available")) &&
           add_time(to, "created_ms", backup->created_ms) &&
           (!is_system || (add_time(to, "expires_ms", backup->expires_ms) &&
                           add_time(to, "earliest_ms", pl_recovery_window(table, 0).earliest_ms)));
}

/* cJSON fails to add a member to NULL, so a missing object needs no test of its own. */
static bool add_recovery(cJSON *to, const struct pl_description *d)
{
    const struct pl_table *table = d->table;

    if (table->recovery_days != 0 &&
        !add_window(cJSON_AddObjectToObject(to, "recovery"), pl_recovery_window(table, d->now_ms)))
        return false;
    if (table->backup.kind != PL_BACKUP_NONE)
        return add_backup(cJSON_AddObjectToObject(to, "backup"), table);
    return table->origin.source_id == 0 ||
           add_origin(cJSON_AddObjectToObject(to, "restored_from"), &table->origin);
}

static bool add_state(cJSON *to, const struct pl_description *d)
{
    const struct pl_table *table = d->table;
    cJSON *indexes;

    if (cJSON_AddNumberToObject(to, "id", table->id) == NULL ||
        cJSON_AddStringToObject(to, "state", table->origin.fill_id != 0 ? "restoring" : "active") == NULL ||
        cJSON_AddNumberToObject(to, "created_ms", (double)table->created_ms) == NULL ||
        !add_counts(to, d->sizes[0]) || !add_ttl_state(to, d) || !add_recovery(to, d) ||
        (table->global != NULL && !add_global(to, table->global)) ||
        (d->is_incomplete && cJSON_AddTrueToObject(to, "counts_incomplete") == NULL))
        return false;
    if (table->index_count == 0 || table->backup.kind != PL_BACKUP_NONE)
        return true;
    indexes = cJSON_AddObjectToObject(to, "index_state");
    if (indexes == NULL)
        return false;
    for (uint32_t i = 0; i < table->index_count; i++)
        if (!add_index(indexes, d, i))
            return false;
    return true;
}

/* Takes `json`. */
static int print(cJSON *json, bool is_complete, struct pl_buf *out)
{
    char *text = is_complete ? cJSON_PrintUnformatted(json) : NULL;
    int rc = PL_ENOMEM;

    if (text != NULL) {
        pl_buf_append_bytes(out, pl_str(text));
        rc = pl_buf_status(out);
    }
    cJSON_free(text);
    cJSON_Delete(json);
    return rc;
}

int pl_describe_table(const struct pl_description *description, struct pl_buf *out)
{
    cJSON *json = pl_table_to_json(description->table);

    return print(json, json != NULL && add_state(json, description), out);
}

int pl_describe_backups(const struct pl_tables *tables, struct pl_bytes table_name, struct pl_buf *out)
{
    cJSON *json = cJSON_CreateObject(), *list = cJSON_AddArrayToObject(json, "backups");
    bool is_complete = list != NULL;

    for (uint32_t i = 0; i < tables->backup_count && is_complete; i++) {
        const struct pl_table *backup = tables->backups[i];
        cJSON *entry;

        if (backup->backup.kind == PL_BACKUP_REMAINS ||
            (table_name.len > 0 && !pl_bytes_equal(backup->name, table_name)))
            continue;
        entry = cJSON_CreateObject();
        is_complete = cJSON_AddItemToArray(list, entry) && add_backup(entry, backup);
    }
    if (is_complete && list->child == NULL && table_name.len > 0 &&
        pl_tables_find(tables, table_name) == NULL) {
        cJSON_Delete(json);
        return PL_ENOTABLE;
    }
    return print(json, is_complete, out);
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
