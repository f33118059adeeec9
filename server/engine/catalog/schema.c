/* SPDX-License-Identifier: MIT */
#include "engine/catalog/schema.h"

#include "engine/catalog/schema_attach.h"
#include "engine/catalog/schema_migration.h"
#include "engine/catalog/schema_recovery.h"
#include "engine/catalog/schema_region.h"
#include "engine/catalog/schema_triggers.h"
#include "engine/records/claim.h"
#include "model/enforcement.h"

#include <cjson/cJSON.h>

#define NAME(bytes) (int)(bytes).len, (bytes).data

enum { DEFINITION_BYTES_MAX = 1 << 20, PATCH_FIELDS_MAX = 10000 };

static int merge(cJSON *target, cJSON *patch);

/* ---- from JSON -------------------------------------------------------------------------------------- */

static int parse_json(struct pl_bytes text, cJSON **out, struct pl_reason *why)
{
    cJSON *json;
    int rc;

    if (text.len > DEFINITION_BYTES_MAX)
        return pl_reason_set(why, PL_EINVALID, "a definition has at most %d bytes", DEFINITION_BYTES_MAX);
    rc = pl_table_check_text(text, why);
    if (rc != 0)
        return rc;
    json = cJSON_ParseWithLength(text.data, text.len);
    if (json == NULL)
        return PL_ENOMEM; /* it is sound JSON, so only memory can be missing */
    if (!cJSON_IsObject(json)) {
        cJSON_Delete(json);
        return pl_reason_set(why, PL_EINVALID, "a definition is a JSON object");
    }
    *out = json;
    return 0;
}

int pl_schema_parse(struct pl_bytes text, struct pl_table **out, struct pl_reason *why)
{
    return pl_table_from_text(text, false, out, why);
}

/* One member of a patch, already detached from it: merged, removed or put in place. Takes `member`. */
static int merge_member(cJSON *target, cJSON *member)
{
    cJSON *old = cJSON_GetObjectItemCaseSensitive(target, member->string);
    int rc = 0;

    if (cJSON_IsObject(member)) {
        /* Merge even when there is no old value: the patch may contain nulls, which must not be stored. */
        if (!cJSON_IsObject(old)) {
            cJSON_DeleteItemFromObjectCaseSensitive(target, member->string);
            old = cJSON_AddObjectToObject(target, member->string);
        }
        rc = old != NULL ? merge(old, member) : PL_ENOMEM;
        cJSON_Delete(member);
        return rc;
    }
    cJSON_DeleteItemFromObjectCaseSensitive(target, member->string);
    if (cJSON_IsNull(member) || !cJSON_AddItemToObject(target, member->string, member)) {
        rc = cJSON_IsNull(member) ? 0 : PL_ENOMEM;
        cJSON_Delete(member);
    }
    return rc;
}

/* RFC 7396: null removes a member, an object is merged, everything else replaces. Empties `patch`. */
static int merge(cJSON *target, cJSON *patch)
{
    int rc = 0;

    while (patch->child != NULL && rc == 0)
        rc = merge_member(target, cJSON_DetachItemViaPointer(patch, patch->child));
    return rc;
}

/* The merge looks each of these up among its neighbours, while no table can be written. Lists are replaced whole. */
static size_t count_fields(const cJSON *patch)
{
    size_t count = 0;

    for (const cJSON *field = cJSON_IsObject(patch) ? patch->child : NULL; field != NULL; field = field->next)
        count += 1 + count_fields(field);
    return count;
}

/*
 * A patch cannot change the functions of an attached module, so they are put back afterwards. Triggers read only the current
 * stream, and no group knows the backlogs of the others. So the stream must stay even if the triggers seem to have caught up.
 */
static int read_patched(const struct pl_table *table, const cJSON *json, struct pl_table **out,
                        struct pl_reason *why)
{
    struct pl_table *patched = NULL;
    int rc = pl_table_from_json(json, false, table->is_attached ? &patched : out, why);

    if (patched != NULL && table->trigger_count > 0 && table->stream != PL_STREAM_OFF &&
        patched->stream == PL_STREAM_OFF)
        rc = pl_reason_set(why, PL_EINVALID,
                           "stream: the triggers of %.*s read it, and would lose their unhandled records. "
                           "When their lag_records is 0, give them as \"drop\" there and reload",
                           NAME(table->module));
    else if (patched != NULL)
        rc = pl_schema_with_functions(patched, table, out);
    pl_table_unref(patched);
    return rc;
}

