/* SPDX-License-Identifier: MIT */
#include "model/definition_reader.h"

static int take_event(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                      const cJSON *json, struct pl_trigger *trigger)
{
    const char *name = cJSON_IsString(json) ? json->valuestring : "";
    bool *event = strcmp(name, "insert") == 0     ? &trigger->on_insert
                  : strcmp(name, "modify") == 0   ? &trigger->on_modify
                  : strcmp(name, "remove") == 0   ? &trigger->on_remove
                  : strcmp(name, "conflict") == 0 ? &trigger->on_conflict
                                                  : NULL;

    if (event == NULL)
        return pl_definition_expected(l, at, "\"insert\", \"modify\", \"remove\" or \"conflict\"", json);
    if (event == &trigger->on_conflict && l->table->is_attached)
        return pl_definition_wrong(l, at, "conflicts need a module that defines the table and its stream");
    if (event == &trigger->on_conflict && l->table->stream != PL_STREAM_NEW_AND_OLD_IMAGES)
        return pl_definition_wrong(l, at,
                                   "a conflict has the item that lost and the one that won, so it needs "
                                   "stream = \"new_and_old_images\"");
    if (*event)
        return pl_definition_wrong(l, at, "\"%s\" is given twice", name);
    *event = true;
    return 0;
}

static int take_events(const struct pl_definition_reader *l, const struct pl_definition_place *outer,
                       const cJSON *json, struct pl_trigger *trigger)
{
    struct pl_definition_place at = { .outer = outer, .name = "on" };
    int index = 0;

    if (json == NULL) {
        trigger->on_insert = trigger->on_modify = trigger->on_remove = true;
        return 0;
    }
    if (!cJSON_IsArray(json) || json->child == NULL)
        return pl_definition_expected(l, &at, "a list of \"insert\", \"modify\" and \"remove\"", json);
    for (const cJSON *child = json->child; child != NULL; child = child->next) {
        struct pl_definition_place here = { .outer = &at, .index = index++ };
        int rc = take_event(l, &here, child, trigger);

        if (rc != 0)
            return rc;
    }
    return 0;
}

/* "max_age_s", or "max_age" for authors who leave out the unit: -1, or a minute to a week. */
static int take_max_age(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                        const cJSON *json, struct pl_trigger *trigger)
{
    const char *name = pl_json_get(json, "max_age") != NULL ? "max_age" : "max_age_s";
    struct pl_definition_place here = { .outer = at, .name = name };
    int64_t max_age_s = -1;
    int rc;

    if (pl_json_get(json, "max_age") != NULL && pl_json_get(json, "max_age_s") != NULL)
        return pl_definition_wrong(l, &here, "this is max_age_s under another name: give one of them");
    rc = pl_definition_take_integer(l, at, json, name, -1, 604800, &max_age_s);
    if (rc != 0)
        return rc;
    if (max_age_s != -1 && max_age_s < 60)
        return pl_definition_wrong(l, &here, "expected -1 (no limit) or 60 to 604800 seconds, found %lld",
                                   (long long)max_age_s);
    trigger->max_age_s = max_age_s;
    return 0;
}

static int take_trigger_settings(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                                 const cJSON *json, struct pl_trigger *trigger)
{
    int64_t batch = 100, batch_window_ms = 0, retries = -1, parallel = 1;
    int rc;

    rc = pl_definition_take_integer(l, at, json, "batch", 1, 10000, &batch);
    if (rc == 0)
        rc = pl_definition_take_integer(l, at, json, "batch_window_ms", 0, 300000, &batch_window_ms);
    if (rc == 0)
        rc = pl_definition_take_integer(l, at, json, "retries", -1, 10000, &retries);
    if (rc == 0)
        rc = pl_definition_take_integer(l, at, json, "parallel", 1, 10, &parallel);
    if (rc == 0)
        rc = take_max_age(l, at, json, trigger);
    if (rc != 0)
        return rc;
    trigger->batch = (uint32_t)batch;
    trigger->batch_window_ms = (uint32_t)batch_window_ms;
    trigger->retries = retries;
    trigger->parallel = (uint32_t)parallel;
    return 0;
}

