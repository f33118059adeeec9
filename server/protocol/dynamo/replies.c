/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/replies.h"

#include "model/json/json.h"
#include "model/json/tree.h"

/* --- objects, member by member --- */

struct reading {
    struct pl_json_reader json;
    struct pl_reason why;
    const char *member_at; /* where the name of the current member begins */
    bool is_complete;      /* the member that such a reply must have was found */
    struct pl_buf *out;
    union {
        struct pl_dynamo_remote_error *error;
        struct pl_bytes *capacity;
        struct {
            pl_dynamo_reply_item_fn each;
            void *state;
        };
    };
};

typedef int (*member_fn)(struct reading *r, struct pl_bytes name);

static bool is(struct pl_bytes name, const char *word)
{
    return pl_bytes_equal(name, pl_str(word));
}

static int skip(struct reading *r)
{
    return pl_json_skip_deep(&r->json, &r->why);
}

static int take_object(struct reading *r, member_fn member)
{
    struct pl_bytes name;
    bool more;
    int rc = pl_json_enter_object(&r->json, &more, &r->why);

    while (rc == 0 && more) {
        r->member_at = r->json.at;
        rc = pl_json_take_name(&r->json, &name, &r->why);
        if (rc == 0)
            rc = member(r, name);
        if (rc == 0)
            rc = pl_json_next(&r->json, '}', &more, &r->why);
    }
    return rc;
}

static int take_reply(struct reading *r, struct pl_bytes body, struct pl_arena *arena, member_fn member)
{
    int rc;

    if (body.len == 0)
        return PL_ESYNTAX;
    pl_json_reader_init(&r->json, body, arena);
    rc = take_object(r, member);
    if (rc == 0)
        rc = pl_json_take_end(&r->json, &r->why);
    return rc == PL_ENOMEM ? rc : rc == 0 && r->is_complete ? 0 : PL_ESYNTAX;
}

/* --- errors --- */

static int take_error_member(struct reading *r, struct pl_bytes name)
{
    bool is_type = is(name, "__type");

    if (pl_json_peek(&r->json) != PL_JSON_STRING || !(is_type || is(name, "message") || is(name, "Message")))
        return skip(r);
    r->is_complete = r->is_complete || is_type;
    return pl_json_take_string(&r->json, is_type ? &r->error->type : &r->error->message, &r->why);
}

static int rc_of(struct pl_bytes type)
{
    static const int known[] = { PL_ENOTABLE, PL_ETHROUGHPUT, PL_EOVERLOAD, PL_EDENIED,
                                 PL_ECLOSED,  PL_EIO,         PL_ECONFLICT, PL_EAUTH };
    static const char *const of_signature[] = { "MissingAuthenticationTokenException",
                                                "InvalidSignatureException", "IncompleteSignatureException",
                                                "ExpiredTokenException" };

    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        if (is(type, pl_error_code(known[i])))
            return known[i];
    for (size_t i = 0; i < sizeof of_signature / sizeof of_signature[0]; i++)
        if (is(type, of_signature[i]))
            return PL_EAUTH;
    return is(type, "ThrottlingException") ? PL_EOVERLOAD : PL_EINVALID;
}

int pl_dynamo_reply_error(struct pl_bytes body, struct pl_arena *arena, struct pl_dynamo_remote_error *out)
{
    struct pl_dynamo_remote_error error = { .message = pl_str("") };
    struct reading r = { .error = &error };
    int rc = take_reply(&r, body, arena, take_error_member);
    const char *hash;

    if (rc != 0)
        return rc;
    hash = error.type.len == 0 ? NULL : memrchr(error.type.data, '#', error.type.len);
    if (hash != NULL)
        error.type = pl_bytes(hash + 1, (size_t)(error.type.data + error.type.len - hash - 1));
    error.rc = rc_of(error.type);
    *out = error;
    return 0;
}

/* --- items --- */

static int take_item(struct reading *r, bool is_unprocessed)
{
    struct pl_item item;
    int rc;

    pl_buf_clear(r->out);
    rc = pl_json_take_item(&r->json, PL_JSON_TYPED, r->out, &item, &r->why);
    return rc != 0 ? rc : r->each(r->state, item, is_unprocessed);
}

