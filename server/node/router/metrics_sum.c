/* SPDX-License-Identifier: MIT */
#include "node/router/metrics_sum.h"

#include "model/json/tree.h"
#include "node/router/table_stats.h"

enum scope { OF_RUN = 1, OF_GROUP = 2, OF_NODE = 4 };
enum merge { SUM, LARGEST, SMALLEST };

/* A metric that is not listed describes its run, and is summed. The scope of an object or list applies to all within it. */
static const struct rule {
    const char *name;
    enum scope scope;
    enum merge merge;
} rules[] = {
    { "hot_keys", OF_NODE },
    { "half_life_s", OF_RUN, LARGEST },
    { "errors", OF_NODE },
    { "last_at", OF_RUN, LARGEST },
    { "throughput", OF_NODE },
    { "units", OF_RUN, LARGEST },
    { "left", OF_RUN, SMALLEST },
    { "left_out", OF_GROUP },
    { "space_bytes", OF_GROUP },
    { "runs", OF_GROUP },
    { "records", OF_GROUP },
    { "failures", OF_GROUP },
    { "waiting", OF_GROUP },
    { "failing_ms", OF_GROUP, LARGEST },
    { "trimmed", OF_GROUP },
    { "conflicts", OF_GROUP },
    { "lag_ms", OF_RUN, LARGEST },
    { "regions", OF_NODE },
    { "clock_ahead_ms", OF_RUN, LARGEST },
};

static struct rule rule_of(const char *name)
{
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++)
        if (strcmp(rules[i].name, name) == 0)
            return rules[i];
    return (struct rule){ .scope = OF_RUN };
}

/* ---- parts -------------------------------------------------------------------------------------------- */

/* An item's key travels as a string of JSON, because a parser would round its numbers. */
static void retype_keys(cJSON *json, int from, int to)
{
    for (cJSON *child = json->child; child != NULL; child = child->next)
        if (child->type == from && child->string != NULL && strcmp(child->string, "key") == 0)
            child->type = to;
        else
            retype_keys(child, from, to);
}

int pl_metrics_write_part(cJSON *json, uint16_t node, struct pl_buf *out)
{
    retype_keys(json, cJSON_Raw, cJSON_String);
    return cJSON_AddNumberToObject(json, "node", node) == NULL ? PL_ENOMEM : pl_json_print(json, out);
}

/* ---- merging: what the sum lacks is moved there from the part ------------------------------------------ */

static void merge_objects(cJSON *to, cJSON *from, unsigned scopes);

/* An error's text begins with its file and line, as in "orders.lua:12:". The rest may differ each time. */
static bool has_same_text(const cJSON *a, const cJSON *b, const char *name)
{
    const char *x = cJSON_GetStringValue(pl_json_get(a, name)),
               *y = cJSON_GetStringValue(pl_json_get(b, name));
    const char *line = x != NULL && strcmp(name, "error") == 0 ? strstr(x, ".lua:") : NULL;

    if (x == NULL || y == NULL)
        return x == y;
    return line == NULL ? strcmp(x, y) == 0
                        : strncmp(x, y, (size_t)(line - x) + 6 + strspn(line + 5, "0123456789")) == 0;
}

static bool is_same_entry(const cJSON *a, const cJSON *b)
{
    return has_same_text(a, b, "key") && has_same_text(a, b, "hash") && has_same_text(a, b, "function") &&
           has_same_text(a, b, "event") && has_same_text(a, b, "error");
}

static void merge_lists(cJSON *to, cJSON *from, unsigned scopes)
{
    for (cJSON *entry = from->child, *next; entry != NULL; entry = next) {
        cJSON *same = to->child;

        next = entry->next;
        while (same != NULL && !is_same_entry(same, entry))
            same = same->next;
        if (same == NULL)
            cJSON_AddItemToArray(to, cJSON_DetachItemViaPointer(from, entry));
        else
            merge_objects(same, entry, scopes);
    }
}

/* Of texts and flags, the first is kept. */
static void merge_values(cJSON *to, cJSON *from, enum merge merge, unsigned scopes)
{
    if (cJSON_IsNumber(to) && cJSON_IsNumber(from) && merge == SUM)
        cJSON_SetNumberHelper(to, to->valuedouble + from->valuedouble);
    else if (cJSON_IsNumber(to) && cJSON_IsNumber(from) &&
             (from->valuedouble > to->valuedouble) == (merge == LARGEST))
        cJSON_SetNumberHelper(to, from->valuedouble);
    else if (cJSON_IsObject(to) && cJSON_IsObject(from))
        merge_objects(to, from, scopes);
    else if (cJSON_IsArray(to) && cJSON_IsArray(from))
        merge_lists(to, from, scopes);
}