static int check_no_functions(const struct pl_table *table, const cJSON *patch, struct pl_reason *why)
{
    for (const cJSON *field = patch->child; field != NULL; field = field->next)
        if (pl_table_field_has(field->string, PL_TABLE_FIELD_LUA_CODE))
            return pl_reason_set(why, PL_EINVALID, "%s: it comes from %.*s: change it there and reload",
                                 field->string, NAME(table->module));
    return 0;
}

int pl_schema_patch(const struct pl_table *table, struct pl_bytes patch, struct pl_table **out,
                    struct pl_reason *why)
{
    cJSON *changes = NULL, *whole;
    int rc = parse_json(patch, &changes, why);

    if (rc != 0)
        return rc;
    if (count_fields(changes) > PATCH_FIELDS_MAX) {
        cJSON_Delete(changes);
        return pl_reason_set(why, PL_EINVALID, "a change of a definition has at most %d fields",
                             PATCH_FIELDS_MAX);
    }
    whole = pl_table_to_json(table);
    if (whole == NULL) {
        cJSON_Delete(changes);
        return PL_ENOMEM;
    }
    if (table->is_attached) {
        pl_table_delete_fields(whole, PL_TABLE_FIELD_LUA_CODE);
        rc = check_no_functions(table, changes, why);
    }
    if (rc == 0)
        rc = pl_enforcement_patch(whole, changes);
    if (rc == 0)
        rc = merge(whole, changes);
    cJSON_Delete(changes);
    if (rc == 0) {
        pl_enforcement_forget(whole);
        rc = read_patched(table, whole, out, why);
    }
    cJSON_Delete(whole);
    return rc;
}

/* ---- comparing definitions -------------------------------------------------------------------------- */

static bool same_attributes(const struct pl_key_attribute *a, const struct pl_key_attribute *b,
                            uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (!pl_bytes_equal(a[i].name, b[i].name) || a[i].type != b[i].type)
            return false;
    return true;
}

static bool same_keys(const struct pl_key_schema *a, const struct pl_key_schema *b)
{
    return a->partition_count == b->partition_count && a->sort_count == b->sort_count &&
           same_attributes(a->partition, b->partition, a->partition_count) &&
           same_attributes(a->sort, b->sort, a->sort_count);
}

static bool same_names(const struct pl_bytes *a, const struct pl_bytes *b, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (!pl_bytes_equal(a[i], b[i]))
            return false;
    return true;
}

static bool same_projection(const struct pl_index *a, const struct pl_index *b)
{
    return a->projection == b->projection && a->name_count == b->name_count &&
           same_names(a->names, b->names, a->name_count);
}

/* A search takes the distance function and the projection from the definition, so the entries do not depend on them. */
static bool same_vectors(const struct pl_vector_index *a, const struct pl_vector_index *b)
{
    return a != NULL && b != NULL && pl_bytes_equal(a->attribute, b->attribute) &&
           a->dimensions == b->dimensions && a->filter_count == b->filter_count &&
           same_attributes(a->filters, b->filters, a->filter_count);
}

/* True when the entries stored for `old` are those that `new` would have, unless a function has changed. */
static bool same_entries(const struct pl_index *old, const struct pl_index *new)
{
    if (old->vector != NULL || new->vector != NULL)
        return same_vectors(old->vector, new->vector) && same_keys(&old->keys, &new->keys);
    if ((new->is_unique && !old->is_unique) || (new->has_claims && !old->has_claims))
        return false; /* its values were not counted */
    if (new->is_ranked != old->is_ranked || (new->is_ranked && !new->is_unique && pl_index_is_refilling(old)))
        return false; /* a refill takes its ranks from the counts of the unique values */
    return old->global == new->global && same_keys(&old->keys, &new->keys) && same_projection(old, new);
}

static bool same_function(const struct pl_index *old, const struct pl_index *new, bool same_code)
{
    if (old->input_count != new->input_count || !same_names(old->inputs, new->inputs, old->input_count))
        return false;
    return new->projection != PL_PROJECT_FUNCTION ||
           (pl_bytes_equal(old->name, new->name) && old->version == new->version &&
            (same_code || new->version != 0));
}

/* A vector index may have left out items with a null in a filter that now becomes optional. */
static bool takes_more_nulls(const struct pl_index *old, const struct pl_index *new)
{
    for (uint8_t i = 0; new->vector != NULL && i < new->vector->filter_count; i++)
        if (new->vector->filters[i].is_optional && !old->vector->filters[i].is_optional)
            return true;
    return false;
}

