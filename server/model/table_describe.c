/* SPDX-License-Identifier: MIT */
#include "model/json/json.h"
#include "model/json/tree.h"
#include "model/table.h"
#include "model/text/stem.h"

#include <stdio.h>

static void add_function(cJSON *to, struct pl_bytes name)
{
    pl_json_add_bool(pl_json_add_named_object(to, name), "$function", true);
}

static void add_key_attribute(cJSON *to, const char *name, const struct pl_key_attribute *attribute)
{
    struct pl_buf text = { 0 };

    pl_buf_append_bytes(&text, attribute->name);
    pl_buf_append_byte(&text, ':');
    pl_buf_append_bytes(&text, pl_str(pl_type_name(attribute->type)));
    if (pl_buf_status(&text) != 0)
        pl_json_fail(to);
    else
        pl_json_add_bytes(to, name, pl_buf_view(&text));
    pl_buf_deinit(&text);
}

static void add_key_attributes(cJSON *to, const char *name, const struct pl_key_attribute *attributes,
                               uint8_t count)
{
    if (count == 1)
        add_key_attribute(to, name, &attributes[0]);
    if (count > 1) {
        cJSON *list = pl_json_add_array(to, name);

        for (uint8_t i = 0; i < count; i++)
            add_key_attribute(list, NULL, &attributes[i]);
    }
}

static void add_throughput(cJSON *to, struct pl_throughput throughput)
{
    if (throughput.provisioned) {
        cJSON *json = pl_json_add_object(to, "throughput");

        pl_json_add_number(json, "read", (double)throughput.read_units);
        pl_json_add_number(json, "write", (double)throughput.write_units);
    }
}

static void add_names(cJSON *list, const struct pl_bytes *names, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        pl_json_add_bytes(list, NULL, names[i]);
}

static void add_projection(cJSON *to, const struct pl_index *index)
{
    switch (index->projection) {
    case PL_PROJECT_ALL:
        pl_json_add_text(to, "project", "all");
        break;
    case PL_PROJECT_KEYS_ONLY:
        pl_json_add_text(to, "project", "keys_only");
        break;
    case PL_PROJECT_FUNCTION:
        add_function(to, pl_str("project"));
        break;
    case PL_PROJECT_NAMES:
        add_names(pl_json_add_array(to, "project"), index->names, index->name_count);
        break;
    }
}

static void add_filters(cJSON *to, const struct pl_key_attribute *filters, uint8_t count)
{
    cJSON *list = count > 0 ? pl_json_add_array(to, "filters") : NULL;

    for (uint8_t i = 0; i < count; i++)
        add_key_attribute(list, NULL, &filters[i]);
}

static void add_text_index(cJSON *to, const struct pl_index *index)
{
    const struct pl_text_fields *fields = &index->text->fields;
    cJSON *weights = pl_json_add_object(to, "text");

    for (uint8_t i = 0; i < fields->count; i++) {
        char name[PL_KEY_ATTRIBUTE_NAME_MAX + 1];

        snprintf(name, sizeof name, "%.*s", (int)fields->list[i].name.len, fields->list[i].name.data);
        pl_json_add_number(weights, name, fields->list[i].weight);
    }
    if (fields->language != PL_LANGUAGE_NONE)
        pl_json_add_text(to, "language", pl_language_name(fields->language));
    add_key_attributes(to, "partition_key", index->keys.partition, index->keys.partition_count);
    add_filters(to, index->text->filters, index->text->filter_count);
}

static void add_vector(cJSON *to, const struct pl_vector_index *vector)
{
    pl_json_add_bytes(to, "vector", vector->attribute);
    pl_json_add_number(to, "dimensions", vector->dimensions);
    pl_json_add_text(to, "distance", pl_distance_name(vector->distance));
    add_filters(to, vector->filters, vector->filter_count);
}

static void add_indexes(cJSON *to, const struct pl_table *table)
{
    cJSON *indexes = pl_table_index_at(table, 0) != NULL ? pl_json_add_object(to, "indexes") : NULL;

    for (uint32_t i = 0; i < table->index_count; i++) {
        const struct pl_index *index = &table->indexes[i];
        cJSON *json = pl_json_add_named_object(indexes, index->name);

        if (index->vector != NULL)
            add_vector(json, index->vector);
        if (!pl_index_is_local(index))
            add_key_attributes(json, "partition_key", index->keys.partition, index->keys.partition_count);
        add_key_attributes(json, "sort_key", index->keys.sort, index->keys.sort_count);
        pl_json_add_if_true(json, "unique", index->is_unique || index->has_claims);
        pl_json_add_if_true(json, "ranked", index->is_ranked);
        add_projection(json, index);
        if (index->input_count > 0)
            add_names(pl_json_add_array(json, "from"), index->inputs, index->input_count);
        if (index->version != 0)
            pl_json_add_number(json, "version", index->version);
        add_throughput(json, index->throughput);
    }
    for (uint32_t i = 0; i < table->text_index_count; i++)
        add_text_index(pl_json_add_named_object(indexes, table->text_indexes[i].name),
                       &table->text_indexes[i]);
}

static void add_conditions(cJSON *to, const struct pl_table *table)
{
    cJSON *conditions = table->condition_count > 0 ? pl_json_add_object(to, "conditions") : NULL;

    for (uint32_t i = 0; i < table->condition_count; i++)
        add_function(conditions, table->conditions[i]);
}

