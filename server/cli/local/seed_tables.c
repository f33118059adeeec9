/* SPDX-License-Identifier: MIT */
#include "cli/local/seed_tables.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

static bool is_request(const cJSON *json)
{
    return cJSON_IsString(pl_json_get(json, "TableName")) &&
           (pl_json_get(json, "KeySchema") != NULL || pl_json_get(json, "AttributeDefinitions") != NULL);
}

enum pl_seed_kind pl_seed_tables_detect(const cJSON *json)
{
    if (is_request(cJSON_IsArray(json) ? json->child : json))
        return PL_SEED_REQUESTS;
    if (cJSON_IsObject(pl_json_get(json, "Resources")))
        return PL_SEED_TEMPLATE;
    return cJSON_IsArray(pl_json_get(json, "DataModel")) ? PL_SEED_MODEL : PL_SEED_NO_TABLES;
}

/* The definition of one table, in a file. */
struct source {
    struct pl_seed *seed;
    const cJSON *file;
    const char *path;
    char place[PATH_MAX + 300];
    struct pl_reason *why;
};

static void locate(struct source *source, const char *name)
{
    snprintf(source->place, sizeof source->place, "%s: %.255s", source->path, name);
}

/* Deletes `body`. */
static int add_call(const struct source *source, enum pl_seed_call call, cJSON *body)
{
    struct pl_buf text = { 0 };
    int rc = pl_json_print_and_delete(body, &text);

    if (rc == 0)
        rc = pl_seed_add(source->seed, call, pl_buf_view(&text), source->place);
    pl_buf_deinit(&text);
    return rc;
}

static void copy_member(cJSON *to, const cJSON *from, const char *name)
{
    if (pl_json_get(from, name) != NULL)
        pl_json_add(to, name, cJSON_Duplicate(pl_json_get(from, name), true));
}

/* ---- CreateTable ------------------------------------------------------------------------------------ */

static int add_request(struct source *source, const cJSON *request)
{
    locate(source, pl_json_get_text(request, "TableName", "a table without TableName"));
    return add_call(source, PL_SEED_CREATE_TABLE, cJSON_Duplicate(request, true));
}

/* ---- CloudFormation --------------------------------------------------------------------------------- */

static int append_parameter(const struct source *source, struct pl_bytes name, struct pl_buf *out)
{
    const cJSON *value = pl_json_get(pl_json_find(pl_json_get(source->file, "Parameters"), name), "Default");

    if (cJSON_IsNumber(value))
        return pl_json_print(value, out);
    if (!cJSON_IsString(value))
        return pl_reason_set(source->why, PL_ECONFIG, "%s: %.*s is not a parameter with a Default",
                             source->place, (int)name.len, name.data);
    pl_buf_append_bytes(out, pl_str(value->valuestring));
    return 0;
}

static int append_substituted(const struct source *source, const char *text, struct pl_buf *out)
{
    const char *open, *close;
    int rc = 0;

    while (rc == 0 && (open = strstr(text, "${")) != NULL && (close = strchr(open, '}')) != NULL) {
        pl_buf_append(out, text, (size_t)(open - text));
        rc = append_parameter(source, pl_bytes(open + 2, (size_t)(close - open - 2)), out);
        text = close + 1;
    }
    pl_buf_append_bytes(out, pl_str(text));
    return rc;
}

static bool is_function(const cJSON *json)
{
    return cJSON_IsObject(json) && json->child != NULL &&
           (strcmp(json->child->string, "Ref") == 0 || strncmp(json->child->string, "Fn::", 4) == 0);
}

/* cJSON limits the depth of what it parses, and so of this recursion. */
static int append_evaluated(const struct source *source, const cJSON *json, struct pl_buf *out)
{
    const cJSON *join = pl_json_get(json, "Fn::Join"), *parts = cJSON_GetArrayItem(join, 1);
    const char *reference = pl_json_get_text(json, "Ref", NULL),
               *pattern = pl_json_get_text(json, "Fn::Sub", NULL);
    int rc = 0;

    if (cJSON_IsString(json)) {
        pl_buf_append_bytes(out, pl_str(json->valuestring));
        return 0;
    }
    if (reference != NULL)
        return append_parameter(source, pl_str(reference), out);
    if (pattern != NULL)
        return append_substituted(source, pattern, out);
    if (!cJSON_IsArray(parts) || !cJSON_IsString(join->child))
        return pl_reason_set(
            source->why, PL_ECONFIG,
            "%s: cannot evaluate %s: only Ref, Fn::Join and Fn::Sub with a string are supported",
            source->place, is_function(json) ? json->child->string : "a part of Fn::Join");
    for (const cJSON *part = parts->child; part != NULL && rc == 0; part = part->next) {
        pl_buf_append_bytes(out, pl_str(part == parts->child ? "" : join->child->valuestring));
        rc = append_evaluated(source, part, out);
    }
    return rc;
}

/* A template may write numbers and booleans as strings, which the API does not take. */
static cJSON *typed(const char *name, const char *text)
{
    if (name != NULL && strstr(name, "Units") != NULL && text[0] != '\0' &&
        text[strspn(text, "0123456789")] == '\0')
        return cJSON_CreateNumber(strtod(text, NULL));
    if (name != NULL && strcmp(name, "Enabled") == 0)
        return cJSON_CreateBool(strcasecmp(text, "true") == 0);
    return cJSON_CreateString(text);
}

