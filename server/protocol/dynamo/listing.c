/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/listing.h"

#include "model/json/json.h"
#include "model/json/tree.h"
#include "protocol/dynamo/call.h"

#include <stdlib.h>

enum { LIMIT_MAX = 100 };

/* The members of a call. An entry is either a table's name, or an object with `table` and `position`. */
struct form {
    const char *list, *last, *start, *table, *position;
};

static const struct form of_tables = { "TableNames", "LastEvaluatedTableName", "ExclusiveStartTableName" };
static const struct form of_streams = { "Streams", "LastEvaluatedStreamArn", "ExclusiveStartStreamArn",
                                        "TableName", "StreamArn" };
static const struct form of_backups = { "BackupSummaries", "LastEvaluatedBackupArn",
                                        "ExclusiveStartBackupArn", "TableName", "BackupArn" };

struct pl_dynamo_listing {
    const struct form *form;
    struct pl_key_set *keys;
    const struct pl_access_key *key;
    int limit;
    cJSON *answer, *entries; /* the entries are a member of the answer */
    struct pl_buf next;
    size_t filters_len; /* of the beginning of `next`, which all further requests share */
};

/* The members of ListBackups that select entries. The type's text is one of a few words. */
static void write_filters(struct pl_buf *out, const struct pl_dynamo_node *input)
{
    static const char *const members[] = { "TimeRangeLowerBound", "TimeRangeUpperBound", "BackupType" };

    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++) {
        const struct pl_dynamo_node *node =
            pl_dynamo_has(input, members[i]) ? pl_dynamo_get(input, members[i]) : NULL;
        const char *quote = node != NULL && node->shape->kind == PL_DYNAMO_STRING ? "\"" : "";

        if (node != NULL)
            pl_buf_append_format(out, "\"%s\":%s%.*s%s,", members[i], quote, (int)node->text.len,
                                 node->text.data, quote);
    }
}

struct pl_dynamo_listing *pl_dynamo_listing_new(const struct pl_dynamo_request *request,
                                                struct pl_key_set *keys)
{
    const struct pl_dynamo_node *limit = pl_dynamo_get(request->input, "Limit");
    struct pl_dynamo_listing *listing = calloc(1, sizeof *listing);

    if (listing == NULL)
        return NULL;
    listing->form = request->call == &pl_dynamo_list_backups ? &of_backups
                    : request->call->streams                 ? &of_streams
                                                             : &of_tables;
    listing->keys = pl_key_set_ref(keys);
    listing->key = request->access.key;
    listing->limit = limit != NULL ? (int)limit->number : LIMIT_MAX;
    listing->answer = cJSON_CreateObject();
    listing->entries = cJSON_AddArrayToObject(listing->answer, listing->form->list);
    pl_buf_append_byte(&listing->next, '{');
    write_filters(&listing->next, request->input);
    listing->filters_len = listing->next.len;
    if (listing->entries != NULL && pl_buf_status(&listing->next) == 0)
        return listing;
    pl_dynamo_listing_free(listing);
    return NULL;
}

void pl_dynamo_listing_free(struct pl_dynamo_listing *listing)
{
    pl_key_set_unref(listing->keys);
    cJSON_Delete(listing->answer);
    pl_buf_deinit(&listing->next);
    free(listing);
}

static const char *text_of(const cJSON *json, const char *member)
{
    const char *text = cJSON_GetStringValue(member == NULL ? json : pl_json_get(json, member));

    return text != NULL ? text : "";
}

/* 1: the client's page is full, and a visible entry follows it. */
static int take_visible(struct pl_dynamo_listing *listing, const cJSON *page)
{
    const cJSON *entries = pl_json_get(page, listing->form->list), *entry;

    cJSON_ArrayForEach(entry, entries)
    {
        if (!pl_key_may(listing->key, PL_PERMISSION_DESCRIBE, pl_str(text_of(entry, listing->form->table))))
            continue;
        if (cJSON_GetArraySize(listing->entries) == listing->limit)
            return 1;
        if (!cJSON_AddItemToArray(listing->entries, cJSON_Duplicate(entry, true)))
            return PL_ENOMEM;
    }
    return 0;
}

static int write_answer(struct pl_dynamo_listing *listing, bool has_more, struct pl_buf *body)
{
    const char *last =
        text_of(cJSON_GetArrayItem(listing->entries, listing->limit - 1), listing->form->position);

    if (has_more)
        pl_json_add_text(listing->answer, listing->form->last, last);
    return pl_json_print(listing->answer, body);
}

static int write_next(struct pl_dynamo_listing *listing, const char *start)
{
    pl_buf_append_format(&listing->next, "\"%s\":", listing->form->start);
    pl_json_write_string(&listing->next, pl_str(start));
    pl_buf_append_byte(&listing->next, '}');
    return pl_buf_status(&listing->next);
}

int pl_dynamo_listing_add(struct pl_dynamo_listing *listing, struct pl_buf *body, struct pl_bytes *next)
{
    cJSON *page = cJSON_ParseWithLength(body->data, body->len);
    const char *last = text_of(page, listing->form->last);
    int rc = page == NULL ? PL_ENOMEM : take_visible(listing, page);

    pl_buf_clear(body);
    listing->next.len = listing->filters_len;
    if (rc >= 0)
        rc = rc == 0 && *last != '\0' ? write_next(listing, last) : write_answer(listing, rc == 1, body);
    cJSON_Delete(page);
    *next = pl_bytes(listing->next.data, listing->next.len > listing->filters_len ? listing->next.len : 0);
    return rc;
}
