/* SPDX-License-Identifier: MIT */
#include "route/describe.h"

#include "model/json/json.h"

#include <cjson/cJSON.h>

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

static bool add_state(cJSON *to, const struct pl_description *d)
{
    const struct pl_table *table = d->table;
    cJSON *indexes;

    if (cJSON_AddNumberToObject(to, "id", table->id) == NULL ||
        cJSON_AddStringToObject(to, "state", "active") == NULL ||
        cJSON_AddNumberToObject(to, "created_ms", (double)table->created_ms) == NULL ||
        !add_counts(to, d->sizes[0]) || !add_ttl_state(to, d) ||
        (table->global != NULL && !add_global(to, table->global)) ||
        (d->is_incomplete && cJSON_AddTrueToObject(to, "counts_incomplete") == NULL))
        return false;
    if (table->index_count == 0)
        return true;
    indexes = cJSON_AddObjectToObject(to, "index_state");
    if (indexes == NULL)
        return false;
    for (uint32_t i = 0; i < table->index_count; i++)
        if (!add_index(indexes, d, i))
            return false;
    return true;
}

int pl_describe_table(const struct pl_description *description, struct pl_buf *out)
{
    cJSON *json = pl_table_to_json(description->table);
    char *text = NULL;
    int rc = PL_ENOMEM;

    if (json != NULL && add_state(json, description))
        text = cJSON_PrintUnformatted(json);
    if (text != NULL) {
        pl_buf_append_bytes(out, pl_str(text));
        rc = pl_buf_status(out);
    }
    cJSON_free(text);
    cJSON_Delete(json);
    return rc;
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
