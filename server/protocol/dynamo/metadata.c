/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/metadata.h"

#include "model/json/json.h"
#include "model/json/tree.h"

cJSON *pl_dynamo_metadata_read(const struct pl_table *table)
{
    if (table->dynamodb.len == 0)
        return cJSON_CreateObject();
    return cJSON_ParseWithLength(table->dynamodb.data, table->dynamodb.len);
}

const cJSON *pl_dynamo_metadata_index(const cJSON *metadata, struct pl_bytes index)
{
    return pl_json_find(pl_json_get(metadata, "indexes"), index);
}

const cJSON *pl_dynamo_metadata_replica(const cJSON *metadata, struct pl_bytes region)
{
    return pl_json_find(pl_json_get(metadata, "replicas"), region);
}

static bool overlay(cJSON *base, const cJSON *overrides)
{
    for (const cJSON *at = overrides->child; at != NULL; at = at->next) {
        cJSON *old = pl_json_get(base, at->string), *copy;

        if (cJSON_IsObject(old) && cJSON_IsObject(at)) {
            if (!overlay(old, at))
                return false;
            continue;
        }
        cJSON_DeleteItemFromObjectCaseSensitive(base, at->string);
        copy = cJSON_Duplicate(at, true);
        if (!cJSON_AddItemToObject(base, at->string, copy)) {
            cJSON_Delete(copy);
            return false;
        }
    }
    return true;
}

/* The overrides are copied first, because a hand-written one could replace "replicas" itself. */
bool pl_dynamo_metadata_override(cJSON *metadata, struct pl_bytes region)
{
    const cJSON *own = pl_dynamo_metadata_replica(metadata, region);
    cJSON *copy;
    bool is_done;

    if (!cJSON_IsObject(own))
        return true;
    copy = cJSON_Duplicate(own, true);
    is_done = copy != NULL && overlay(metadata, copy);
    cJSON_Delete(copy);
    return is_done;
}

static uint64_t larger_of(const cJSON *pair, const char *name, uint64_t least)
{
    const cJSON *units = pl_json_get(pair, name);

    return cJSON_IsNumber(units) && units->valuedouble > (double)least ? (uint64_t)units->valuedouble : least;
}

struct pl_throughput pl_dynamo_metadata_warm(const cJSON *metadata, struct pl_throughput throughput)
{
    const cJSON *warm = pl_json_get(metadata, "warm");
    bool provisioned = throughput.provisioned;

    throughput.read_units =
        larger_of(warm, "read", provisioned ? throughput.read_units : PL_DYNAMO_WARM_READS);
    throughput.write_units =
        larger_of(warm, "write", provisioned ? throughput.write_units : PL_DYNAMO_WARM_WRITES);
    return throughput;
}

static void begin(struct pl_dynamo_metadata *metadata, const char *name)
{
    pl_buf_append_format(metadata->out, "%s\"%s\":", metadata->started ? "," : "", name);
    metadata->started = true;
}

void pl_dynamo_metadata_write_text(struct pl_dynamo_metadata *metadata, const char *name,
                                   struct pl_bytes text)
{
    begin(metadata, name);
    pl_json_write_string(metadata->out, text);
}

void pl_dynamo_metadata_write_time(struct pl_dynamo_metadata *metadata, const char *name, int64_t ms)
{
    begin(metadata, name);
    pl_buf_append_format(metadata->out, "%lld", (long long)ms);
}

/* {"read":..,"write":..} of the members that are there. -1 removes a limit. */
static void write_pair(struct pl_dynamo_metadata *metadata, const char *name,
                       const struct pl_dynamo_node *pair, const char *read, const char *write)
{
    const struct pl_dynamo_node *units[] = { pl_dynamo_get(pair, read), pl_dynamo_get(pair, write) };
    const char *const names[] = { "read", "write" };
    bool first = true;

    begin(metadata, name);
    pl_buf_append_byte(metadata->out, '{');
    for (int i = 0; i < 2; i++) {
        if (units[i] == NULL)
            continue;
        pl_buf_append_format(metadata->out, "%s\"%s\":", first ? "" : ",", names[i]);
        if (units[i]->number < 0)
            pl_buf_append_bytes(metadata->out, pl_str("null"));
        else
            pl_buf_append_format(metadata->out, "%lld", (long long)units[i]->number);
        first = false;
    }
    pl_buf_append_byte(metadata->out, '}');
}

void pl_dynamo_metadata_write_on_demand(struct pl_dynamo_metadata *metadata,
                                        const struct pl_dynamo_node *given)
{
    write_pair(metadata, "on_demand", given, "MaxReadRequestUnits", "MaxWriteRequestUnits");
}

/* The limits of one billing mode are removed when the table changes to the other. */
static bool ends_limits(const struct pl_dynamo_metadata *metadata, const struct pl_dynamo_node *given)
{
    return metadata->patched != NULL && pl_dynamo_get(given, "ProvisionedThroughput") != NULL;
}

/* What the table or index has before the patch. */
static struct pl_throughput throughput_before(const struct pl_dynamo_metadata *metadata,
                                              const struct pl_dynamo_node *given)
{
    const struct pl_throughput none = { 0 };
    const struct pl_index *index;

    if (!pl_dynamo_has(given, "IndexName"))
        return metadata->patched->throughput;
    index = pl_table_index(metadata->patched, pl_dynamo_get_text(given, "IndexName"));
    return index != NULL ? index->throughput : none;
}