static bool is_kept(const struct pl_index *old, const struct pl_table *table)
{
    for (uint32_t i = 0; i < table->index_count; i++)
        if (table->indexes[i].id == old->id)
            return true;
    return false;
}

/* ---- what a table keeps beside its items, each in a keyspace of its own --------------------------------- */

/* Here and below: `current` is NULL when the table is new. */
static void carry_over_expiry(struct pl_catalog *catalog, const struct pl_table *current,
                              struct pl_table *table, struct pl_buf *change)
{
    if (table->ttl_attribute.len == 0 && !table->is_schedule)
        return;
    if (current != NULL && current->is_schedule == table->is_schedule &&
        pl_bytes_equal(current->ttl_attribute, table->ttl_attribute)) {
        table->expiry_id = current->expiry_id;
        table->expiry_filling = current->expiry_filling;
        return;
    }
    table->expiry_id = pl_catalog_draw_id(catalog, change);
    table->expiry_filling = current != NULL;
}

/*
 * A stream's name is its creation time. A table's new stream must have a later one than its last stream. So
 * when they are made within a millisecond, or the clock was set back, it gets one millisecond more.
 */
static int64_t find_stream_creation(const struct pl_tables *tables, struct pl_bytes name, int64_t now_ms)
{
    int64_t created_ms = now_ms;

    for (uint32_t i = 0; i < tables->closed_stream_count; i++) {
        const struct pl_table *closed = tables->closed_streams[i].table;

        if (closed->stream_created_ms >= created_ms && pl_bytes_equal(closed->name, name))
            created_ms = closed->stream_created_ms + 1;
    }
    return created_ms;
}

/* With another view the stream goes on: each record says which images it has. */
static void carry_over_stream(struct pl_catalog *catalog, const struct pl_table *current,
                              struct pl_table *table, int64_t now_ms, struct pl_buf *change)
{
    if (table->stream == PL_STREAM_OFF)
        return;
    if (current != NULL && current->stream != PL_STREAM_OFF) {
        table->stream_id = current->stream_id;
        table->stream_created_ms = current->stream_created_ms;
        return;
    }
    table->stream_id = pl_catalog_draw_id(catalog, change);
    table->stream_created_ms = find_stream_creation(catalog->tables, table->name, now_ms);
}

static bool has_local_index(const struct pl_table *table)
{
    for (uint32_t i = 0; i < table->index_count; i++)
        if (pl_index_is_local(&table->indexes[i]))
            return true;
    return false;
}

/*
 * A table without local indexes keeps no sizes of collections. With the next local index they are counted
 * again, under another id.
 */
static void carry_over_collections(struct pl_catalog *catalog, const struct pl_table *current,
                                   struct pl_table *table, struct pl_buf *change)
{
    if (!has_local_index(table))
        return;
    table->collection_id = current != NULL && current->collection_id != 0
                               ? current->collection_id
                               : pl_catalog_draw_id(catalog, change);
}

static const struct pl_trigger *find_trigger(const struct pl_table *table, struct pl_bytes name)
{
    for (uint32_t i = 0; i < table->trigger_count; i++)
        if (pl_bytes_equal(table->triggers[i].name, name))
            return &table->triggers[i];
    return NULL;
}

/* A trigger that ran only in another region has skipped the records so far, and its checkpoint may not say so. */
static bool moves_here(const struct pl_table *current, const struct pl_trigger *old,
                       const struct pl_trigger *trigger)
{
    return current->global != NULL && old->region.len > 0 && !pl_bytes_equal(old->region, trigger->region) &&
           !pl_bytes_equal(old->region, pl_global_own_region(current->global));
}

static void carry_over_triggers(struct pl_catalog *catalog, const struct pl_table *current,
                                struct pl_table *table, int64_t now_ms, struct pl_buf *change)
{
    for (uint32_t i = 0; i < table->trigger_count; i++) {
        struct pl_trigger *trigger = &table->triggers[i];
        const struct pl_trigger *old = current == NULL ? NULL : find_trigger(current, trigger->name);

        trigger->id = old != NULL ? old->id : pl_catalog_draw_id(catalog, change);
        trigger->created_ms = old != NULL && !moves_here(current, old, trigger) ? old->created_ms : now_ms;
        trigger->has_unused_flag = old != NULL && old->has_unused_flag;
    }
}

