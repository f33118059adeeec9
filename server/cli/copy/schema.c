/* SPDX-License-Identifier: MIT */
#include "cli/copy/schema.h"

#include "base/text.h"
#include "cli/aws/reply.h"
#include "cli/copy/migrations.h"
#include "cli/transfer/progress.h"

#include <sys/param.h>

enum { CREATION_MS = 10 * 60000 };

static cJSON *request_for(const struct pl_copy_table *table, enum pl_copy_side side)
{
    cJSON *request = cJSON_CreateObject();

    pl_json_add_text(request, "TableName", table->sides[side].name);
    return request;
}

static bool has_text(const cJSON *object, const char *member, const char *text)
{
    return strcmp(pl_json_get_text(object, member, ""), text) == 0;
}

const cJSON *pl_copy_schema_find(const cJSON *object, const char *list, const char *member, const char *text)
{
    const cJSON *elements = pl_json_get(object, list), *element;

    cJSON_ArrayForEach(element, elements)
    {
        if (has_text(element, member, text))
            return element;
    }
    return NULL;
}

const cJSON *pl_copy_schema_attribute(const cJSON *table, const cJSON *element)
{
    return pl_copy_schema_find(table, "AttributeDefinitions", "AttributeName",
                               pl_json_get_text(element, "AttributeName", ""));
}

bool pl_copy_schema_is_deleting(const cJSON *described)
{
    return has_text(described, "IndexStatus", "DELETING") || has_text(described, "TableStatus", "DELETING");
}

/* ---- describing ------------------------------------------------------------------------------------- */

/* Some emulators have no TableId. */
static int identify(struct pl_copy_schema *schema, const char *host, struct pl_reason *why)
{
    char fallback[PL_COPY_ID_MAX] = "";
    const char *id = pl_json_get_text(schema->description, "TableId", fallback);

    snprintf(fallback, sizeof fallback, "%s@%.6f", schema->name,
             pl_json_get_number(schema->description, "CreationDateTime", 0));
    if (schema->id[0] != '\0' && strcmp(schema->id, id) != 0)
        return pl_reason_set(why, PL_EMISMATCH,
                             "the table %s at %s was deleted and created again during the copy", schema->name,
                             host);
    pl_text_fill(schema->id, sizeof schema->id, id);
    return 0;
}

int pl_copy_schema_describe(struct pl_copy_table *table, enum pl_copy_side side, struct pl_reason *why)
{
    struct pl_copy_client *client = pl_copy_client_of(table, side);
    struct pl_copy_schema *schema = &table->sides[side];
    cJSON *response;
    int rc = pl_copy_client_call_tree(client, "DescribeTable", request_for(table, side), &response, why);

    if (rc == 0 || rc == PL_ENOTFOUND)
        schema->is_perilune =
            pl_bytes_equal(pl_aws_reply_header(&client->http, "Server"), pl_str("Perilune")) ||
            (rc == 0 && pl_json_get(pl_json_get(response, "Table"), "PeriluneFields") != NULL);
    /* A table that is being deleted may already have lost items. */
    if (rc == 0 && pl_copy_schema_is_deleting(pl_json_get(response, "Table"))) {
        cJSON_Delete(response);
        return pl_reason_set(why, PL_EMISMATCH, "the table %s at %s is being deleted", schema->name,
                             client->endpoint->aws.host);
    }
    if (rc == PL_ENOTFOUND)
        return pl_reason_set(why, rc, "there is no table %s at %s", schema->name, client->endpoint->aws.host);
    if (rc != 0)
        return rc;
    cJSON_Delete(schema->description);
    schema->description = cJSON_DetachItemFromObjectCaseSensitive(response, "Table");
    cJSON_Delete(response);
    if (pl_copy_schema_find(schema->description, "KeySchema", "KeyType", "HASH") == NULL)
        return pl_copy_client_malformed(client, "KeySchema", why);
    table->copy->clock_offsets_ms[side] = pl_aws_reply_date_ms(&client->http) - (int64_t)pl_progress_now_ms();
    return identify(schema, client->endpoint->aws.host, why);
}

int pl_copy_schema_describe_ttl(struct pl_copy_table *table, enum pl_copy_side side, struct pl_reason *why)
{
    struct pl_copy_schema *schema = &table->sides[side];
    cJSON *response = NULL;
    int rc = pl_copy_client_call_tree(pl_copy_client_of(table, side), "DescribeTimeToLive",
                                      request_for(table, side), &response, why);
    const cJSON *ttl = pl_json_get(response, "TimeToLiveDescription");

    if (rc == 0)
        schema->ttl_attribute[0] = '\0';
    if (has_text(ttl, "TimeToLiveStatus", "ENABLED") || has_text(ttl, "TimeToLiveStatus", "ENABLING"))
        pl_text_fill(schema->ttl_attribute, sizeof schema->ttl_attribute,
                     pl_json_get_text(ttl, "AttributeName", ""));
    cJSON_Delete(response);
    return rc == PL_EUNKNOWN ? 0 : rc;
}