/* Either "run" or "deliver". */
static int take_function(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                         const cJSON *json, struct pl_trigger *trigger)
{
    bool deliver = pl_json_get(json, "deliver") != NULL;
    struct pl_definition_place function = { .outer = at, .name = deliver ? "deliver" : "run" };

    if (pl_json_get(json, "partial") != NULL || pl_json_get(json, "concurrency") != NULL)
        return pl_definition_wrong(l, at, "partial and concurrency are only for a trigger with lambda");
    if (pl_json_get(json, "wait_for_handler") != NULL)
        return pl_definition_wrong(l, at, "wait_for_handler is only for a trigger with lambda");
    if (deliver && pl_json_get(json, "run") != NULL)
        return pl_definition_wrong(l, &function, "a trigger has either run or deliver, not both");
    if (deliver && (pl_json_get(json, "batch") != NULL || trigger->batch_window_ms != 0))
        return pl_definition_wrong(l, &function,
                                   "it gets one record at a time: remove batch and batch_window_ms");
    if (deliver)
        trigger->batch = 1;
    trigger->deliver = deliver;
    return pl_definition_check_function(l, &function, pl_json_get(json, function.name));
}

/* engine/script/modules/module.c checks the URL, because a description has none. */
static int take_lambda(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                       const cJSON *json, struct pl_trigger *trigger)
{
    struct pl_definition_place lambda = { .outer = at, .name = "lambda" },
                               partial = { .outer = at, .name = "partial" },
                               wait = { .outer = at, .name = "wait_for_handler" };
    const char *url = pl_json_get_text(json, "lambda", "");
    int64_t concurrency = 1;
    int rc;

    if (!l->functions)
        return pl_definition_wrong(l, &lambda, "only a Lua module can define a trigger");
    if (pl_json_get(json, "run") != NULL || pl_json_get(json, "deliver") != NULL)
        return pl_definition_wrong(l, &lambda, "a trigger with lambda has no run or deliver");
    if (trigger->on_conflict)
        return pl_definition_wrong(l, &lambda, "Lambda's records have no event for a conflict");
    trigger->url =
        pl_bytes(pl_arena_copy(&l->table->arena, pl_bytes(url, strlen(url) + 1)).data, strlen(url));
    if (trigger->url.data == NULL)
        return PL_ENOMEM;
    trigger->is_lambda = trigger->deliver = true;
    rc = pl_definition_take_integer(l, at, json, "concurrency", 1, PL_LAMBDA_CONCURRENCY_MAX, &concurrency);
    trigger->concurrency = (uint8_t)concurrency;
    if (rc == 0)
        rc = pl_definition_take_bool(l, &wait, pl_json_get(json, wait.name), &trigger->waits_for_handler);
    return rc != 0 ? rc
                   : pl_definition_take_bool(l, &partial, pl_json_get(json, "partial"), &trigger->partial);
}

static int take_ordered(const struct pl_definition_reader *l, const struct pl_definition_place *outer,
                        const cJSON *json, struct pl_trigger *trigger)
{
    struct pl_definition_place at = { .outer = outer, .name = "ordered" };
    bool is_ordered = true;
    int rc;

    if (json == NULL)
        return 0;
    rc = pl_definition_take_bool(l, &at, json, &is_ordered);
    if (rc == 0 && !is_ordered && (!trigger->deliver || trigger->is_lambda))
        return pl_definition_wrong(l, &at, "only a trigger with deliver can be unordered");
    trigger->is_unordered = !is_ordered;
    return rc;
}

/* Whose writes it gets, and where it runs. */
static int take_regions(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                        const cJSON *json, struct pl_trigger *trigger)
{
    struct pl_definition_place from_at = { .outer = at, .name = "from" },
                               region_at = { .outer = at, .name = "region" };
    const cJSON *from = pl_json_get(json, "from"), *region = pl_json_get(json, "region");
    bool is_listed = l->table->region_count == 0;
    int rc;

    trigger->from_all = cJSON_IsString(from) && strcmp(from->valuestring, "all") == 0;
    if (from != NULL && !trigger->from_all &&
        !(cJSON_IsString(from) && strcmp(from->valuestring, "here") == 0))
        return pl_definition_expected(l, &from_at, "\"here\" or \"all\"", from);
    if (region == NULL)
        return 0;
    if (trigger->on_conflict)
        return pl_definition_wrong(
            l, &region_at,
            "a conflict is reported in the region whose write lost, so this trigger must run in all");
    rc = pl_definition_take_region(l, &region_at, region, &trigger->region);
    for (uint32_t i = 0; i < l->table->region_count; i++)
        is_listed = is_listed || pl_bytes_equal(l->table->regions[i], trigger->region);
    return rc != 0 || is_listed ? rc
                                : pl_definition_expected(l, &region_at, "one of the table's regions", region);
}

