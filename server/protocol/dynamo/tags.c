/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/tags.h"

#include "model/json/json.h"
#include "model/json/tree.h"
#include "protocol/dynamo/arn.h"
#include "protocol/dynamo/description.h"
#include "protocol/dynamo/key_schema.h"
#include "protocol/dynamo/metadata.h"
#include "protocol/dynamo/params.h"
#include "protocol/dynamo/settings.h"
#include "protocol/dynamo/stream_names.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#define P           PL_DYNAMO_INVALID
#define NAME(bytes) (int)(bytes).len, (bytes).data

/* TagResource, UntagResource, ListTagsOfResource: tags are metadata (metadata.h). */

static const struct pl_dynamo_member tag_members[] = {
    { "ResourceArn", &pl_dynamo_resource_arn, true },
    { "Tags", &pl_dynamo_tags, true },
};
static const struct pl_dynamo_shape tag_input = PL_DYNAMO_STRUCTURE_OF("TagResourceInput", tag_members);

static const struct pl_dynamo_shape tag_keys = { .kind = PL_DYNAMO_LIST, .element = &pl_dynamo_string };
static const struct pl_dynamo_member untag_members[] = {
    { "ResourceArn", &pl_dynamo_resource_arn, true },
    { "TagKeys", &tag_keys, true },
};
static const struct pl_dynamo_shape untag_input = PL_DYNAMO_STRUCTURE_OF("UntagResourceInput", untag_members);

static const struct pl_dynamo_member list_members[] = {
    { "ResourceArn", &pl_dynamo_resource_arn, true },
    { "NextToken", &pl_dynamo_string, false },
};
static const struct pl_dynamo_shape list_input =
    PL_DYNAMO_STRUCTURE_OF("ListTagsOfResourceInput", list_members);

/* ---- checks ----------------------------------------------------------------------------------------- */

enum { KEY_LENGTH_MAX = 128, VALUE_LENGTH_MAX = 256 };

/* Letters of any script, digits, white space and some signs are allowed in a tag. */
static bool is_tag_text(struct pl_bytes text, size_t min, size_t max)
{
    size_t count = 0;

    for (size_t i = 0; i < text.len; i++) {
        unsigned char c = (unsigned char)text.data[i];

        if (c < 0x80 && !isalnum(c) && !isspace(c) && (c == 0 || strchr("+-=._:/@", c) == NULL))
            return false;
        count += (c & 0xC0) != 0x80;
    }
    return text.data != NULL && count >= min && count <= max;
}

/* An absent value is shown too. */
static struct pl_bytes shown(struct pl_bytes text)
{
    return text.data != NULL ? text : pl_str("null");
}

static int check_key(struct pl_dynamo_request *request, struct pl_bytes key)
{
    if (is_tag_text(key, 1, KEY_LENGTH_MAX))
        return 0;
    return pl_dynamo_invalid(request, "The Tag Key provided is invalid, Key: %.*s", NAME(shown(key)));
}

static int check_tag(struct pl_dynamo_request *request, const struct pl_dynamo_node *tag)
{
    struct pl_bytes key = pl_dynamo_get_text(tag, "Key"), value = pl_dynamo_get_text(tag, "Value");
    int rc;

    if (pl_bytes_has_prefix(key, pl_str("aws:")))
        return pl_dynamo_invalid(request, "Tag Key cannot be prefixed with aws:, Key: %.*s", NAME(key));
    rc = check_key(request, key);
    if (rc == 0 && !is_tag_text(value, 0, VALUE_LENGTH_MAX))
        rc = pl_dynamo_invalid(request, "The Tag Value provided is invalid, Value: %.*s", NAME(shown(value)));
    return rc;
}

static int refuse_many(struct pl_dynamo_request *request)
{
    return pl_dynamo_invalid(request, "Number of Tags exceed the current limit for the provided ResourceArn");
}

static int compare_keys(const void *left, const void *right)
{
    return pl_bytes_compare(*(const struct pl_bytes *)left, *(const struct pl_bytes *)right);
}

/* The list may be far too long to compare all pairs. */
static int check_distinct(struct pl_dynamo_request *request, const struct pl_dynamo_node *tags)
{
    struct pl_bytes *keys = pl_arena_zalloc(&request->arena, tags->count + 1, sizeof *keys);
    uint32_t count = 0;

    if (keys == NULL)
        return PL_ENOMEM;
    for (const struct pl_dynamo_node *at = tags->first; at != NULL; at = at->next)
        keys[count++] = pl_dynamo_get_text(at, "Key");
    qsort(keys, count, sizeof *keys, compare_keys);
    for (uint32_t i = 1; i < count; i++)
        if (pl_bytes_equal(keys[i - 1], keys[i]))
            return pl_dynamo_invalid(
                request, "Duplicate Tag Keys provided as input: Duplicate Tag Key found %.*s", NAME(keys[i]));
    return 0;
}