int pl_schema_copy_global(struct pl_table *table, const struct pl_global *global)
{
    struct pl_buf bytes = { 0 };
    int rc;

    table->global = NULL;
    if (global == NULL)
        return 0;
    pl_global_encode(global, &bytes);
    rc = pl_buf_status(&bytes);
    if (rc == 0)
        rc = pl_global_decode(pl_buf_view(&bytes), &table->arena, &table->global);
    pl_buf_deinit(&bytes);
    return rc;
}

/* A definition only wishes for regions. Removing a name from it removes no region, because files differ during a rollout. */
static int carry_over_global(const struct pl_table *current, struct pl_table *table)
{
    table->versions_id = current->versions_id;
    table->versions_filling = current->versions_filling;
    return pl_schema_copy_global(table, current->global);
}

/* ---- changes ---------------------------------------------------------------------------------------- */

int pl_schema_create(struct pl_catalog *catalog, const struct pl_table *definition, uint64_t code_hash,
                     int64_t now_ms, struct pl_buf *change, struct pl_reason *why)
{
    struct pl_table *table;
    int rc;

    if (pl_tables_find(catalog->tables, definition->name) != NULL)
        return pl_reason_set(why, PL_EINUSE, "Table already exists: %.*s", NAME(definition->name));
    rc = pl_table_copy(definition, &table);
    if (rc != 0)
        return rc;
    table->id = pl_catalog_draw_id(catalog, change);
    table->version = 1;
    table->created_ms = table->changed_ms = now_ms;
    for (uint32_t i = 0; i < table->index_count; i++)
        table->indexes[i].id = pl_catalog_draw_id(catalog, change);
    carry_over_expiry(catalog, NULL, table, change);
    carry_over_collections(catalog, NULL, table, change);
    carry_over_stream(catalog, NULL, table, now_ms, change);
    carry_over_triggers(catalog, NULL, table, now_ms, change);
    rc = pl_schema_carry_over_recovery(catalog, NULL, table, now_ms, change);
    if (rc == 0)
        rc = pl_catalog_set_table(catalog, table, code_hash, change);
    pl_table_unref(table);
    return rc;
}

static int discard_expiry(struct pl_catalog *catalog, const struct pl_table *current,
                          const struct pl_table *table, struct pl_buf *change)
{
    if (current->expiry_id == 0 || (table != NULL && table->expiry_id == current->expiry_id))
        return 0;
    return pl_catalog_add_garbage(catalog, current->expiry_id, PL_KIND_EXPIRY, change);
}

/* The closed stream's records stay readable until they are too old. */
static int close_stream(struct pl_catalog *catalog, const struct pl_table *current,
                        const struct pl_table *table, int64_t now_ms, struct pl_buf *change)
{
    struct pl_table *closed;

    if (current->stream_id == 0 || (table != NULL && table->stream_id == current->stream_id))
        return 0;
    closed = pl_tables_find_id(catalog->tables, current->id);
    return pl_catalog_close_stream(catalog, closed, now_ms, change);
}

static int discard_triggers(struct pl_catalog *catalog, const struct pl_table *current,
                            const struct pl_table *table, struct pl_buf *change)
{
    int rc = 0;

    for (uint32_t i = 0; i < current->trigger_count && rc == 0; i++)
        if (table == NULL || find_trigger(table, current->triggers[i].name) == NULL)
            rc = pl_catalog_add_garbage(catalog, current->triggers[i].id, PL_KIND_TRIGGER, change);
    return rc;
}

static int discard_collections(struct pl_catalog *catalog, const struct pl_table *current,
                               const struct pl_table *table, struct pl_buf *change)
{
    if (current->collection_id == 0 || (table != NULL && table->collection_id == current->collection_id))
        return 0;
    return pl_catalog_add_garbage(catalog, current->collection_id, PL_KIND_COLLECTION, change);
}

/*
 * What is stored beside the items of `current`, and that `table` (NULL: none) does not use any more, becomes
 * garbage.
 */
static int discard_companions(struct pl_catalog *catalog, const struct pl_table *current,
                              const struct pl_table *table, int64_t now_ms, struct pl_buf *change)
{
    int rc = discard_expiry(catalog, current, table, change);

    if (rc == 0)
        rc = close_stream(catalog, current, table, now_ms, change);
    if (rc == 0)
        rc = discard_collections(catalog, current, table, change);
    if (rc == 0)
        rc = discard_triggers(catalog, current, table, change);
    return rc;
}