static int take_items(struct reading *r, bool is_unprocessed)
{
    bool more;
    int rc = pl_json_enter_array(&r->json, &more, &r->why);

    while (rc == 0 && more) {
        rc = take_item(r, is_unprocessed);
        if (rc == 0)
            rc = pl_json_next(&r->json, ']', &more, &r->why);
    }
    return rc;
}

static int take_get_member(struct reading *r, struct pl_bytes name)
{
    return is(name, "Item") ? take_item(r, false) : skip(r);
}

static int take_responses(struct reading *r, struct pl_bytes table)
{
    (void)table;
    return take_items(r, false);
}

static int take_keys(struct reading *r, struct pl_bytes name)
{
    return is(name, "Keys") ? take_items(r, true) : skip(r);
}

static int take_unprocessed(struct reading *r, struct pl_bytes table)
{
    (void)table;
    return take_object(r, take_keys);
}

static int take_batch_member(struct reading *r, struct pl_bytes name)
{
    if (is(name, "UnprocessedKeys"))
        return take_object(r, take_unprocessed);
    if (!is(name, "Responses"))
        return skip(r);
    r->is_complete = true;
    return take_object(r, take_responses);
}

int pl_dynamo_reply_items(struct pl_bytes body, bool is_batch, struct pl_arena *arena,
                          pl_dynamo_reply_item_fn each, void *state)
{
    struct pl_buf item = { 0 };
    struct reading r = { .is_complete = !is_batch, .out = &item, .each = each, .state = state };
    int rc = take_reply(&r, body, arena, is_batch ? take_batch_member : take_get_member);

    pl_buf_deinit(&item);
    return rc;
}

/* --- pages --- */

static int take_page_member(struct reading *r, struct pl_bytes name)
{
    const char *value = r->json.at;
    int rc = skip(r);

    if (rc == 0 && is(name, "ConsumedCapacity")) {
        *r->capacity = pl_bytes(value, (size_t)(r->json.at - value));
    } else if (rc == 0) {
        r->is_complete = r->is_complete || is(name, "Count");
        pl_buf_append(r->out, r->member_at, (size_t)(r->json.at - r->member_at));
        pl_buf_append_byte(r->out, ',');
    }
    return rc;
}

int pl_dynamo_reply_page(struct pl_bytes body, struct pl_arena *arena, struct pl_buf *out,
                         struct pl_bytes *capacity)
{
    struct reading r = { .out = out, .capacity = capacity };
    int rc;

    *capacity = pl_str("");
    pl_buf_append_byte(out, '{');
    rc = take_reply(&r, body, arena, take_page_member);
    if (rc == 0)
        rc = pl_buf_status(out);
    if (rc == 0)
        out->data[out->len - 1] = '}';
    return rc;
}

/* --- tables: both forms become a definition, as in model/table.h --- */

/* 0: there is none, or it is out of range. */
static double number_of(const cJSON *object, const char *name, double most)
{
    const cJSON *json = pl_json_get(object, name);

    return cJSON_IsNumber(json) && json->valuedouble > 0 && json->valuedouble <= most ? json->valuedouble : 0;
}

/* True also when there is nothing to copy. */
static bool copy(cJSON *to, const char *name, const cJSON *value)
{
    cJSON *duplicate = cJSON_Duplicate(value, true);

    if (value == NULL || cJSON_AddItemToObject(to, name, duplicate))
        return true;
    cJSON_Delete(duplicate);
    return false;
}

/* "Name:S" */
static cJSON *new_key(const cJSON *table, const char *name)
{
    struct pl_buf text = { 0 };
    const cJSON *attribute;
    cJSON *key = NULL;

    cJSON_ArrayForEach(attribute, pl_json_get(table, "AttributeDefinitions"))
    {
        if (text.len == 0 && strcmp(pl_json_get_text(attribute, "AttributeName", ""), name) == 0)
            pl_buf_append_format(&text, "%s:%s%c", name, pl_json_get_text(attribute, "AttributeType", ""),
                                 '\0');
    }
    if (text.len > 0 && pl_buf_status(&text) == 0)
        key = cJSON_CreateString(text.data);
    pl_buf_deinit(&text);
    return key;
}