/* Add a copy of `json` in which the functions are evaluated. */
static int add_evaluated(const struct source *source, cJSON *to, const cJSON *json)
{
    struct pl_buf text = { 0 };
    cJSON *copy;
    int rc = 0;

    if (cJSON_IsString(json) || is_function(json)) {
        rc = append_evaluated(source, json, &text);
        pl_buf_append_byte(&text, '\0');
        pl_json_add(to, json->string, pl_buf_status(&text) == 0 ? typed(json->string, text.data) : NULL);
        pl_buf_deinit(&text);
        return rc;
    }
    copy = pl_json_add(to, json->string, cJSON_Duplicate(json, false));
    for (const cJSON *child = json->child; child != NULL && rc == 0; child = child->next)
        rc = add_evaluated(source, copy, child);
    return rc;
}

/* The other properties do not change what a test sees, and often refer to other resources. */
static int evaluate_table(const struct source *source, const cJSON *resource, cJSON *request)
{
    static const char *const properties[] = { "TableName",
                                              "AttributeDefinitions",
                                              "KeySchema",
                                              "BillingMode",
                                              "ProvisionedThroughput",
                                              "GlobalSecondaryIndexes",
                                              "LocalSecondaryIndexes",
                                              "StreamSpecification",
                                              "TimeToLiveSpecification" };
    int rc = 0;

    for (size_t i = 0; i < sizeof properties / sizeof properties[0] && rc == 0; i++) {
        const cJSON *property = pl_json_get(pl_json_get(resource, "Properties"), properties[i]);

        if (property != NULL)
            rc = add_evaluated(source, request, property);
    }
    if (pl_json_get(request, "TableName") == NULL)
        pl_json_add_text(request, "TableName", resource->string);
    if (cJSON_IsObject(pl_json_get(request, "StreamSpecification")))
        pl_json_add_bool(pl_json_get(request, "StreamSpecification"), "StreamEnabled", true);
    return rc;
}

static int add_time_to_live(const struct source *source, const cJSON *request)
{
    cJSON *update;

    if (!cJSON_IsTrue(pl_json_get(pl_json_get(request, "TimeToLiveSpecification"), "Enabled")))
        return 0;
    update = cJSON_CreateObject();
    copy_member(update, request, "TableName");
    copy_member(update, request, "TimeToLiveSpecification");
    return add_call(source, PL_SEED_TIME_TO_LIVE, update);
}

static int add_resource(struct source *source, const cJSON *resource)
{
    const char *type = pl_json_get_text(resource, "Type", "");
    bool is_global = strcmp(type, "AWS::DynamoDB::GlobalTable") == 0;
    cJSON *request;
    int rc;

    if (!is_global && strcmp(type, "AWS::DynamoDB::Table") != 0)
        return 0;
    locate(source, resource->string);
    request = cJSON_CreateObject();
    rc = evaluate_table(source, resource, request);
    if (is_global) { /* its throughput is in the settings of its replicas */
        cJSON_DeleteItemFromObjectCaseSensitive(request, "BillingMode");
        pl_json_add_text(request, "BillingMode", "PAY_PER_REQUEST");
    }
    if (rc == 0)
        rc = pl_json_status(request);
    if (rc == 0)
        rc = add_call(source, PL_SEED_CREATE_TABLE, cJSON_Duplicate(request, true));
    if (rc == 0)
        rc = add_time_to_live(source, request);
    cJSON_Delete(request);
    return rc;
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

static int add_model_table(struct source *source, const cJSON *table)
{
    const cJSON *indexes = pl_json_get(table, "GlobalSecondaryIndexes"), *index;
    cJSON *request = cJSON_CreateObject(), *definitions = pl_json_add_array(request, "AttributeDefinitions");
    cJSON *list =
        cJSON_GetArraySize(indexes) > 0 ? pl_json_add_array(request, "GlobalSecondaryIndexes") : NULL;

    locate(source, pl_json_get_text(table, "TableName", "a table without TableName"));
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
    return add_call(source, PL_SEED_CREATE_TABLE, request);
}

/* ---- a file ----------------------------------------------------------------------------------------- */

static int add_each(struct source *source, const cJSON *list,
                    int (*add)(struct source *source, const cJSON *table))
{
    int rc = 0;

    for (const cJSON *table = list->child; table != NULL && rc == 0; table = table->next)
        rc = add(source, table);
    return rc;
}

int pl_seed_tables_add(struct pl_seed *seed, const cJSON *json, const char *path, struct pl_reason *why)
{
    struct source source = { .seed = seed, .file = json, .path = path, .why = why };

    switch (pl_seed_tables_detect(json)) {
    case PL_SEED_REQUESTS:
        return cJSON_IsArray(json) ? add_each(&source, json, add_request) : add_request(&source, json);
    case PL_SEED_TEMPLATE:
        return add_each(&source, pl_json_get(json, "Resources"), add_resource);
    case PL_SEED_MODEL:
        return add_each(&source, pl_json_get(json, "DataModel"), add_model_table);
    default:
        return 0;
    }
}