/* An index that is no longer unique keeps its id and its entries. It gets a new id if it becomes unique again. */
static int discard_claims(struct pl_catalog *catalog, const struct pl_index *old,
                          const struct pl_table *table, struct pl_buf *change)
{
    for (uint32_t i = 0; old->has_claims && i < table->index_count; i++)
        if (table->indexes[i].id == old->id && !table->indexes[i].has_claims)
            return pl_catalog_add_garbage(catalog, pl_claim_shared_id(old->id), PL_KIND_CLAIM, change);
    return 0;
}

static int discard_replaced(struct pl_catalog *catalog, const struct pl_table *current,
                            const struct pl_table *table, int64_t now_ms, struct pl_buf *change)
{
    for (uint32_t i = 0; i < current->index_count; i++) {
        const struct pl_index *old = &current->indexes[i];
        int rc = is_kept(old, table) ? discard_claims(catalog, old, table, change)
                                     : pl_catalog_discard_index(catalog, old, change);

        if (rc != 0)
            return rc;
    }
    return discard_companions(catalog, current, table, now_ms, change);
}

/* A module does not define the table's metadata, so that is kept. */
static int carry_over_metadata(const struct pl_table *current, struct pl_table *table)
{
    if (!pl_table_is_defined_by_module(table) || table->dynamodb.len > 0 || current->dynamodb.len == 0)
        return 0;
    table->dynamodb = pl_arena_copy(&table->arena, current->dynamodb);
    return table->dynamodb.data != NULL ? 0 : PL_ENOMEM;
}

/* Ranks are discarded only with their id. And a refill cannot count them among entries that a function may have made. */
static bool may_refill_ranks(const struct pl_index *old, const struct pl_index *index)
{
    if (old->is_ranked)
        return index->is_ranked;
    return !index->is_ranked || (old->projection != PL_PROJECT_FUNCTION && old->state == PL_INDEX_ACTIVE);
}

/* True if `index` can go on refusing duplicates with the counts of `old`. */
static bool continues_rule(const struct pl_index *old, const struct pl_index *index)
{
    return old != NULL && pl_index_has_all_counts(old) && index->is_unique &&
           same_keys(&old->keys, &index->keys) && may_refill_ranks(old, index);
}

/* The index of the same name. A unique index with a new name takes over one with its keys that would be discarded. */
static const struct pl_index *find_predecessor(const struct pl_table *current, const struct pl_table *table,
                                               const struct pl_index *index)
{
    const struct pl_index *old = pl_table_index(current, index->name);

    for (uint32_t i = 0; old == NULL && i < current->index_count; i++) {
        const struct pl_index *other = &current->indexes[i];

        if (continues_rule(other, index) && pl_table_index(table, other->name) == NULL &&
            !is_kept(other, table))
            old = other;
    }
    return old;
}

/*
 * An index that cannot be read yet has nothing to lose, so with another function it starts again. So does one with claims, which must
 * not mix the values of two functions.
 */
static void carry_over_index(struct pl_catalog *catalog, const struct pl_index *old, struct pl_index *index,
                             bool same_code, bool has_all_items, struct pl_buf *change)
{
    bool is_alike = old != NULL && same_entries(old, index);

    index->has_duplicates = false;
    index->fill_mode = PL_FILL_SKIPS;
    if (is_alike && !old->has_duplicates && same_function(old, index, same_code) &&
        (has_all_items || !takes_more_nulls(old, index))) {
        index->id = old->id;
        index->state = old->state;
        index->fill_mode = old->fill_mode;
        index->rebuild_id = old->rebuild_id;
        index->is_rebuilding = old->is_rebuilding;
    } else if (is_alike && old->state == PL_INDEX_ACTIVE && !index->has_claims) {
        index->id = old->id;
        index->rebuild_id = pl_catalog_draw_id(catalog, change);
        index->is_rebuilding = true;
    } else if (continues_rule(old, index)) {
        index->id = old->id;
        index->state = PL_INDEX_BACKFILLING;
        index->rebuild_id = pl_catalog_draw_id(catalog, change);
        index->is_rebuilding = true;
    } else {
        index->id = pl_catalog_draw_id(catalog, change);
        index->state = PL_INDEX_BACKFILLING;
    }
}

/* A restored table gets the computed indexes of its module although nobody has changed that. */
static void choose_fill_modes(const struct pl_catalog *catalog, uint32_t first_new_id,
                              const struct pl_table *current, struct pl_table *table)
{
    bool is_restored = current->origin.source_id != 0 && !pl_table_is_defined_by_module(current);

    if ((catalog->features & PL_FEATURE_RELEASE_8) == 0 || is_restored)
        return;
    for (struct pl_index *index = table->indexes; index < table->indexes + table->index_count; index++)
        if (index->projection == PL_PROJECT_FUNCTION && index->state == PL_INDEX_BACKFILLING &&
            pl_index_fill_id(index) >= first_new_id)
            index->fill_mode = PL_FILL_STOPS;
}