/* The members of these objects have names that users chose, so no rule is meant for them. */
static bool has_users_names(const cJSON *object)
{
    return object->string != NULL && cJSON_IsObject(object->child) &&
           (strcmp(object->string, "triggers") == 0 || strcmp(object->string, "indexes") == 0 ||
            strcmp(object->string, "regions") == 0);
}

/* `scopes` are those that are not counted yet. */
static void merge_objects(cJSON *to, cJSON *from, unsigned scopes)
{
    bool has_rules = !has_users_names(from);

    for (cJSON *value = from->child, *next; value != NULL; value = next) {
        struct rule rule = rule_of(has_rules ? value->string : "");
        cJSON *same = pl_json_get(to, value->string);

        next = value->next;
        if ((scopes & rule.scope) == 0)
            continue;
        if (same == NULL) /* it keeps its name, and needs no memory */
            cJSON_AddItemToArray(to, cJSON_DetachItemViaPointer(from, value));
        else
            merge_values(same, value, rule.merge, scopes);
    }
}

/* True the first time for each `id`. */
static bool note(struct pl_buf *seen, uint16_t id)
{
    for (size_t at = 0; at < seen->len; at += sizeof id)
        if (memcmp(seen->data + at, &id, sizeof id) == 0)
            return false;
    pl_buf_append(seen, &id, sizeof id);
    return true;
}

int pl_metrics_sum_add(struct pl_metrics_sum *sum, struct pl_bytes part, uint16_t group)
{
    cJSON *json = cJSON_ParseWithLength(part.data, part.len);

    if (cJSON_IsObject(json))
        return pl_metrics_sum_take(sum, json, group);
    cJSON_Delete(json);
    return PL_EIO;
}

int pl_metrics_sum_take(struct pl_metrics_sum *sum, cJSON *json, uint16_t group)
{
    unsigned scopes = OF_RUN;
    cJSON *node;

    node = cJSON_DetachItemFromObjectCaseSensitive(json, "node");
    scopes |= note(&sum->groups, group) ? OF_GROUP : 0;
    scopes |= node != NULL && note(&sum->nodes, (uint16_t)node->valueint) ? OF_NODE : 0;
    cJSON_Delete(node);
    if (sum->json == NULL) {
        sum->json = json;
    } else {
        merge_objects(sum->json, json, scopes);
        cJSON_Delete(json);
    }
    return pl_buf_status(&sum->groups) != 0 ? PL_ENOMEM : pl_buf_status(&sum->nodes);
}

/* ---- the sum ------------------------------------------------------------------------------------------ */

static void shorten(cJSON *list, int count)
{
    while (cJSON_GetArraySize(list) > count)
        cJSON_DeleteItemFromArray(list, count);
}

/* The weight of a hot key has the name of its list. */
static double weight_of(const cJSON *list, const cJSON *entry)
{
    return cJSON_GetNumberValue(pl_json_get(entry, list->string));
}

/* Move the heaviest of those that are not sorted yet to the end, until all have been moved. */
static void sort_hot_keys(cJSON *list)
{
    for (int left = cJSON_GetArraySize(list); left > 0; left--) {
        cJSON *heaviest = list->child, *entry = heaviest;

        for (int i = 0; i < left; i++, entry = entry->next)
            if (weight_of(list, entry) > weight_of(list, heaviest))
                heaviest = entry;
        cJSON_AddItemToArray(list, cJSON_DetachItemViaPointer(list, heaviest));
    }
    shorten(list, PL_TABLE_STATS_KEYS_MAX);
}

static void shorten_lists(cJSON *keyspace)
{
    sort_hot_keys(pl_json_get(pl_json_get(keyspace, "hot_keys"), "requests"));
    sort_hot_keys(pl_json_get(pl_json_get(keyspace, "hot_keys"), "capacity"));
    shorten(pl_json_get(pl_json_get(keyspace, "left_out"), "first"), PL_LEFT_OUT_SHOWN);
}

int pl_metrics_sum_write(struct pl_metrics_sum *sum, bool is_incomplete, struct pl_buf *out)
{
    cJSON *index;

    if (sum->json == NULL)
        sum->json = cJSON_CreateObject();
    if (sum->json == NULL || (is_incomplete && cJSON_AddTrueToObject(sum->json, "counts_incomplete") == NULL))
        return PL_ENOMEM;
    shorten_lists(sum->json);
    cJSON_ArrayForEach(index, pl_json_get(sum->json, "indexes")) shorten_lists(index);
    retype_keys(sum->json, cJSON_String, cJSON_Raw);
    return pl_json_print(sum->json, out);
}

void pl_metrics_sum_deinit(struct pl_metrics_sum *sum)
{
    cJSON_Delete(sum->json);
    pl_buf_deinit(&sum->groups);
    pl_buf_deinit(&sum->nodes);
}
