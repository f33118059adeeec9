/* SPDX-License-Identifier: MIT */
#include "model/caller.h"
#include "model/definition_reader.h"
#include "model/json/json.h"
#include "model/schedule.h"

#include <stdlib.h>

enum { MIGRATIONS_MAX = 4096 };

#define NAME(name, regions, restore)   name,
#define TRAITS(name, regions, restore) PL_TABLE_FIELD_##regions | PL_TABLE_FIELD_##restore,
static const char *const field_names[] = { PL_TABLE_FIELDS(NAME) NULL };
static const unsigned field_traits[] = { PL_TABLE_FIELDS(TRAITS) };
#undef NAME
#undef TRAITS

bool pl_table_field_has(const char *name, unsigned traits)
{
    for (size_t i = 0; field_names[i] != NULL; i++)
        if (strcmp(field_names[i], name) == 0)
            return (field_traits[i] & traits) != 0;
    return false;
}

void pl_table_delete_fields(cJSON *definition, unsigned traits)
{
    for (size_t i = 0; field_names[i] != NULL; i++)
        if ((field_traits[i] & traits) != 0)
            cJSON_DeleteItemFromObjectCaseSensitive(definition, field_names[i]);
}

static int take_conditions(const struct pl_definition_reader *l, const cJSON *json)
{
    struct pl_definition_place at = { .name = "conditions" };
    struct pl_table *table = l->table;
    int rc;

    if (json == NULL)
        return 0;
    if (!pl_definition_is_object(json))
        return pl_definition_expected(l, &at, "an object with a function under each name", json);
    rc = pl_definition_take_room(l, json, sizeof *table->conditions, &table->conditions);
    if (rc != 0)
        return rc;
    for (const cJSON *child = json->child; child != NULL; child = child->next) {
        struct pl_definition_place here = { .outer = &at, .name = child->string };

        rc = pl_definition_take_text(l, &here, child->string, PL_TABLE_NAME_MAX,
                                     &table->conditions[table->condition_count]);
        if (rc == 0)
            rc = pl_definition_check_function(l, &here, child);
        if (rc != 0)
            return rc;
        table->condition_count++;
    }
    return pl_definition_sort(l, &at, table->conditions, table->condition_count, sizeof *table->conditions);
}

/* --- the table itself --- */

static int take_stream(const struct pl_definition_reader *l, const cJSON *json)
{
    struct pl_definition_place at = { .name = "stream" };

    if (json == NULL || cJSON_IsFalse(json))
        return 0;
    for (enum pl_stream_view view = PL_STREAM_KEYS_ONLY; view <= PL_STREAM_NEW_AND_OLD_IMAGES; view++)
        if (cJSON_IsString(json) && strcmp(json->valuestring, pl_stream_view_name(view)) == 0) {
            l->table->stream = view;
            return 0;
        }
    return pl_definition_expected(
        l, &at, "\"keys_only\", \"new_image\", \"old_image\", \"new_and_old_images\" or false", json);
}

static int take_ttl(const struct pl_definition_reader *l, const cJSON *json)
{
    struct pl_definition_place at = { .name = "ttl" };

    if (json == NULL)
        return 0;
    if (!cJSON_IsString(json))
        return pl_definition_expected(l, &at, "the name of an attribute", json);
    return pl_definition_take_text(l, &at, json->valuestring, PL_KEY_ATTRIBUTE_NAME_MAX,
                                   &l->table->ttl_attribute);
}

static int take_recovery_days(const struct pl_definition_reader *l, const cJSON *definition)
{
    bool is_off = cJSON_IsFalse(pl_json_get(definition, "recovery_days"));
    int64_t days = 0;
    int rc = 0;

    if (!is_off)
        rc = pl_definition_take_integer(l, NULL, definition, "recovery_days", 1, PL_RECOVERY_DAYS_MAX, &days);
    l->table->recovery_days = (uint32_t)days;
    l->table->switches_recovery_off = is_off;
    return rc;
}

static int take_before_write(const struct pl_definition_reader *l, const cJSON *json)
{
    struct pl_definition_place at = { .name = "before_write" };

    if (json == NULL)
        return 0;
    l->table->has_before_write = true;
    return pl_definition_check_function(l, &at, json);
}