int pl_schema_compare(const struct pl_table *a, const struct pl_table *b, bool *same)
{
    struct pl_buf left = { 0 }, right = { 0 };
    int rc;

    pl_table_encode(a, &left);
    pl_table_encode(b, &right);
    rc = pl_buf_status(&left) != 0 || pl_buf_status(&right) != 0 ? PL_ENOMEM : 0;
    *same = rc == 0 && pl_bytes_equal(pl_buf_view(&left), pl_buf_view(&right));
    pl_buf_deinit(&left);
    pl_buf_deinit(&right);
    return rc;
}

int pl_schema_check_keys(const struct pl_table *current, const struct pl_table *definition, bool has_items,
                         struct pl_reason *why)
{
    if (same_keys(&current->keys, &definition->keys))
        return 0;
    return pl_reason_set(why, PL_EINVALID,
                         "partition_key, sort_key: the table %.*s %s other keys; drop it first, or "
                         "give the new one another name",
                         NAME(current->name), has_items ? "has items under" : "was created with");
}

int pl_schema_alter(struct pl_catalog *catalog, const struct pl_table *current,
                    const struct pl_table *definition, uint64_t code_hash, int64_t now_ms,
                    struct pl_buf *change, struct pl_reason *why)
{
    bool same_code = pl_catalog_code(catalog, current->id) == code_hash, same;
    /* Only a restore renames a table. It has put the items after the indexes were made, so none was left out. */
    bool ends_restore = !pl_bytes_equal(current->name, definition->name);
    uint32_t first_new_id = catalog->next_id;
    struct pl_table *table;
    int rc;

    rc = pl_schema_check_restored(current, why);
    if (rc == 0)
        rc = pl_schema_check_keys(current, definition, true, why);
    if (rc == 0)
        rc = pl_table_copy(definition, &table);
    if (rc != 0)
        return rc;
    table->id = current->id;
    table->version = current->version;
    table->created_ms = current->created_ms;
    table->changed_ms = current->changed_ms;
    for (uint32_t i = 0; i < table->index_count; i++)
        table->indexes[i].id = 0; /* so that is_kept() sees only what was carried over */
    for (uint32_t i = 0; i < table->index_count; i++)
        carry_over_index(catalog, find_predecessor(current, table, &table->indexes[i]), &table->indexes[i],
                         same_code, ends_restore, change);
    if (!ends_restore && table->index_count > 0)
        choose_fill_modes(catalog, first_new_id, current, table);
    carry_over_expiry(catalog, current, table, change);
    carry_over_collections(catalog, current, table, change);
    carry_over_stream(catalog, current, table, now_ms, change);
    carry_over_triggers(catalog, current, table, now_ms, change);
    rc = carry_over_metadata(current, table);
    if (rc == 0)
        rc = carry_over_global(current, table);
    if (rc == 0)
        rc = pl_schema_carry_over_recovery(catalog, current, table, now_ms, change);
    if (rc == 0)
        rc = pl_schema_carry_over_migrations(catalog, current, table, now_ms, change, why);
    if (rc == 0)
        rc = pl_schema_check_overlap(current, table, why);
    if (rc == 0)
        rc = pl_schema_compare(current, table, &same);
    if (rc != 0 || (same_code && same)) {
        pl_table_unref(table);
        return rc;
    }
    table->version++;
    table->changed_ms = now_ms;
    rc = discard_replaced(catalog, current, table, now_ms, change);
    if (rc == 0)
        rc = pl_catalog_set_table(catalog, table, code_hash, change);
    pl_table_unref(table);
    return rc;
}

int pl_schema_create_or_alter(struct pl_catalog *catalog, const struct pl_table *definition,
                              uint64_t code_hash, int64_t now_ms, struct pl_buf *change,
                              struct pl_reason *why)
{
    const struct pl_table *current = pl_tables_find(catalog->tables, definition->name);
    struct pl_arena arena = { 0 };
    struct pl_table completed;
    int rc = pl_schema_keep_omitted_triggers(current, definition, &arena, &completed);

