/* SPDX-License-Identifier: MIT */
#include "cli/copy/definition.h"

#include "cli/copy/schema.h"
#include "cli/transfer/progress.h"

#include <xxhash.h>

static const char *const index_lists[] = { "LocalSecondaryIndexes", "GlobalSecondaryIndexes",
                                           "VectorIndexes" };

/* Each warning ends with a NUL. */
__attribute__((format(printf, 2, 3))) static void warn(struct pl_buf *warnings, const char *format, ...)
{
    struct pl_reason warning;
    va_list args;

    va_start(args, format);
    pl_reason_vset(&warning, 0, format, args);
    va_end(args);
    pl_buf_append(warnings, warning.text, strlen(warning.text) + 1);
}

/* ---- what only Perilune has ------------------------------------------------------------------------- */

static const cJSON *own_fields(const cJSON *described)
{
    return pl_json_get(described, "PeriluneFields");
}

bool pl_copy_definition_rewrites_items(const struct pl_copy_table *table)
{
    return pl_json_contains(own_fields(table->sides[PL_COPY_TARGET].description), "before_write");
}

/* `index` is NULL for the table itself. */
static void compare_own_fields(const cJSON *source, const cJSON *target, const char *index,
                               struct pl_buf *warnings)
{
    const cJSON *fields = own_fields(source), *field;

    cJSON_ArrayForEach(field, fields)
    {
        if (!cJSON_IsString(field) || pl_json_contains(own_fields(target), field->valuestring))
            continue;
        if (index == NULL)
            warn(warnings, "the target lacks the source's %s, which DynamoDB's API cannot copy",
                 field->valuestring);
        else
            warn(warnings, "the index %s is %s only in the source, because DynamoDB's API cannot copy that",
                 index, strcmp(field->valuestring, "project") == 0 ? "computed" : field->valuestring);
    }
}

/* ---- indexes ---------------------------------------------------------------------------------------- */

static bool is_equal(const cJSON *left, const cJSON *right)
{
    return left == right || cJSON_Compare(left, right, true);
}

static bool has_same_projection(const cJSON *source, const cJSON *target)
{
    const cJSON *names = pl_json_get(source, "NonKeyAttributes"),
                *others = pl_json_get(target, "NonKeyAttributes"), *name;

    cJSON_ArrayForEach(name, names)
    {
        if (!cJSON_IsString(name) || !pl_json_contains(others, name->valuestring))
            return false;
    }
    return cJSON_GetArraySize(names) == cJSON_GetArraySize(others) &&
           is_equal(pl_json_get(source, "ProjectionType"), pl_json_get(target, "ProjectionType"));
}

static bool has_same_types(const struct pl_copy_table *table, const cJSON *schema)
{
    const cJSON *element;

    cJSON_ArrayForEach(element, schema)
    {
        if (!is_equal(pl_copy_schema_attribute(table->sides[PL_COPY_SOURCE].description, element),
                      pl_copy_schema_attribute(table->sides[PL_COPY_TARGET].description, element)))
            return false;
    }
    return true;
}

static void compare_index(const struct pl_copy_table *table, const cJSON *source, const cJSON *target,
                          struct pl_buf *warnings)
{
    static const char *const members[] = { "KeySchema", "SearchSchema", "VectorAttribute", "Dimensions",
                                           "DistanceFunction" };
    const char *name = pl_json_get_text(source, "IndexName", "");

    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++) {
        const cJSON *member = pl_json_get(source, members[i]);

        if (!is_equal(member, pl_json_get(target, members[i])) ||
            (cJSON_IsArray(member) && !has_same_types(table, member)))
            warn(warnings, "the index %s has another %s in the target", name, members[i]);
    }
    if (!has_same_projection(pl_json_get(source, "Projection"), pl_json_get(target, "Projection")))
        warn(warnings, "the index %s has another Projection in the target", name);
    compare_own_fields(source, target, name, warnings);
    if (pl_json_contains(own_fields(target), "project") && !pl_json_contains(own_fields(source), "project"))
        warn(warnings, "the index %s is computed only in the target", name);
    if (pl_json_contains(own_fields(target), "unique") && !pl_json_contains(own_fields(source), "unique"))
        warn(warnings, "the index %s is unique only in the target", name);
}

static void compare_indexes(const struct pl_copy_table *table, const char *list, enum pl_copy_side side,
                            struct pl_buf *warnings)
{
    const cJSON *indexes = pl_json_get(table->sides[side].description, list), *index;
    const cJSON *other_table =
        table->sides[side == PL_COPY_SOURCE ? PL_COPY_TARGET : PL_COPY_SOURCE].description;

    cJSON_ArrayForEach(index, indexes)
    {
        const char *name = pl_json_get_text(index, "IndexName", "");
        const cJSON *other = pl_copy_schema_find(other_table, list, "IndexName", name);

        if (pl_copy_schema_is_deleting(index))
            continue;
        if (other == NULL || pl_copy_schema_is_deleting(other))
            warn(warnings, "only the %s has the index %s in its %s",
                 side == PL_COPY_SOURCE ? "source" : "target", name, list);
        else if (side == PL_COPY_SOURCE)
            compare_index(table, index, other, warnings);
    }
}

/* ---- the table -------------------------------------------------------------------------------------- */

static void compare_ttl(const char *source, const char *target, struct pl_buf *warnings)
{
    if (strcmp(source, target) == 0)
        return;
    if (target[0] != '\0')
        warn(warnings,
             "only the target has the time to live %s, so it will delete items that the source keeps",
             target);
    if (source[0] != '\0')
        warn(warnings, "only the source has the time to live %s, so the target will keep expired items",
             source);
}

void pl_copy_definition_compare(struct pl_copy_table *table)
{
    const struct pl_copy_schema *source = &table->sides[PL_COPY_SOURCE],
                                *target = &table->sides[PL_COPY_TARGET];
    struct pl_buf warnings = { 0 };
    uint64_t hash;

    for (size_t i = 0; i < sizeof index_lists / sizeof index_lists[0]; i++)
        for (int side = 0; side < PL_COPY_SIDE_COUNT; side++)
            compare_indexes(table, index_lists[i], side, &warnings);
    compare_ttl(source->ttl_attribute, target->ttl_attribute, &warnings);
    compare_own_fields(source->description, target->description, NULL, &warnings);
    if (table->copy->options.writes && pl_copy_definition_rewrites_items(table))
        warn(&warnings, "the target has before_write, which can change the items that are copied");
    hash = XXH3_64bits(warnings.data, warnings.len);
    for (size_t at = 0; at < warnings.len && hash != table->warnings_hash;
         at += strlen(warnings.data + at) + 1)
        pl_progress_note("%s: warning: %s", source->name, warnings.data + at);
    table->warnings_hash = hash;
    pl_buf_deinit(&warnings);
}