/* One change may raise the one rate and lower the other. The first rate of all is neither. */
static void write_change(struct pl_dynamo_metadata *metadata, const struct pl_dynamo_node *given)
{
    const struct pl_dynamo_node *units = pl_dynamo_get(given, "ProvisionedThroughput");
    struct pl_throughput before = throughput_before(metadata, given);
    uint64_t read = (uint64_t)pl_dynamo_get(units, "ReadCapacityUnits")->number;
    uint64_t write = (uint64_t)pl_dynamo_get(units, "WriteCapacityUnits")->number;

    if (!before.provisioned)
        return;
    if (read > before.read_units || write > before.write_units)
        pl_dynamo_metadata_write_time(metadata, "increase_ms", metadata->now_ms);
    if (read < before.read_units || write < before.write_units)
        pl_dynamo_metadata_write_time(metadata, "decrease_ms", metadata->now_ms);
}

void pl_dynamo_metadata_write_limits(struct pl_dynamo_metadata *metadata, const struct pl_dynamo_node *given)
{
    const struct pl_dynamo_node *on_demand = pl_dynamo_get(given, "OnDemandThroughput");
    const struct pl_dynamo_node *warm = pl_dynamo_get(given, "WarmThroughput");

    if (ends_limits(metadata, given)) {
        begin(metadata, "on_demand");
        pl_buf_append_bytes(metadata->out, pl_str("null"));
        write_change(metadata, given);
    } else if (on_demand != NULL) {
        pl_dynamo_metadata_write_on_demand(metadata, on_demand);
    }
    if (warm != NULL)
        write_pair(metadata, "warm", warm, "ReadUnitsPerSecond", "WriteUnitsPerSecond");
}

/* An index, or the action that creates, updates or deletes one. */
static const struct pl_dynamo_node *index_in(const struct pl_dynamo_node *element, bool *deleted)
{
    static const char *const actions[] = { "Create", "Update", "Delete" };
    const struct pl_dynamo_node *index = element;

    *deleted = false;
    if (strcmp(element->shape->name, "GlobalSecondaryIndexUpdate") != 0)
        return index;
    for (int i = 0; i < 3; i++) {
        index = pl_dynamo_get(element, actions[i]);
        *deleted = i == 2;
        if (index != NULL)
            break;
    }
    return index;
}

/* The metadata of an index is removed with the index. */
static void write_index(struct pl_dynamo_metadata *indexes, const struct pl_dynamo_node *element)
{
    struct pl_dynamo_metadata inside = { .out = indexes->out,
                                         .patched = indexes->patched,
                                         .now_ms = indexes->now_ms };
    bool deleted;
    const struct pl_dynamo_node *index = index_in(element, &deleted);

    if (!deleted && !ends_limits(indexes, index) && pl_dynamo_get(index, "OnDemandThroughput") == NULL &&
        pl_dynamo_get(index, "WarmThroughput") == NULL)
        return;
    if (!indexes->started)
        pl_buf_append_byte(indexes->out, '{');
    pl_buf_append(indexes->out, ",", indexes->started);
    pl_json_write_string(indexes->out, pl_dynamo_get_text(index, "IndexName"));
    if (deleted) {
        pl_buf_append_bytes(indexes->out, pl_str(":null"));
    } else {
        pl_buf_append_bytes(indexes->out, pl_str(":{"));
        pl_dynamo_metadata_write_limits(&inside, index);
        pl_buf_append_byte(indexes->out, '}');
    }
    indexes->started = true;
}

/* A local index has no limits of its own, so it is skipped. */
void pl_dynamo_metadata_write_indexes(struct pl_dynamo_metadata *metadata,
                                      const struct pl_dynamo_node *indexes)
{
    struct pl_dynamo_metadata inside = { .out = metadata->out,
                                         .patched = metadata->patched,
                                         .now_ms = metadata->now_ms };
    size_t mark = metadata->out->len;
    bool started = metadata->started;

    if (indexes == NULL)
        return;
    begin(metadata, "indexes");
    for (const struct pl_dynamo_node *at = indexes->first; at != NULL; at = at->next)
        write_index(&inside, at);
    if (inside.started) {
        pl_buf_append_byte(metadata->out, '}');
    } else {
        metadata->out->len = mark;
        metadata->started = started;
    }
}

void pl_dynamo_metadata_write_sse(struct pl_dynamo_metadata *metadata,
                                  const struct pl_dynamo_node *specification)
{
    struct pl_bytes key = pl_dynamo_get_text(specification, "KMSMasterKeyId");

    begin(metadata, "sse");
    if (!pl_dynamo_get_bool(specification, "Enabled")) {
        pl_buf_append_bytes(metadata->out, pl_str("null"));
        return;
    }
    pl_buf_append_bytes(metadata->out, pl_str("{\"key\":"));
    pl_json_write_string(metadata->out, key.data != NULL ? key : pl_str(""));
    pl_buf_append_byte(metadata->out, '}');
}

void pl_dynamo_metadata_write_tags(struct pl_dynamo_metadata *metadata, const char *name,
                                   const struct pl_dynamo_node *tags)
{
    begin(metadata, name);
    pl_buf_append_byte(metadata->out, '{');
    for (const struct pl_dynamo_node *at = tags->first; at != NULL; at = at->next) {
        pl_buf_append(metadata->out, ",", at != tags->first);
        pl_json_write_string(metadata->out, pl_dynamo_get_text(at, "Key"));
        pl_buf_append_byte(metadata->out, ':');
        pl_json_write_string(metadata->out, pl_dynamo_get_text(at, "Value"));
    }
    pl_buf_append_byte(metadata->out, '}');
}