static int take_attributes(const struct pl_definition_reader *l, const cJSON *json)
{
    struct pl_definition_place at = { .name = "attributes" };
    struct pl_table *table = l->table;
    int rc = pl_definition_take_types(l, &at, json, &table->arena, &table->attributes);

    for (uint32_t i = 0; i < table->attributes.count && rc == 0; i++) {
        const struct pl_declared_type *declared = &table->attributes.all[i];
        const struct pl_key_attribute *key = pl_table_find_key(table, declared->name);

        if (key != NULL && key->type != declared->type)
            rc = pl_definition_wrong(l, &at, "%.*s is declared as %s, but it is a key of type %s",
                                     (int)key->name.len, key->name.data, pl_type_name(declared->type),
                                     pl_type_name(key->type));
    }
    return rc;
}

static int take_dynamodb(const struct pl_definition_reader *l, const cJSON *json)
{
    struct pl_definition_place at = { .name = "dynamodb" };
    struct pl_bytes copy;
    char *text;

    if (json == NULL)
        return 0;
    if (!pl_definition_is_object(json))
        return pl_definition_expected(l, &at, "an object", json);
    text = cJSON_PrintUnformatted(json);
    if (text == NULL)
        return PL_ENOMEM;
    copy = pl_arena_copy(&l->table->arena, pl_str(text));
    cJSON_free(text);
    if (copy.data == NULL)
        return PL_ENOMEM;
    if (copy.len > PL_TABLE_DYNAMODB_MAX)
        return pl_definition_wrong(l, &at, "expected at most %d bytes, found %zu", PL_TABLE_DYNAMODB_MAX,
                                   copy.len);
    l->table->dynamodb = copy;
    return 0;
}

static int take_regions(const struct pl_definition_reader *l, const cJSON *json)
{
    struct pl_definition_place at = { .name = "regions" };
    struct pl_table *table = l->table;
    int rc;

    if (json == NULL)
        return 0;
    if (!cJSON_IsArray(json) || json->child == NULL || cJSON_GetArraySize(json) > PL_REGIONS_MAX)
        return pl_definition_expected(l, &at, "a list of 1 to 8 names of regions", json);
    rc = pl_definition_take_room(l, json, sizeof *table->regions, &table->regions);
    for (const cJSON *child = json->child; child != NULL && rc == 0; child = child->next) {
        struct pl_definition_place here = { .outer = &at, .index = (int)table->region_count };

        rc = pl_definition_take_region(l, &here, child, &table->regions[table->region_count]);
        for (uint32_t i = 0; i < table->region_count && rc == 0; i++)
            if (pl_bytes_equal(table->regions[i], table->regions[table->region_count]))
                rc = pl_definition_wrong(l, &here, "\"%s\" is given twice", child->valuestring);
        table->region_count++;
    }
    return rc;
}

static int take_migration(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                          const cJSON *json)
{
    static const char *const fields[] = { "name", "run", "raw", NULL };
    struct pl_definition_place name_at = { .outer = at, .name = "name" },
                               run_at = { .outer = at, .name = "run" };
    struct pl_table *table = l->table;
    struct pl_bytes *name = &table->migrations[table->migration_count].name;
    const cJSON *text = pl_json_get(json, "name"), *run = pl_json_get(json, "run");
    int rc;

    if (!cJSON_IsObject(json) || pl_definition_is_function(json))
        return pl_definition_expected(l, at, "an object with a name and the function run", json);
    rc = pl_definition_check_fields(l, at, json, fields);
    if (rc != 0 || !cJSON_IsString(text))
        return rc != 0 ? rc : pl_definition_expected(l, &name_at, "the name of the migration", text);
    rc = pl_definition_take_text(l, &name_at, text->valuestring, PL_TABLE_NAME_MAX, name);
    for (uint32_t i = 0; i < table->migration_count && rc == 0; i++)
        if (pl_bytes_equal(table->migrations[i].name, *name))
            rc = pl_definition_wrong(l, &name_at, "\"%s\" is given twice", text->valuestring);
    if (rc == 0)
        rc = pl_definition_take_bool(l, &(struct pl_definition_place){ .outer = at, .name = "raw" },
                                     pl_json_get(json, "raw"),
                                     &table->migrations[table->migration_count].is_raw);
    table->migration_count++;
    if (rc == 0 && run != NULL && table->region_count > 0)
        return pl_definition_wrong(l, at, "%.*s " PL_MIGRATION_IN_REGIONS, (int)table->name.len,
                                   table->name.data);
    return rc == 0 && run != NULL ? pl_definition_check_function(l, &run_at, run) : rc;
}