int pl_copy_schema_describe_both(struct pl_copy_table *table, struct pl_reason *why)
{
    int rc = 0;

    for (int side = 0; side < PL_COPY_SIDE_COUNT && rc == 0; side++) {
        rc = pl_copy_schema_describe(table, side, why);
        if (rc == 0)
            rc = pl_copy_schema_describe_ttl(table, side, why);
    }
    return rc;
}

int64_t pl_copy_source_now_ms(const struct pl_copy *copy)
{
    return (int64_t)pl_progress_now_ms() + copy->clock_offsets_ms[PL_COPY_SOURCE];
}

int64_t pl_copy_expiry_now_ms(const struct pl_copy *copy)
{
    return (int64_t)pl_progress_now_ms() +
           MIN(copy->clock_offsets_ms[PL_COPY_SOURCE],
               copy->clock_offsets_ms[PL_COPY_TARGET] + PL_COPY_CLOCK_SKEW_MS_MAX);
}

bool pl_copy_schema_has_stream(const struct pl_copy_table *table)
{
    return cJSON_IsTrue(pl_json_get(
        pl_json_get(table->sides[PL_COPY_SOURCE].description, "StreamSpecification"), "StreamEnabled"));
}

/* ---- checking the target ---------------------------------------------------------------------------- */

static bool has_same_key(const struct pl_copy_table *table, const char *key_type)
{
    const cJSON *keys[PL_COPY_SIDE_COUNT];

    for (int side = 0; side < PL_COPY_SIDE_COUNT; side++) {
        const cJSON *description = table->sides[side].description;

        keys[side] = pl_copy_schema_attribute(
            description, pl_copy_schema_find(description, "KeySchema", "KeyType", key_type));
    }
    return keys[0] == keys[1] || cJSON_Compare(keys[0], keys[1], true);
}

/* One table can have several URLs, so the IDs decide. A restored data directory has the same IDs, and may still be compared. */
int pl_copy_schema_check_target(const struct pl_copy_table *table, struct pl_reason *why)
{
    const struct pl_copy *copy = table->copy;
    const struct pl_copy_schema *target = &table->sides[PL_COPY_TARGET];
    bool has_one_url = strcmp(copy->endpoints[PL_COPY_SOURCE].url, copy->endpoints[PL_COPY_TARGET].url) == 0;

    for (const struct pl_copy_table *other = copy->tables; other < copy->tables + copy->table_count; other++)
        if (strcmp(other->sides[PL_COPY_SOURCE].id, target->id) == 0 &&
            (copy->options.writes || (has_one_url && other == table)))
            return pl_reason_set(why, PL_EINVALID,
                                 "the target %s is itself a source, because it has the same table ID. Name "
                                 "another target with SOURCE=TARGET, or with --to",
                                 target->name);
    if (!has_same_key(table, "HASH") || !has_same_key(table, "RANGE"))
        return pl_reason_set(
            why, PL_EINVALID,
            "the target %s has other keys than the source. Name another target with SOURCE=TARGET",
            target->name);
    return 0;
}

int pl_copy_schema_check_empty(const struct pl_copy_table *table, struct pl_reason *why)
{
    struct pl_copy_client *client = pl_copy_client_of(table, PL_COPY_TARGET);
    const char *name = table->sides[PL_COPY_TARGET].name;
    struct pl_bytes last_key = pl_str("");

    do {
        int rc;

        pl_buf_append_format(
            &client->request, "{\"TableName\":\"%s\",\"ConsistentRead\":true,\"Limit\":1%s%.*s}", name,
            last_key.len > 0 ? ",\"ExclusiveStartKey\":" : "", (int)last_key.len, last_key.data);
        rc = pl_copy_client_call(client, "Scan", why);
        if (rc != 0)
            return rc;
        if (!pl_bytes_equal(pl_copy_client_member(client, "Count"), pl_str("0")))
            return pl_reason_set(
                why, PL_EINUSE,
                "the target %s already has items. Resume an earlier copy with its --progress file, or add "
                "--repair to make the target equal to the source. " PL_COPY_REPAIR_WARNING,
                name);
        last_key = pl_copy_client_member(client, "LastEvaluatedKey");
    } while (last_key.len > strlen("{}"));
    return 0;
}