    /* A rollback to an older module must not discard the history, which is needed most after a bad deployment. */
    if (current != NULL && definition->recovery_days == 0 && !definition->switches_recovery_off)
        completed.recovery_days = current->recovery_days;
    if (rc == 0 && definition->is_attached)
        rc = pl_schema_attach(catalog, &completed, code_hash, now_ms, change, why);
    else if (rc == 0 && current == NULL)
        rc = pl_schema_create(catalog, definition, code_hash, now_ms, change, why);
    else if (rc == 0)
        rc = pl_schema_alter(catalog, current, &completed, code_hash, now_ms, change, why);
    pl_arena_deinit(&arena);
    return rc;
}

int pl_schema_discard(struct pl_catalog *catalog, const struct pl_table *table, int64_t now_ms,
                      struct pl_buf *change)
{
    int rc = 0;

    pl_catalog_discard_terms(catalog, table->id, change);
    if (table->versions_id != 0)
        rc = pl_catalog_add_garbage(catalog, table->versions_id, PL_KIND_VERSION, change);
    for (uint32_t i = 0; i < table->index_count && rc == 0; i++)
        rc = pl_catalog_discard_index(catalog, &table->indexes[i], change);
    if (rc == 0)
        rc = discard_companions(catalog, table, NULL, now_ms, change);
    return rc != 0 ? rc : pl_schema_discard_items(catalog, table, now_ms, change);
}

int pl_schema_drop(struct pl_catalog *catalog, const struct pl_table *table, int64_t now_ms,
                   struct pl_buf *change, struct pl_reason *why)
{
    const struct pl_global *global = table->global;

    if (table->deletion_protection)
        return pl_reason_set(
            why, PL_EINVALID,
            "Resource cannot be deleted as it is currently protected against deletion. Disable "
            "deletion protection first.");
    if (global != NULL && global->own != 0 && global->state != PL_GLOBAL_DETACHED &&
        pl_global_has_others(global))
        return pl_schema_leave_regions(catalog, table, change);
    return pl_schema_discard(catalog, table, now_ms, change);
}

int pl_schema_activate(struct pl_catalog *catalog, const struct pl_table *table, uint32_t id,
                       struct pl_buf *change)
{
    struct pl_table_origin origin = table->origin;
    struct pl_table *copy;
    int rc = pl_table_copy(table, &copy);

    if (rc != 0)
        return rc;
    copy->version++;
    for (uint32_t i = 0; i < copy->index_count; i++) {
        if (pl_index_is_stopped(&copy->indexes[i]))
            continue;
        if (pl_index_fill_id(&copy->indexes[i]) == id) {
            copy->indexes[i].state = PL_INDEX_ACTIVE;
            copy->indexes[i].fill_mode = PL_FILL_SKIPS;
        }
        if (copy->indexes[i].rebuild_id == id)
            copy->indexes[i].is_rebuilding = false;
    }
    if (copy->expiry_id == id)
        copy->expiry_filling = false;
    if (copy->versions_id == id)
        copy->versions_filling = false;
    if (origin.fill_id == id)
        copy->origin.fill_id = 0;
    rc = pl_catalog_set_table(catalog, copy, pl_catalog_code(catalog, table->id), change);
    pl_table_unref(copy);
    return rc != 0 || origin.fill_id != id ? rc : pl_schema_end_restore(catalog, origin, change);
}

const struct pl_index *pl_schema_find_fill(const struct pl_catalog *catalog, uint32_t fill_id,
                                           const struct pl_table **table)
{
    for (uint32_t t = 0; t < catalog->tables->count && fill_id != 0; t++) {
        *table = catalog->tables->tables[t];
        for (uint32_t i = 0; i < (*table)->index_count; i++)
            if (pl_index_unfinished_fill_id(&(*table)->indexes[i]) == fill_id)
                return &(*table)->indexes[i];
    }
    return NULL;
}

typedef void (*change_fill_fn)(struct pl_catalog *catalog, struct pl_index *index, struct pl_buf *change);

static int change_fill(struct pl_catalog *catalog, uint32_t fill_id, bool is_stopped, change_fill_fn apply,
                       struct pl_buf *change)
{
    const struct pl_table *table;
    const struct pl_index *index = pl_schema_find_fill(catalog, fill_id, &table);
    struct pl_table *copy;
    int rc = index == NULL || pl_index_is_stopped(index) != is_stopped ? PL_ENOTFOUND
                                                                       : pl_table_copy(table, &copy);

    if (rc != 0)
        return rc;
    copy->version++;
    apply(catalog, &copy->indexes[index - table->indexes], change);
    rc = pl_catalog_set_table(catalog, copy, pl_catalog_code(catalog, table->id), change);
    pl_table_unref(copy);
    return rc;
}