static int take_migrations(const struct pl_definition_reader *l, const cJSON *json)
{
    struct pl_definition_place at = { .name = "migrations" };
    struct pl_table *table = l->table;
    int rc;

    if (json == NULL)
        return 0;
    if (!cJSON_IsArray(json) && !(cJSON_IsObject(json) && json->child == NULL))
        return pl_definition_expected(l, &at, "a list such as { { name = \"cents\", run = function } }",
                                      json);
    if (cJSON_GetArraySize(json) > MIGRATIONS_MAX)
        return pl_definition_wrong(l, &at, "expected at most %d: remove finished ones", MIGRATIONS_MAX);
    rc = pl_definition_take_room(l, json, sizeof *table->migrations, &table->migrations);
    for (const cJSON *child = json->child; child != NULL && rc == 0; child = child->next)
        rc = take_migration(
            l, &(struct pl_definition_place){ .outer = &at, .index = (int)table->migration_count }, child);
    return rc;
}

static int take_name(const struct pl_definition_reader *l, const cJSON *json)
{
    struct pl_definition_place at = { .name = "table" };

    if (!cJSON_IsString(json))
        return pl_definition_expected(l, &at, "the name of the table", json);
    return pl_definition_take_table_name(l, &at, json->valuestring, &l->table->name);
}

static int take_attach(const struct pl_definition_reader *l, const cJSON *json)
{
    struct pl_definition_place at = { .name = "attach" };

    if (json == NULL)
        return 0;
    if (!l->functions)
        return pl_definition_wrong(l, &at, "only a Lua module can attach to a table");
    l->table->is_attached = true;
    return cJSON_IsTrue(json) ? 0 : pl_definition_expected(l, &at, "true", json);
}

static int take_sessions(const struct pl_definition_reader *l, const cJSON *json)
{
    struct pl_definition_place at = { .name = "sessions" };
    int rc = pl_definition_take_bool(l, &at, json, &l->table->holds_sessions);

    if (rc == 0 && l->table->holds_sessions && (!l->functions || l->table->is_attached))
        return pl_definition_wrong(l, &at, "only a table that a Lua module defines can hold sessions");
    return rc;
}

static int take_schedule(const struct pl_definition_reader *l, const cJSON *json)
{
    static const char *const excluded[] = { "attach",  "sessions",     "ttl",
                                            "regions", "before_write", "migrations" };
    struct pl_definition_place at = { .name = "schedule" };
    int rc = pl_definition_take_bool(l, &at, pl_json_get(json, "schedule"), &l->table->is_schedule);

    if (rc != 0 || !l->table->is_schedule)
        return rc;
    if (!l->functions)
        return pl_definition_wrong(l, &at, "only a table that a Lua module defines can hold scheduled calls");
    for (size_t i = 0; i < sizeof excluded / sizeof *excluded; i++)
        if (pl_json_get(json, excluded[i]) != NULL)
            return pl_definition_wrong(l, &at, "such a table cannot have %s", excluded[i]);
    return 0;
}

/* A description spells out what `sessions` and `schedule` stand for, so a definition may do that too. */
static int imply_field(const struct pl_definition_reader *l, cJSON *json, const char *name, const char *text)
{
    const cJSON *given = pl_json_get(json, name);

    if (given == NULL)
        return cJSON_AddStringToObject(json, name, text) == NULL ? PL_ENOMEM : 0;
    if (cJSON_IsString(given) && strcmp(given->valuestring, text) == 0)
        return 0;
    return pl_definition_wrong(l, &(struct pl_definition_place){ .name = name },
                               "with %s it is \"%s\": remove this field",
                               l->table->is_schedule ? "schedule" : "sessions", text);
}