/* ---- creating --------------------------------------------------------------------------------------- */

/* A request must define exactly the attributes that its schemas use. */
static void define_attributes(cJSON *request, const cJSON *source, const cJSON *schema)
{
    cJSON *definitions = pl_json_get(request, "AttributeDefinitions");
    const cJSON *element;

    cJSON_ArrayForEach(element, schema)
    {
        if (pl_copy_schema_attribute(request, element) != NULL ||
            pl_copy_schema_attribute(source, element) == NULL)
            continue;
        if (definitions == NULL)
            definitions = pl_json_add_array(request, "AttributeDefinitions");
        pl_json_add(definitions, NULL, cJSON_Duplicate(pl_copy_schema_attribute(source, element), true));
    }
}

/* Copy what defines a table or an index from its description to `to`, which is `request` or a part of it. */
static void define(cJSON *request, cJSON *to, const cJSON *source, const cJSON *described)
{
    static const char *const members[] = { "IndexName",  "KeySchema",        "Projection",  "VectorAttribute",
                                           "Dimensions", "DistanceFunction", "SearchSchema" };

    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++)
        if (pl_json_get(described, members[i]) != NULL)
            pl_json_add(to, members[i], cJSON_Duplicate(pl_json_get(described, members[i]), true));
    define_attributes(request, source, pl_json_get(described, "KeySchema"));
    define_attributes(request, source, pl_json_get(described, "SearchSchema"));
}

static int create_table(const struct pl_copy_table *table, struct pl_reason *why)
{
    const cJSON *source = table->sides[PL_COPY_SOURCE].description;
    const cJSON *indexes = pl_json_get(source, "LocalSecondaryIndexes"), *index;
    cJSON *request = request_for(table, PL_COPY_TARGET);
    cJSON *list =
        cJSON_GetArraySize(indexes) > 0 ? pl_json_add_array(request, "LocalSecondaryIndexes") : NULL;
    int rc;

    pl_json_add_text(request, "BillingMode", "PAY_PER_REQUEST");
    define(request, request, source, source);
    pl_copy_migrations_define(table, request);
    cJSON_ArrayForEach(index, indexes)
    {
        define(request, pl_json_add_object(list, NULL), source, index);
    }
    rc =
        pl_copy_client_call_tree(pl_copy_client_of(table, PL_COPY_TARGET), "CreateTable", request, NULL, why);
    if (rc != 0 && rc != PL_EINUSE) /* which means that the response to an earlier try was lost */
        return rc;
    pl_progress_note("%s: the new table has no stream, throughput, recovery, deletion protection or tags",
                     table->sides[PL_COPY_TARGET].name);
    return 0;
}

/* DescribeTable is eventually consistent, so it may not know a new table yet. */
static int wait_until_active(struct pl_copy_table *table, struct pl_reason *why)
{
    uint64_t deadline_ms = pl_progress_now_ms() + CREATION_MS;

    for (unsigned retry_count = 0; pl_progress_now_ms() < deadline_ms; retry_count++) {
        int rc = pl_copy_schema_describe(table, PL_COPY_TARGET, why);

        if (rc == 0 && has_text(table->sides[PL_COPY_TARGET].description, "TableStatus", "ACTIVE"))
            return 0;
        if (rc == 0 || rc == PL_ENOTFOUND)
            rc = pl_copy_client_back_off(pl_copy_client_of(table, PL_COPY_TARGET), retry_count,
                                         "it is creating the table");
        if (rc != 0)
            return rc;
    }
    return pl_reason_set(why, PL_EIO, "the new table is still not active");
}

/* If the response to an earlier try was lost, the repetition is refused. */
static int enable_ttl(struct pl_copy_table *table, struct pl_reason *why)
{
    cJSON *request = request_for(table, PL_COPY_TARGET),
          *ttl = pl_json_add_object(request, "TimeToLiveSpecification");
    const char *attribute = table->sides[PL_COPY_SOURCE].ttl_attribute;
    struct pl_copy_schema *target = &table->sides[PL_COPY_TARGET];
    int rc;

    pl_json_add_bool(ttl, "Enabled", true);
    pl_json_add_text(ttl, "AttributeName", attribute);
    rc = pl_copy_client_call_tree(pl_copy_client_of(table, PL_COPY_TARGET), "UpdateTimeToLive", request, NULL,
                                  why);
    if (rc == 0)
        memcpy(target->ttl_attribute, attribute, sizeof target->ttl_attribute);
    else if (rc == PL_EREJECTED && pl_copy_schema_describe_ttl(table, PL_COPY_TARGET, NULL) == 0 &&
             strcmp(target->ttl_attribute, attribute) == 0)
        rc = 0;
    return rc;
}