int pl_dynamo_tags_check(struct pl_dynamo_request *request, const struct pl_dynamo_node *tags)
{
    int rc = 0;

    for (const struct pl_dynamo_node *at = tags->first; at != NULL && rc == 0; at = at->next)
        rc = check_tag(request, at);
    if (rc == 0)
        rc = check_distinct(request, tags);
    return rc == 0 && tags->count > PL_DYNAMO_TAGS_MAX ? refuse_many(request) : rc;
}

/* ---- the resource ----------------------------------------------------------------------------------- */

int pl_dynamo_find_resource(struct pl_dynamo_request *request, struct pl_dynamo_resource *out)
{
    struct pl_bytes arn = pl_dynamo_get_text(request->input, "ResourceArn");
    struct pl_bytes resource = pl_dynamo_arn_field(arn, PL_DYNAMO_ARN_RESOURCE), name, label;
    bool is_stream = pl_dynamo_stream_arn_split(arn, &name, &label);

    if (!pl_dynamo_arn_is(arn))
        return pl_dynamo_invalid(request, P "ARNs must start with 'arn:': %.*s", NAME(arn));
    if (!pl_bytes_equal(pl_dynamo_arn_field(arn, PL_DYNAMO_ARN_SERVICE), pl_str("dynamodb")))
        return pl_dynamo_invalid(request, P "%s: %.*s",
                                 request->call == &pl_dynamo_get_resource_policy
                                     ? "Invalid resource Arn"
                                     : "Provided Arn is not a DynamoDB resource arn",
                                 NAME(arn));
    if (pl_bytes_has_prefix(resource, pl_str("table/")) &&
        memmem(resource.data, resource.len, "/index/", 7) != NULL)
        return pl_dynamo_invalid(
            request,
            P "Invalid resource arn provided, only table or stream is accepted. Provided resource arn: %.*s",
            NAME(arn));
    if (!is_stream && !pl_dynamo_arn_table(arn, &name))
        return pl_dynamo_invalid(request, "Invalid TableArn: Invalid ResourceArn provided as input %.*s",
                                 NAME(arn));
    if (!pl_dynamo_arn_is_own(request, arn))
        return pl_dynamo_error(request, "AccessDeniedException",
                               "User: arn:aws:iam::%.*s:root is not authorized to perform: dynamodb:%s on "
                               "resource: %.*s",
                               NAME(request->context->account), request->call->name, NAME(arn));
    *out = (struct pl_dynamo_resource){ .table_name = name,
                                        .is_stream = is_stream,
                                        .table = is_stream ? pl_dynamo_stream_find(request->context->tables,
                                                                                   name, label)
                                                           : pl_tables_find(request->context->tables, name) };
    return 0;
}

/* Where the tags of a resource are in the metadata of its table. */
struct place {
    struct pl_dynamo_resource resource;
    cJSON *metadata; /* the caller deletes it */
    const cJSON *tags;
    char name[24]; /* of `tags` */
};

static int find_tags(struct pl_dynamo_request *request, struct place *place)
{
    const struct pl_table *table;
    int rc = pl_dynamo_find_resource(request, &place->resource);

    if (rc != 0)
        return rc;
    table = place->resource.table;
    if (table == NULL)
        return pl_dynamo_error(request, "ResourceNotFoundException",
                               "Requested resource not found: ResourceArn: %.*s not found",
                               NAME(pl_dynamo_get_text(request->input, "ResourceArn")));
    place->metadata = pl_dynamo_metadata_read(table);
    if (place->resource.is_stream) {
        snprintf(place->name, sizeof place->name, "%lld", (long long)table->stream_created_ms);
        place->tags = pl_json_get(pl_json_get(place->metadata, "stream_tags"), place->name);
    } else {
        snprintf(place->name, sizeof place->name, "tags");
        place->tags = pl_json_get(place->metadata, place->name);
    }
    return place->metadata != NULL ? 0 : PL_ENOMEM;
}

/* ---- changing --------------------------------------------------------------------------------------- */

/* The number of tags that the resource would have. */
static int check_total(struct pl_dynamo_request *request, const cJSON *present,
                       const struct pl_dynamo_node *tags)
{
    const cJSON *at;
    uint32_t total = tags->count;

    cJSON_ArrayForEach(at, present)
    {
        bool again = false;

        for (const struct pl_dynamo_node *tag = tags->first; tag != NULL; tag = tag->next)
            again |= pl_bytes_equal(pl_dynamo_get_text(tag, "Key"), pl_str(at->string));
        total += !again;
    }
    return total > PL_DYNAMO_TAGS_MAX ? refuse_many(request) : 0;
}

