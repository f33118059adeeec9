/* SPDX-License-Identifier: MIT */
#include "cli/local/seed_tables.h"

#include <limits.h>
#include <stdio.h>

static bool is_request(const cJSON *json)
{
    return cJSON_IsString(pl_json_get(json, "TableName")) &&
           (pl_json_get(json, "KeySchema") != NULL || pl_json_get(json, "AttributeDefinitions") != NULL);
}

/* A description that was taken out of its answer is a valid request, unless its table is on demand. */
static bool is_description(const cJSON *json)
{
    return is_request(pl_json_get(json, "Table")) || is_request(pl_json_get(json, "TableDescription")) ||
           (is_request(json) && pl_json_get(json, "TableStatus") != NULL &&
            pl_json_get_number(pl_json_get(json, "ProvisionedThroughput"), "ReadCapacityUnits", 1) == 0);
}

const cJSON *pl_seed_tables_with_items(const cJSON *json)
{
    if (cJSON_IsArray(pl_json_get(json, "DataModel")))
        return pl_json_get(json, "DataModel");
    return cJSON_IsObject(pl_json_get(json, "RequestItems")) ? pl_json_get(json, "RequestItems") : json;
}

static bool is_batch(const cJSON *json)
{
    const cJSON *write = cJSON_GetArrayItem(cJSON_GetArrayItem(pl_seed_tables_with_items(json), 0), 0);

    return cJSON_IsObject(json) &&
           (pl_json_get(write, "PutRequest") != NULL || pl_json_get(write, "DeleteRequest") != NULL);
}

enum pl_seed_kind pl_seed_tables_detect(const cJSON *json)
{
    const cJSON *first = cJSON_IsArray(json) ? json->child : json;

    for (const cJSON *each = first; each != NULL; each = each->next)
        if (is_description(each))
            return PL_SEED_TEMPLATE;
    if (is_request(first))
        return PL_SEED_REQUESTS;
    if (cJSON_IsObject(pl_json_get(json, "Resources")))
        return PL_SEED_TEMPLATE;
    if (cJSON_IsArray(pl_json_get(json, "DataModel")))
        return PL_SEED_MODEL;
    return is_batch(json) ? PL_SEED_BATCH : PL_SEED_NO_TABLES;
}

static void copy_member(cJSON *to, const cJSON *from, const char *name)
{
    if (pl_json_get(from, name) != NULL)
        pl_json_add(to, name, cJSON_Duplicate(pl_json_get(from, name), true));
}

/* ---- NoSQL Workbench -------------------------------------------------------------------------------- */

static void add_key(cJSON *schema, cJSON *definitions, const cJSON *attribute, const char *type)
{
    const char *name = pl_json_get_text(attribute, "AttributeName", "");
    cJSON *key, *definition;

    if (name[0] == '\0')
        return;
    key = pl_json_add_object(schema, NULL);
    pl_json_add_text(key, "AttributeName", name);
    pl_json_add_text(key, "KeyType", type);
    cJSON_ArrayForEach(definition, definitions)
    {
        if (strcmp(pl_json_get_text(definition, "AttributeName", ""), name) == 0)
            return;
    }
    definition = pl_json_add_object(definitions, NULL);
    pl_json_add_text(definition, "AttributeName", name);
    copy_member(definition, attribute, "AttributeType");
}

static void add_keys(cJSON *to, cJSON *definitions, const cJSON *table_or_index)
{
    const cJSON *keys = pl_json_get(table_or_index, "KeyAttributes");
    cJSON *schema = pl_json_add_array(to, "KeySchema");

    add_key(schema, definitions, pl_json_get(keys, "PartitionKey"), "HASH");
    add_key(schema, definitions, pl_json_get(keys, "SortKey"), "RANGE");
}

static cJSON *request_of_model(const cJSON *table)
{
    const cJSON *indexes = pl_json_get(table, "GlobalSecondaryIndexes"), *index;
    cJSON *request = cJSON_CreateObject(), *definitions = pl_json_add_array(request, "AttributeDefinitions");
    cJSON *list =
        cJSON_GetArraySize(indexes) > 0 ? pl_json_add_array(request, "GlobalSecondaryIndexes") : NULL;

    copy_member(request, table, "TableName");
    pl_json_add_text(request, "BillingMode", "PAY_PER_REQUEST");
    add_keys(request, definitions, table);
    cJSON_ArrayForEach(index, indexes)
    {
        cJSON *added = pl_json_add_object(list, NULL);

        copy_member(added, index, "IndexName");
        copy_member(added, index, "Projection");
        add_keys(added, definitions, index);
    }
    return request;
}

/* ---- a file ----------------------------------------------------------------------------------------- */

void pl_seed_tables_plan(const cJSON *json, const char *path, cJSON *plan)
{
    bool is_model = pl_seed_tables_detect(json) == PL_SEED_MODEL;
    const cJSON *list = is_model ? pl_json_get(json, "DataModel") : json;

    for (const cJSON *table = cJSON_IsArray(list) ? list->child : list; table != NULL; table = table->next) {
        cJSON *request = is_model ? request_of_model(table) : cJSON_Duplicate(table, true);
        char place[PATH_MAX + 300];

        snprintf(place, sizeof place, "%s: %.255s", path,
                 pl_json_get_text(table, "TableName", "a table without TableName"));
        if (pl_json_get(request, "TimeToLiveSpecification") != NULL) {
            pl_seed_plan_warn(plan, "%s: CreateTable ignores TimeToLiveSpecification: use a template", place);
            cJSON_DeleteItemFromObjectCaseSensitive(request, "TimeToLiveSpecification");
        }
        pl_seed_plan_add_table(plan, request, PL_SEED_REQUIRED, place);
    }
}