int pl_copy_schema_create(struct pl_copy_table *table, struct pl_reason *why)
{
    const struct pl_copy_schema *target = &table->sides[PL_COPY_TARGET];
    int rc = target->description != NULL ? 0 : create_table(table, why);

    if (rc == 0)
        rc = wait_until_active(table, why);
    if (rc == 0)
        rc = pl_copy_schema_check_target(table, why);
    if (rc == 0)
        rc = pl_copy_migrations_check(table, why);
    if (rc == 0 && !table->copy->options.compares)
        rc = pl_copy_schema_check_empty(table, why);
    if (rc == 0 && table->sides[PL_COPY_SOURCE].ttl_attribute[0] != '\0' && target->ttl_attribute[0] == '\0')
        rc = enable_ttl(table, why);
    return rc;
}

/* If the response to an earlier try was lost, the repetition is refused. */
static int create_index(struct pl_copy_table *table, const char *list, const char *updates,
                        const cJSON *index, struct pl_reason *why)
{
    const cJSON *source = table->sides[PL_COPY_SOURCE].description;
    cJSON *request = request_for(table, PL_COPY_TARGET);
    cJSON *update = pl_json_add_object(pl_json_add_array(request, updates), NULL);
    int rc;

    /* Some emulators replace the table's definitions with those of the request. */
    define_attributes(request, source,
                      pl_json_get(table->sides[PL_COPY_TARGET].description, "AttributeDefinitions"));
    define(request, pl_json_add_object(update, "Create"), source, index);
    pl_progress_note("%s: adding the index %s", table->sides[PL_COPY_SOURCE].name,
                     pl_json_get_text(index, "IndexName", ""));
    rc =
        pl_copy_client_call_tree(pl_copy_client_of(table, PL_COPY_TARGET), "UpdateTable", request, NULL, why);
    if (rc == PL_EREJECTED && pl_copy_schema_describe(table, PL_COPY_TARGET, NULL) == 0 &&
        pl_copy_schema_find(table->sides[PL_COPY_TARGET].description, list, "IndexName",
                            pl_json_get_text(index, "IndexName", "")) != NULL)
        return 0;
    return rc == PL_EINUSE ? 0 : rc;
}

static const struct {
    const char *list, *updates;
} addable_kinds[] = { { "GlobalSecondaryIndexes", "GlobalSecondaryIndexUpdates" },
                      { "VectorIndexes", "VectorIndexUpdates" } };
enum { ADDABLE_KIND_COUNT = sizeof addable_kinds / sizeof addable_kinds[0] };

/* An index in the source's `list` that the target lacks, or NULL. */
static const cJSON *find_missing_index(const struct pl_copy_table *table, const char *list)
{
    const cJSON *indexes = pl_json_get(table->sides[PL_COPY_SOURCE].description, list), *index;

    cJSON_ArrayForEach(index, indexes)
    {
        if (!pl_copy_schema_is_deleting(index) &&
            pl_copy_schema_find(table->sides[PL_COPY_TARGET].description, list, "IndexName",
                                pl_json_get_text(index, "IndexName", "")) == NULL)
            return index;
    }
    return NULL;
}

bool pl_copy_schema_lacks_index(const struct pl_copy_table *table)
{
    for (size_t i = 0; i < ADDABLE_KIND_COUNT; i++)
        if (find_missing_index(table, addable_kinds[i].list) != NULL)
            return true;
    return false;
}

int pl_copy_schema_add_index(struct pl_copy_table *table, bool *is_complete, struct pl_reason *why)
{
    int rc = pl_copy_schema_describe(table, PL_COPY_TARGET, why);
    const cJSON *target = table->sides[PL_COPY_TARGET].description;

    *is_complete = false;
    if (rc != 0 || has_text(target, "TableStatus", "UPDATING"))
        return rc;
    for (size_t i = 0; i < ADDABLE_KIND_COUNT; i++) {
        const cJSON *index = find_missing_index(table, addable_kinds[i].list);

        if (pl_copy_schema_find(target, addable_kinds[i].list, "IndexStatus", "CREATING") != NULL)
            return 0;
        if (index != NULL)
            return create_index(table, addable_kinds[i].list, addable_kinds[i].updates, index, why);
    }
    *is_complete = true;
    return 0;
}