static bool add_keys(cJSON *to, const char *field, const cJSON *table, const cJSON *from,
                     const char *key_type)
{
    cJSON *list = cJSON_CreateArray();
    const cJSON *key;
    bool ok = list != NULL;

    cJSON_ArrayForEach(key, pl_json_get(from, "KeySchema"))
    {
        if (ok && strcmp(pl_json_get_text(key, "KeyType", ""), key_type) == 0)
            ok = cJSON_AddItemToArray(list, new_key(table, pl_json_get_text(key, "AttributeName", "")));
    }
    ok = ok && copy(to, field, cJSON_GetArraySize(list) > 1 ? list : list->child);
    cJSON_Delete(list);
    return ok;
}

/* The origin evaluates queries, so what an index holds does not matter here. */
static bool add_indexes(cJSON *to, const cJSON *table, bool global)
{
    const cJSON *index;
    bool ok = to != NULL;

    cJSON_ArrayForEach(index, pl_json_get(table, global ? "GlobalSecondaryIndexes" : "LocalSecondaryIndexes"))
    {
        cJSON *at = ok ? cJSON_AddObjectToObject(to, pl_json_get_text(index, "IndexName", "")) : NULL;

        ok = at != NULL && (!global || add_keys(at, "partition_key", table, index, "HASH")) &&
             add_keys(at, "sort_key", table, index, "RANGE") &&
             cJSON_AddStringToObject(at, "project", "all") != NULL;
    }
    return ok;
}

static int build(cJSON *definition, bool ok, struct pl_table **out)
{
    struct pl_reason why;
    int rc = ok ? pl_table_from_json(definition, true, out, &why) : PL_ESYNTAX;

    cJSON_Delete(definition);
    return rc == 0 || rc == PL_ENOMEM ? rc : PL_ESYNTAX;
}

static cJSON *parse(struct pl_bytes body)
{
    struct pl_reason why;

    return body.len > 0 && pl_table_check_text(body, &why) == 0 ? cJSON_ParseWithLength(body.data, body.len)
                                                                : NULL;
}

int pl_dynamo_reply_table(struct pl_bytes body, struct pl_table **out)
{
    cJSON *reply = parse(body), *definition = cJSON_CreateObject();
    cJSON *indexes = cJSON_AddObjectToObject(definition, "indexes");
    const cJSON *table = pl_json_get(reply, "Table");
    int rc = build(definition,
                   copy(definition, "table", pl_json_get(table, "TableName")) &&
                       add_keys(definition, "partition_key", table, table, "HASH") &&
                       add_keys(definition, "sort_key", table, table, "RANGE") &&
                       add_indexes(indexes, table, true) && add_indexes(indexes, table, false),
                   out);

    if (rc == 0) {
        (*out)->created_ms = (int64_t)(number_of(table, "CreationDateTime", 1e15) * 1000);
        (*out)->throughput.provisioned =
            number_of(pl_json_get(table, "ProvisionedThroughput"), "ReadCapacityUnits", 1e19) > 0;
    }
    cJSON_Delete(reply);
    return rc;
}

int pl_dynamo_reply_native_table(struct pl_bytes body, struct pl_table **out)
{
    static const char *const fields[] = { "table", "partition_key", "sort_key", "indexes" };
    cJSON *reply = parse(body), *definition = cJSON_CreateObject();
    uint32_t id = (uint32_t)number_of(reply, "id", UINT32_MAX);
    const cJSON *state;
    bool ok = id != 0;
    int rc;

    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
        ok = ok && copy(definition, fields[i], pl_json_get(reply, fields[i]));
    rc = build(definition, ok, out);
    if (rc == 0) {
        (*out)->id = id;
        (*out)->throughput.provisioned = number_of(pl_json_get(reply, "throughput"), "read", 1e19) > 0;
    }
    cJSON_ArrayForEach(state, pl_json_get(reply, "index_state"))
    {
        for (uint32_t i = 0; rc == 0 && state->string != NULL && i < (*out)->index_count; i++)
            if (is((*out)->indexes[i].name, state->string))
                (*out)->indexes[i].id = (uint32_t)number_of(state, "id", UINT32_MAX);
    }
    cJSON_Delete(reply);
    return rc;
}
