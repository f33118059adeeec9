/* SPDX-License-Identifier: MIT */
#include "engine/region/settings.h"

#include "engine/catalog/schema.h"

#include <cjson/cJSON.h>
#include <xxhash.h>

enum extent { OF_MODULE, TO_CREATE, SHARED };

static cJSON *member(const cJSON *object, const char *name)
{
    return cJSON_GetObjectItemCaseSensitive(object, name);
}

static void delete_indexes(cJSON *json, enum extent extent)
{
    cJSON *indexes = member(json, "indexes");

    for (cJSON *index = indexes != NULL ? indexes->child : NULL, *next; index != NULL; index = next) {
        next = index->next;
        if (cJSON_IsObject(member(index, "project")) ||
            (extent == SHARED && member(index, "partition_key") == NULL))
            cJSON_Delete(cJSON_DetachItemViaPointer(indexes, index));
    }
    if (cJSON_GetArraySize(indexes) == 0)
        cJSON_DeleteItemFromObjectCaseSensitive(json, "indexes");
}

/* NULL: no memory. */
static cJSON *part_of(const struct pl_table *table, enum extent extent)
{
    cJSON *json = pl_table_to_json(table);

    pl_table_delete_fields(json, PL_TABLE_FIELD_OF_ONE_REGION);
    if (extent == OF_MODULE) {
        cJSON_DeleteItemFromObjectCaseSensitive(json, "dynamodb");
        return json;
    }
    pl_table_delete_fields(json, PL_TABLE_FIELD_LUA_CODE);
    cJSON_DeleteItemFromObjectCaseSensitive(member(json, "dynamodb"), "tags");
    cJSON_DeleteItemFromObjectCaseSensitive(member(json, "dynamodb"), "stream_ms");
    delete_indexes(json, extent);
    if (extent == SHARED)
        pl_table_delete_fields(json, PL_TABLE_FIELD_FIXED);
    return json;
}

/* Free the result with cJSON_free(). NULL: no memory. */
static char *print(cJSON *json)
{
    char *text = json != NULL ? cJSON_PrintUnformatted(json) : NULL;

    cJSON_Delete(json);
    return text;
}

/* 0: no memory. */
static uint64_t hash_of(const struct pl_table *table, enum extent extent)
{
    char *text = print(part_of(table, extent));
    uint64_t hash = text != NULL ? XXH3_64bits(text, strlen(text)) | 1 : 0;

    cJSON_free(text);
    return hash;
}

static void put_part(struct pl_buf *out, const char *name, const struct pl_table *table, enum extent extent)
{
    char *text = print(part_of(table, extent));

    if (text == NULL)
        out->failed = true;
    else
        pl_message_put_text(out, name, pl_str(text));
    cJSON_free(text);
}

void pl_region_put_definition(struct pl_buf *out, const struct pl_table *table)
{
    put_part(out, "definition", table, TO_CREATE);
}

uint64_t pl_region_module_hash(const struct pl_table *table)
{
    return hash_of(table, OF_MODULE);
}

/* ---- the last change wins ----------------------------------------------------------------------------- */

/* A table that has just joined has no hash, and its settings are older than all others. */
static bool is_stamped(const struct pl_table *table)
{
    struct pl_bytes notes = table->global->notes;

    return notes.len < sizeof(uint64_t) || pl_get_le64(notes.data) == hash_of(table, SHARED);
}

static int note_hash(struct pl_flow *flow, struct pl_global *global, const struct pl_table *table)
{
    uint64_t hash = hash_of(table, SHARED);
    char *notes = pl_arena_alloc(&flow->arena, sizeof hash);

    if (hash == 0 || notes == NULL)
        return PL_ENOMEM;
    pl_put_le64(notes, hash);
    global->notes = pl_bytes(notes, sizeof hash);
    return 0;
}