static int take_table(const struct pl_definition_reader *l, const cJSON *json);

static int take_table_of_sessions(const struct pl_definition_reader *l, const cJSON *json)
{
    cJSON *whole = cJSON_Duplicate(json, true);
    int rc = whole == NULL ? PL_ENOMEM : imply_field(l, whole, "partition_key", PL_SESSION_CALLER ":S");

    if (rc == 0)
        rc = imply_field(l, whole, "sort_key", PL_SESSION_KEY ":S");
    if (rc == 0)
        rc = imply_field(l, whole, "ttl", PL_SESSION_ENDS);
    if (rc == 0)
        rc = take_table(l, whole);
    cJSON_Delete(whole);
    return rc;
}

static int imply_index_of_dead_letters(const struct pl_definition_reader *l, cJSON *json)
{
    cJSON *indexes = pl_json_get(json, "indexes"), *index;
    int rc;

    if (indexes != NULL && !cJSON_IsObject(indexes))
        return pl_definition_expected(l, &(struct pl_definition_place){ .name = "indexes" }, "an object",
                                      indexes);
    if (indexes == NULL)
        indexes = cJSON_AddObjectToObject(json, "indexes");
    index = pl_json_get(indexes, PL_SCHEDULE_INDEX);
    if (index == NULL && (index = cJSON_AddObjectToObject(indexes, PL_SCHEDULE_INDEX)) == NULL)
        return PL_ENOMEM;
    rc = imply_field(l, index, "partition_key", PL_SCHEDULE_CALL ":S");
    return rc != 0 ? rc : imply_field(l, index, "sort_key", PL_SCHEDULE_DEAD_AT ":N");
}

static int check_name_of_owner(const struct pl_definition_reader *l)
{
    static const char *const taken[] = { PL_SCHEDULE_ARGS,     PL_SCHEDULE_AT,    PL_SCHEDULE_RETRIES,
                                         PL_SCHEDULE_ATTEMPTS, PL_SCHEDULE_ERROR, PL_SCHEDULE_DEAD_AT };

    for (size_t i = 0; i < sizeof taken / sizeof *taken; i++)
        if (pl_bytes_equal(l->table->keys.partition[0].name, pl_str(taken[i])))
            return pl_definition_wrong(l, &(struct pl_definition_place){ .name = "partition_key" },
                                       "a scheduled call has an attribute %s of its own: choose another name",
                                       taken[i]);
    return 0;
}

static int take_table_of_calls(const struct pl_definition_reader *l, const cJSON *json)
{
    cJSON *whole = cJSON_Duplicate(json, true);
    int rc = whole == NULL ? PL_ENOMEM : take_schedule(l, whole);

    if (rc == 0)
        rc = imply_field(l, whole, "sort_key", PL_SCHEDULE_CALL ":S");
    if (rc == 0)
        rc = imply_index_of_dead_letters(l, whole);
    if (rc == 0)
        rc = take_table(l, whole);
    cJSON_Delete(whole);
    return rc != 0 ? rc : check_name_of_owner(l);
}

int pl_definition_check_table_fields(const struct pl_definition_reader *l, const cJSON *object)
{
    return pl_definition_check_fields(l, NULL, object, field_names);
}