/* Write a patch up to the member that has the tags. It also removes the tags of earlier streams. */
static void begin_patch(struct pl_buf *out, const struct place *place)
{
    const cJSON *at;

    pl_buf_append_bytes(out, pl_str("{\"dynamodb\":{"));
    if (!place->resource.is_stream)
        return;
    pl_buf_append_bytes(out, pl_str("\"stream_tags\":{"));
    cJSON_ArrayForEach(at, pl_json_get(place->metadata, "stream_tags"))
    {
        if (at == place->tags || at->string == NULL)
            continue;
        pl_json_write_string(out, pl_str(at->string));
        pl_buf_append_bytes(out, pl_str(":null,"));
    }
}

static int apply_patch(struct pl_dynamo_request *request, const struct place *place)
{
    const struct pl_table *table = place->resource.table;

    if (place->resource.is_stream &&
        pl_tables_find_closed(request->context->tables, table->stream_id) != NULL)
        return pl_dynamo_invalid(request, "The tags of a disabled stream cannot be changed");
    pl_buf_append_bytes(&request->bytes, pl_str(place->resource.is_stream ? "}}}" : "}}"));
    return pl_dynamo_alter(request, table);
}

static int begin_tag(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *tags = pl_dynamo_get(request->input, "Tags");
    struct pl_dynamo_metadata metadata = { .out = &request->bytes };
    struct place place = { 0 };
    int rc = 0;

    if (tags->count == 0)
        return pl_dynamo_invalid(request, "Atleast one Tag needs to be provided as Input.");
    rc = pl_dynamo_tags_check(request, tags);
    if (rc == 0)
        rc = find_tags(request, &place);
    if (rc == 0)
        rc = check_total(request, place.tags, tags);
    if (rc == 0) {
        begin_patch(&request->bytes, &place);
        pl_dynamo_metadata_write_tags(&metadata, place.name, tags);
        rc = apply_patch(request, &place);
    }
    cJSON_Delete(place.metadata);
    return rc;
}

static int begin_untag(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *keys = pl_dynamo_get(request->input, "TagKeys");
    struct place place = { 0 };
    int rc = 0;

    if (keys->count == 0)
        return pl_dynamo_invalid(request, "Atleast one Tag Key needs to be provided as Input.");
    for (const struct pl_dynamo_node *at = keys->first; rc == 0 && at != NULL; at = at->next)
        rc = check_key(request, at->text);
    if (rc == 0 && keys->count > PL_DYNAMO_TAGS_MAX)
        rc = refuse_many(request);
    if (rc == 0)
        rc = find_tags(request, &place);
    if (rc != 0)
        return rc;
    begin_patch(&request->bytes, &place);
    pl_buf_append_format(&request->bytes, "\"%s\":{", place.name);
    for (const struct pl_dynamo_node *at = keys->first; at != NULL; at = at->next) {
        pl_buf_append(&request->bytes, ",", at != keys->first);
        pl_json_write_string(&request->bytes, at->text);
        pl_buf_append_bytes(&request->bytes, pl_str(":null"));
    }
    pl_buf_append_byte(&request->bytes, '}');
    cJSON_Delete(place.metadata);
    return apply_patch(request, &place);
}

/* The answer has an empty body. */
static int finish_change(struct pl_dynamo_request *request)
{
    (void)request;
    return 0;
}

/* ---- listing ---------------------------------------------------------------------------------------- */

static int begin_list(struct pl_dynamo_request *request)
{
    struct pl_buf *out = &request->body;
    struct place place = { 0 };
    const cJSON *at;
    int rc = find_tags(request, &place);

    if (rc != 0)
        return rc;
    pl_buf_append_bytes(out, pl_str("{\"Tags\":["));
    cJSON_ArrayForEach(at, place.tags)
    {
        pl_buf_append_bytes(out, at == place.tags->child ? pl_str("{\"Key\":") : pl_str(",{\"Key\":"));
        pl_json_write_string(out, pl_str(at->string));
        pl_buf_append_bytes(out, pl_str(",\"Value\":"));
        pl_json_write_string(out, pl_str(cJSON_IsString(at) ? at->valuestring : ""));
        pl_buf_append_byte(out, '}');
    }
    pl_buf_append_bytes(out, pl_str("]}"));
    cJSON_Delete(place.metadata);
    return 0;
}

const struct pl_dynamo_call pl_dynamo_tag_resource = {
    .name = "TagResource", .input = &tag_input, .begin = begin_tag, .finish = finish_change
};
const struct pl_dynamo_call pl_dynamo_untag_resource = {
    .name = "UntagResource", .input = &untag_input, .begin = begin_untag, .finish = finish_change
};
const struct pl_dynamo_call pl_dynamo_list_tags_of_resource = { .name = "ListTagsOfResource",
                                                                .input = &list_input,
                                                                .begin = begin_list };