static void stop(struct pl_catalog *, struct pl_index *index, struct pl_buf *)
{
    if (index->fill_mode == PL_FILL_STOPS)
        index->fill_mode = PL_FILL_IS_STOPPED;
    else
        index->has_duplicates = index->is_unique;
}

/* Partitions may have moved meanwhile. With a new id, no group trusts its bookmark, or takes its part for finished. */
static void resume(struct pl_catalog *catalog, struct pl_index *index, struct pl_buf *change)
{
    index->fill_mode = PL_FILL_STOPS;
    index->rebuild_id = pl_catalog_draw_id(catalog, change);
}

int pl_schema_stop_fill(struct pl_catalog *catalog, uint32_t fill_id, struct pl_buf *change)
{
    return change_fill(catalog, fill_id, false, stop, change);
}

int pl_schema_resume_fill(struct pl_catalog *catalog, uint32_t fill_id, struct pl_buf *change)
{
    return change_fill(catalog, fill_id, true, resume, change);
}

/* The index starts again with an empty keyspace. */
static int restart_index(struct pl_catalog *catalog, struct pl_index *index, struct pl_buf *change)
{
    int rc = pl_catalog_discard_index(catalog, index, change);

    index->id = pl_catalog_draw_id(catalog, change);
    index->state = PL_INDEX_BACKFILLING;
    index->rebuild_id = 0;
    index->is_rebuilding = index->has_duplicates = false;
    if (index->fill_mode == PL_FILL_IS_STOPPED)
        index->fill_mode = PL_FILL_STOPS;
    return rc;
}

static int rebuild_indexes(struct pl_catalog *catalog, struct pl_table *table, bool refills,
                           struct pl_buf *change)
{
    bool is_changed = refills && table->expiry_id != 0;
    int rc = 0;

    table->expiry_filling = table->expiry_filling || is_changed;
    for (uint32_t i = 0; i < table->index_count && rc == 0; i++) {
        struct pl_index *index = &table->indexes[i];

        if (!index->global && !refills)
            continue;
        is_changed = true;
        index->state = PL_INDEX_BACKFILLING;
        /* A replica may have missed a rebuild, and a backfill would keep the entries from before it. */
        if (index->global || (pl_index_is_local(index) && index->rebuild_id != 0))
            rc = restart_index(catalog, index, change);
    }
    if (rc != 0 || !is_changed)
        return rc;
    table->version++;
    return pl_catalog_set_table(catalog, table, pl_catalog_code(catalog, table->id), change);
}

int pl_schema_rebuild_indexes(struct pl_catalog *catalog, bool refills, struct pl_buf *change)
{
    struct pl_tables *before = pl_tables_ref(catalog->tables);
    int rc = 0;

    for (uint32_t i = 0; i < before->count && rc == 0; i++) {
        struct pl_table *copy = NULL;

        rc = pl_table_copy(before->tables[i], &copy);
        if (rc == 0)
            rc = rebuild_indexes(catalog, copy, refills, change);
        pl_table_unref(copy);
    }
    pl_tables_unref(before);
    return rc;
}

int pl_schema_rebuild_computed(struct pl_catalog *catalog, const struct pl_table *table,
                               uint32_t first_new_id, bool skips_versioned, struct pl_buf *change)
{
    struct pl_table *copy;
    bool is_changed = false;
    int rc = pl_table_copy(table, &copy);

    if (rc != 0)
        return rc;
    for (uint32_t i = 0; i < copy->index_count && rc == 0; i++) {
        struct pl_index *index = &copy->indexes[i];

        if (index->projection != PL_PROJECT_FUNCTION || index->id >= first_new_id ||
            index->rebuild_id >= first_new_id || (skips_versioned && index->version != 0))
            continue;
        is_changed = true;
        /* With a rebuild, a first backfill would pass for a refill, which has counted the values of all items. */
        if (index->has_claims || (index->is_unique && !pl_index_has_all_counts(index))) {
            rc = restart_index(catalog, index, change);
        } else {
            index->rebuild_id = pl_catalog_draw_id(catalog, change);
            index->is_rebuilding = true;
        }
    }
    copy->version++;
    if (rc == 0 && is_changed)
        rc = pl_catalog_set_table(catalog, copy, pl_catalog_code(catalog, copy->id), change);
    pl_table_unref(copy);
    return rc != 0 ? rc : is_changed;
}