static int take_table(const struct pl_definition_reader *l, const cJSON *json)
{
    struct pl_definition_place protection = { .name = "deletion_protection" };
    struct pl_table *table = l->table;
    int rc;

    rc = pl_definition_check_table_fields(l, json);
    if (rc == 0)
        rc = take_name(l, pl_json_get(json, "table"));
    if (rc == 0)
        rc = take_attach(l, pl_json_get(json, "attach"));
    if (rc == 0)
        rc = take_sessions(l, pl_json_get(json, "sessions"));
    if (rc == 0)
        rc = take_schedule(l, json);
    if (rc == 0 && (!table->is_attached || pl_json_get(json, "partition_key") != NULL))
        rc = pl_definition_take_keys(l, NULL, json, 1, &table->keys);
    if (rc == 0)
        rc = take_ttl(l, pl_json_get(json, "ttl"));
    if (rc == 0)
        rc = take_stream(l, pl_json_get(json, "stream"));
    if (rc == 0)
        rc = pl_definition_take_throughput(l, NULL, json, &table->throughput);
    if (rc == 0)
        rc = pl_definition_take_bool(l, &protection, pl_json_get(json, "deletion_protection"),
                                     &table->deletion_protection);
    if (rc == 0)
        rc = take_recovery_days(l, json);
    if (rc == 0)
        rc = pl_definition_take_indexes(l, pl_json_get(json, "indexes"));
    if (rc == 0)
        rc = take_attributes(l, pl_json_get(json, "attributes"));
    if (rc == 0)
        rc = take_before_write(l, pl_json_get(json, "before_write"));
    if (rc == 0)
        rc = take_conditions(l, pl_json_get(json, "conditions"));
    if (rc == 0)
        rc = take_regions(l, pl_json_get(json, "regions"));
    if (rc == 0)
        rc = pl_definition_take_triggers(l, pl_json_get(json, "triggers"));
    if (rc == 0)
        rc = take_dynamodb(l, pl_json_get(json, "dynamodb"));
    if (rc == 0)
        rc = take_migrations(l, pl_json_get(json, "migrations"));
    return rc;
}

int pl_definition_read_table(struct pl_definition_reader l, const cJSON *definition, struct pl_table **out)
{
    int rc;

    if (!cJSON_IsObject(definition))
        return pl_reason_set(l.why, PL_EINVALID, "expected an object with the table's definition");
    l.table = calloc(1, sizeof *l.table);
    if (l.table == NULL)
        return PL_ENOMEM;
    atomic_init(&l.table->references, 1);
    rc = cJSON_IsTrue(pl_json_get(definition, "schedule"))   ? take_table_of_calls(&l, definition)
         : cJSON_IsTrue(pl_json_get(definition, "sessions")) ? take_table_of_sessions(&l, definition)
                                                             : take_table(&l, definition);
    if (rc != 0) {
        pl_table_unref(l.table);
        return rc;
    }
    pl_table_mark_optional(l.table);
    *out = l.table;
    return 0;
}

int pl_table_from_json(const cJSON *definition, bool functions, struct pl_table **out, struct pl_reason *why)
{
    return pl_definition_read_table((struct pl_definition_reader){ .functions = functions, .why = why },
                                    definition, out);
}

enum { TEXT_MAX = 1024 * 1024 };

static bool has_zero(struct pl_bytes text)
{
    const char *end = text.data + text.len, *at = text.data;

    while ((at = memchr(at, '\\', (size_t)(end - at))) != NULL) {
        if (end - at >= 6 && memcmp(at, "\\u0000", 6) == 0)
            return true;
        at += 2; /* the text is sound, so a character follows the backslash */
    }
    return false;
}

/* cJSON accepts nearly anything as JSON, and ends a string at a zero character. So the text is checked first. */
int pl_table_check_text(struct pl_bytes text, struct pl_reason *why)
{
    struct pl_json_reader r;
    int rc;

    pl_json_reader_init(&r, text, NULL);
    rc = pl_json_skip(&r, why);
    if (rc == 0)
        rc = pl_json_take_end(&r, why);
    if (rc == 0 && has_zero(text))
        return pl_reason_set(why, PL_EINVALID, "a table's definition holds no zero characters");
    return rc;
}

int pl_table_from_text(struct pl_bytes text, bool functions, struct pl_table **out, struct pl_reason *why)
{
    cJSON *definition;
    int rc;

    if (text.len > TEXT_MAX)
        return pl_reason_set(why, PL_EINVALID, "a table's definition has at most %d bytes, this one %zu",
                             TEXT_MAX, text.len);
    rc = pl_table_check_text(text, why);
    if (rc != 0)
        return rc;
    definition = cJSON_ParseWithLengthOpts(text.data, text.len, NULL, 0);
    if (definition == NULL)
        return PL_ENOMEM; /* it is sound JSON, so only memory can be missing */
    rc = pl_table_from_json(definition, functions, out, why);
    cJSON_Delete(definition);
    return rc;
}