int pl_region_settings_stamp(struct pl_flow *flow, struct pl_global *global)
{
    const struct pl_table *table = flow->table;
    bool is_founding = global->own == global->founder && global->settings_at.time_us == 0;
    uint64_t changed_us = table->changed_ms > 0 ? (uint64_t)table->changed_ms * 1000 : 0;

    if (is_founding || !is_stamped(table)) {
        global->settings_at.time_us =
            changed_us > global->settings_at.time_us ? changed_us : global->settings_at.time_us + 1;
        global->settings_at.incarnation = global->own;
    }
    return note_hash(flow, global, table);
}

void pl_region_settings_offer(struct pl_flow *flow, const struct pl_region_view *view)
{
    const struct pl_table *table = flow->table;

    if (table != NULL && pl_region_is_related(table->global, view) && !view->has_module &&
        pl_timestamp_compare(table->global->settings_at, view->global.settings_at) > 0 && is_stamped(table))
        put_part(&flow->out, "settings", table, SHARED);
}

/* Turn `to` into a patch (RFC 7396) of `from`, by adding null for all that it lacks. False: no memory. */
static bool add_removals(cJSON *to, const cJSON *from)
{
    const cJSON *old;

    cJSON_ArrayForEach(old, from)
    {
        cJSON *new = member(to, old->string);

        if (new == NULL ? cJSON_AddNullToObject(to, old->string) == NULL
                        : cJSON_IsObject(new) && cJSON_IsObject(old) && !add_removals(new, old))
            return false;
    }
    return true;
}

/* These have members that are not shared, which the removal of the whole would take along. */
static bool keep_objects(cJSON *to, const cJSON *from)
{
    bool has_dynamodb = member(to, "dynamodb") != NULL || member(from, "dynamodb") == NULL;

    return (member(to, "indexes") != NULL || cJSON_AddObjectToObject(to, "indexes") != NULL) &&
           (has_dynamodb || cJSON_AddObjectToObject(to, "dynamodb") != NULL);
}

static int make_patch(struct pl_flow *flow, struct pl_bytes settings, struct pl_bytes *patch)
{
    cJSON *from = part_of(flow->table, SHARED), *to = cJSON_ParseWithLength(settings.data, settings.len);
    int rc = from == NULL ? PL_ENOMEM : cJSON_IsObject(to) ? 0 : PL_EINVALID;
    char *text;

    if (rc == 0) {
        cJSON_DeleteItemFromObjectCaseSensitive(to, "table");
        pl_table_delete_fields(to, PL_TABLE_FIELD_OF_ONE_REGION);
    }
    if (rc == 0 && !(keep_objects(to, from) && add_removals(to, from)))
        rc = PL_ENOMEM;
    cJSON_Delete(from);
    text = print(to);
    if (rc == 0 && text != NULL)
        *patch = pl_arena_copy(&flow->arena, pl_str(text));
    if (rc == 0 && (text == NULL || patch->data == NULL))
        rc = PL_ENOMEM;
    cJSON_free(text);
    return rc;
}

/* The hash is that of the result here. So settings that arrive in another form do not count as a change. */
int pl_region_settings_take(struct pl_flow *flow, const struct pl_region_view *view, struct pl_global *global,
                            struct pl_bytes *patch, struct pl_reason *why)
{
    struct pl_reason cause = { "" };
    struct pl_table *patched = NULL;
    int rc;

    *patch = pl_str("");
    if (view->settings.len == 0 || flow->table->module.len > 0 || !is_stamped(flow->table) ||
        pl_timestamp_compare(view->global.settings_at, global->settings_at) <= 0)
        return 0;
    rc = pl_table_check_text(view->settings, &cause);
    if (rc == 0)
        rc = make_patch(flow, view->settings, patch);
    if (rc == 0)
        rc = pl_schema_patch(flow->table, *patch, &patched, &cause);
    if (rc == 0)
        rc = note_hash(flow, global, patched);
    pl_table_unref(patched);
    if (rc != 0)
        return pl_reason_set(why, rc, "the settings of %.*s in %.*s cannot be used here: %s",
                             PL_SHOWN(flow->name), PL_SHOWN(pl_global_own_region(&view->global)),
                             pl_reason_text(&cause, rc));
    global->settings_at = view->global.settings_at;
    return 0;
}