static void add_trigger(cJSON *json, const struct pl_trigger *trigger)
{
    cJSON *on = pl_json_add_array(json, "on");

    if (trigger->on_insert)
        pl_json_add_text(on, NULL, "insert");
    if (trigger->on_modify)
        pl_json_add_text(on, NULL, "modify");
    if (trigger->on_remove)
        pl_json_add_text(on, NULL, "remove");
    if (trigger->on_conflict)
        pl_json_add_text(on, NULL, "conflict");
    if (trigger->from_all)
        pl_json_add_text(json, "from", "all");
    if (trigger->region.len > 0)
        pl_json_add_bytes(json, "region", trigger->region);
    if (!trigger->deliver || trigger->is_lambda) {
        pl_json_add_number(json, "batch", trigger->batch);
        pl_json_add_number(json, "batch_window_ms", trigger->batch_window_ms);
    }
    pl_json_add_number(json, "retries", (double)trigger->retries);
    pl_json_add_number(json, "max_age_s", (double)trigger->max_age_s);
    pl_json_add_number(json, "parallel", trigger->parallel);
    pl_json_add_if_true(json, "paused", trigger->paused);
    if (trigger->is_unordered)
        pl_json_add_bool(json, "ordered", false);
    if (trigger->has_filter)
        add_function(json, pl_str("filter"));
    pl_json_add_if_true(json, "lambda", trigger->is_lambda);
    pl_json_add_if_true(json, "partial", trigger->partial);
    pl_json_add_if_true(json, "wait_for_handler", trigger->waits_for_handler);
    if (trigger->is_lambda)
        pl_json_add_number(json, "concurrency", trigger->concurrency);
    else
        add_function(json, pl_str(trigger->deliver ? "deliver" : "run"));
}

static void add_triggers(cJSON *to, const struct pl_table *table)
{
    cJSON *triggers = table->trigger_count > 0 ? pl_json_add_object(to, "triggers") : NULL;

    for (uint32_t i = 0; i < table->trigger_count; i++)
        add_trigger(pl_json_add_named_object(triggers, table->triggers[i].name), &table->triggers[i]);
}

static void add_regions(cJSON *to, const struct pl_table *table)
{
    cJSON *regions = table->region_count > 0 ? pl_json_add_array(to, "regions") : NULL;

    for (uint32_t i = 0; i < table->region_count; i++)
        pl_json_add_bytes(regions, NULL, table->regions[i]);
}

/* A finished one has only its name, so a table that is created from this has finished it too. */
static void add_migrations(cJSON *to, const struct pl_table *table)
{
    cJSON *list = table->migration_count > 0 ? pl_json_add_array(to, "migrations") : NULL;

    for (uint32_t i = 0; i < table->migration_count; i++) {
        cJSON *json = pl_json_add_object(list, NULL);

        pl_json_add_bytes(json, "name", table->migrations[i].name);
        if (table->migrations[i].id != 0)
            add_function(json, pl_str("run"));
    }
}

static void add_dynamodb(cJSON *to, const struct pl_table *table)
{
    if (table->dynamodb.len > 0)
        pl_json_add(to, "dynamodb", cJSON_ParseWithLength(table->dynamodb.data, table->dynamodb.len));
}

static void add_table(cJSON *json, const struct pl_table *table)
{
    pl_json_add_bytes(json, "table", table->name);
    add_key_attributes(json, "partition_key", table->keys.partition, table->keys.partition_count);
    add_key_attributes(json, "sort_key", table->keys.sort, table->keys.sort_count);
    if (table->ttl_attribute.len > 0)
        pl_json_add_bytes(json, "ttl", table->ttl_attribute);
    if (table->stream != PL_STREAM_OFF)
        pl_json_add_text(json, "stream", pl_stream_view_name(table->stream));
    add_throughput(json, table->throughput);
    pl_json_add_if_true(json, "deletion_protection", table->deletion_protection);
    if (table->recovery_days != 0)
        pl_json_add_number(json, "recovery_days", table->recovery_days);
    if (table->attributes.count > 0)
        pl_declared_types_describe(table->attributes, json, "attributes");
    add_indexes(json, table);
    pl_json_add_if_true(json, "attach", table->is_attached);
    pl_json_add_if_true(json, "schedule", table->is_schedule);
    pl_json_add_if_true(json, "sessions", table->holds_sessions);
    if (table->has_before_write)
        add_function(json, pl_str("before_write"));
    add_conditions(json, table);
    add_triggers(json, table);
    add_regions(json, table);
    add_migrations(json, table);
    add_dynamodb(json, table);
}

int pl_key_schema_write_json(const struct pl_key_schema *keys, struct pl_item item, struct pl_arena *arena,
                             struct pl_buf *out)
{
    struct pl_bytes in = item.bytes, name;
    struct pl_buf bytes = { 0 };
    struct pl_value value;
    struct pl_builder b;
    struct pl_item key;
    int rc;

    pl_builder_init(&b, &bytes, arena);
    pl_builder_begin_item(&b);
    while (pl_attribute_take(&in, &name, &value)) {
        if (!pl_key_schema_has(keys, name))
            continue;
        pl_builder_name(&b, name);
        pl_builder_value(&b, value);
    }
    pl_builder_end(&b);
    rc = pl_builder_finish_item(&b, &key, NULL);
    if (rc == 0)
        pl_json_write_item(out, PL_JSON_PLAIN, key);
    pl_buf_append_byte(out, '\0');
    pl_buf_deinit(&bytes);
    return rc != 0 ? rc : pl_buf_status(out);
}

cJSON *pl_table_to_json(const struct pl_table *table)
{
    cJSON *json = cJSON_CreateObject();

    add_table(json, table);
    if (pl_json_status(json) == 0)
        return json;
    cJSON_Delete(json);
    return NULL;
}