static int take_trigger(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                        const cJSON *json, struct pl_trigger *trigger)
{
    static const char *const known[] = {
        "on",      "batch",       "batch_window_ms", "retries",          "max_age_s", "max_age", "parallel",
        "filter",  "run",         "deliver",         "paused",           "from",      "region",  "lambda",
        "partial", "concurrency", "ordered",         "wait_for_handler", NULL
    };
    struct pl_definition_place paused = { .outer = at, .name = "paused" },
                               filter = { .outer = at, .name = "filter" };
    int rc;

    if (pl_definition_is_function(json))
        return pl_definition_wrong(l, at, "expected a table such as { run = ... }, found a function");
    if (!cJSON_IsObject(json))
        return pl_definition_expected(
            l, at, "an object with the trigger's function under \"run\", or \"drop\"", json);
    /* The descriptions of 0.7.0, as in its backups, can have this flag, which had no effect. */
    if (l->functions && l->unknown == NULL)
        cJSON_DeleteItemFromObjectCaseSensitive((cJSON *)json, "atomic");
    rc = pl_definition_check_fields(l, at, json, known);
    if (rc == 0)
        rc = pl_definition_take_text(l, at, json->string, PL_TABLE_NAME_MAX, &trigger->name);
    if (rc == 0)
        rc = take_events(l, at, pl_json_get(json, "on"), trigger);
    if (rc == 0)
        rc = take_trigger_settings(l, at, json, trigger);
    if (rc == 0)
        rc = pl_definition_take_bool(l, &paused, pl_json_get(json, "paused"), &trigger->paused);
    if (rc == 0)
        rc = take_regions(l, at, json, trigger);
    if (rc == 0)
        rc = pl_json_get(json, "lambda") != NULL ? take_lambda(l, at, json, trigger)
                                                 : take_function(l, at, json, trigger);
    if (rc == 0)
        rc = take_ordered(l, at, pl_json_get(json, "ordered"), trigger);
    if (rc == 0 && pl_json_get(json, "filter") != NULL) {
        trigger->has_filter = true;
        rc = pl_definition_check_function(l, &filter, pl_json_get(json, "filter"));
    }
    return rc;
}

static bool is_dropped(const struct pl_definition_reader *l, const cJSON *trigger)
{
    return l->functions && cJSON_IsString(trigger) && strcmp(trigger->valuestring, "drop") == 0;
}

static bool has_trigger(const struct pl_definition_reader *l, const cJSON *triggers)
{
    const cJSON *child = triggers->child;

    while (child != NULL && is_dropped(l, child))
        child = child->next;
    return child != NULL;
}

int pl_definition_take_triggers(const struct pl_definition_reader *l, const cJSON *json)
{
    struct pl_definition_place at = { .name = "triggers" };
    struct pl_table *table = l->table;
    int rc;

    if (json == NULL)
        return 0;
    if (!pl_definition_is_object(json))
        return pl_definition_expected(l, &at, "an object with a trigger under each name", json);
    if (has_trigger(l, json) && table->stream == PL_STREAM_OFF && !table->is_attached)
        return pl_definition_wrong(
            l, &at,
            "triggers run from the stream, and this table has none: give it one, such as "
            "stream = \"new_and_old_images\"");
    rc = pl_definition_take_room(l, json, sizeof *table->triggers, &table->triggers);
    if (rc == 0)
        rc = pl_definition_take_room(l, json, sizeof *table->dropped_triggers, &table->dropped_triggers);
    if (rc != 0)
        return rc;
    for (const cJSON *child = json->child; child != NULL; child = child->next) {
        struct pl_definition_place here = { .outer = &at, .name = child->string };

        if (is_dropped(l, child))
            rc = pl_definition_take_text(l, &here, child->string, PL_TABLE_NAME_MAX,
                                         &table->dropped_triggers[table->dropped_trigger_count++]);
        else
            rc = take_trigger(l, &here, child, &table->triggers[table->trigger_count++]);
        if (rc != 0)
            return rc;
    }
    return pl_definition_sort(l, &at, table->triggers, table->trigger_count, sizeof *table->triggers);
}
