/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/description.h"

#include "model/json/json.h"
#include "model/json/tree.h"
#include "protocol/dynamo/leniency.h"
#include "protocol/dynamo/metadata.h"
#include "protocol/dynamo/replicas.h"
#include "protocol/dynamo/stream_names.h"
#include "protocol/dynamo/vector_index.h"

#include <time.h>

/* What is written about, while it is written. */
struct description {
    struct pl_buf *out;
    const struct pl_dynamo_context *context;
    const struct pl_table *table;
    const struct pl_keyspace_size *keyspace_sizes;
    const cJSON *metadata;
    enum pl_dynamo_table_state state;
    struct pl_bytes new_index; /* that the request has created; empty: none */
};

int pl_dynamo_describe(struct pl_dynamo_request *request, struct pl_bytes name)
{
    pl_dynamo_operation(request, PL_OP_DESCRIBE);
    request->op.asked.table_name = name;
    request->op.asked.walk.select = PL_SELECT_COUNT; /* the table and its sizes, without DESCRIBE's JSON */
    return PL_DYNAMO_GO_ON;
}

/* When the wall clock was set back since, the change counts as old. */
static bool is_recent(int64_t at_ms, const struct pl_dynamo_context *context)
{
    return context->now_ms >= at_ms && context->now_ms - at_ms < context->table_delay_ms;
}

enum pl_dynamo_table_state pl_dynamo_table_state(const struct pl_table *table,
                                                 const struct pl_dynamo_context *context)
{
    if (table->origin.fill_id != 0 || is_recent(table->created_ms, context))
        return PL_DYNAMO_TABLE_CREATING;
    if (is_recent(table->changed_ms, context))
        return PL_DYNAMO_TABLE_UPDATING;
    for (uint32_t i = 0; i < table->index_count; i++)
        if (pl_index_fill_id(&table->indexes[i]) != 0)
            return PL_DYNAMO_TABLE_UPDATING;
    return PL_DYNAMO_TABLE_AS_IT_IS;
}

enum pl_dynamo_table_state pl_dynamo_table_state_for_change(const struct pl_table *table,
                                                            const struct pl_dynamo_context *context)
{
    enum pl_dynamo_table_state shown = pl_dynamo_table_state(table, context);
    enum pl_dynamo_table_state real =
        pl_dynamo_table_state(table, &(struct pl_dynamo_context){ .table_delay_ms = 0 });

    return shown != real && pl_dynamo_leniency_accepts(context->leniency, PL_DYNAMO_EARLY_CHANGE) ? real
                                                                                                  : shown;
}

/* ---- single members --------------------------------------------------------------------------------- */

void pl_dynamo_arn_write(struct pl_buf *out, const struct pl_dynamo_context *context, struct pl_bytes table)
{
    pl_buf_append_bytes(out, pl_str("arn:aws:dynamodb:"));
    pl_buf_append_bytes(out, context->region);
    pl_buf_append_byte(out, ':');
    pl_buf_append_bytes(out, context->account);
    pl_buf_append_bytes(out, pl_str(":table/"));
    pl_buf_append_bytes(out, table);
}

void pl_dynamo_backup_arn_write(struct pl_buf *out, const struct pl_dynamo_context *context,
                                struct pl_dynamo_backup_arn arn)
{
    pl_buf_append_byte(out, '"');
    pl_dynamo_arn_write(out, context, arn.table);
    pl_buf_append_format(out, "/backup/%014lld-%08x\"", (long long)arn.created_ms, arn.id);
}

void pl_dynamo_time_write(struct pl_buf *out, int64_t ms)
{
    pl_buf_append_format(out, "%lld.%03lld", (long long)(ms / 1000), (long long)(ms % 1000));
}

void pl_dynamo_label_write(struct pl_buf *out, int64_t ms)
{
    time_t seconds = (time_t)(ms / 1000);
    struct tm tm;
    char text[32];

    gmtime_r(&seconds, &tm);
    strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", &tm);
    pl_buf_append_format(out, "%s.%03lld", text, (long long)(ms % 1000));
}

static void write_text(struct pl_buf *out, const char *before, struct pl_bytes text)
{
    pl_buf_append_bytes(out, pl_str(before));
    pl_json_write_string(out, text);
}

static void write_time(struct pl_buf *out, const char *member, int64_t ms)
{
    pl_buf_append_format(out, ",\"%s\":", member);
    pl_dynamo_time_write(out, ms);
}

static void write_table_arn(const struct description *d, const char *member, struct pl_bytes table)
{
    pl_buf_append_format(d->out, ",\"%s\":\"", member);
    pl_dynamo_arn_write(d->out, d->context, table);
    pl_buf_append_byte(d->out, '"');
}

static const cJSON *note(const struct description *d, const char *name)
{
    return pl_json_get(d->metadata, name);
}

/* ---- keys ------------------------------------------------------------------------------------------- */

static void write_key_elements(struct pl_buf *out, const struct pl_key_attribute *attributes, uint8_t count,
                               const char *type, bool first)
{
    for (uint8_t i = 0; i < count; i++) {
        pl_buf_append(out, ",", i > 0 || !first);
        write_text(out, "{\"AttributeName\":", attributes[i].name);
        pl_buf_append_format(out, ",\"KeyType\":\"%s\"}", type);
    }
}

void pl_dynamo_key_schema_write(struct pl_buf *out, const struct pl_key_schema *keys)
{
    pl_buf_append_bytes(out, pl_str("\"KeySchema\":["));
    write_key_elements(out, keys->partition, keys->partition_count, "HASH", true);
    write_key_elements(out, keys->sort, keys->sort_count, "RANGE", false);
    pl_buf_append_byte(out, ']');
}

static bool is_known_before(const struct pl_table *table, uint32_t index, struct pl_bytes name)
{
    if (pl_key_schema_has(&table->keys, name))
        return true;
    for (uint32_t i = 0; i < index; i++)
        if (pl_index_find_attribute(&table->indexes[i], name) != NULL)
            return true;
    return false;
}

static void write_attributes(struct pl_buf *out, const struct pl_key_attribute *attributes, uint8_t count,
                             const struct pl_table *known, uint32_t index, bool *first)
{
    for (uint8_t i = 0; i < count; i++) {
        if (known != NULL && is_known_before(known, index, attributes[i].name))
            continue;
        pl_buf_append(out, ",", !*first);
        write_text(out, "{\"AttributeName\":", attributes[i].name);
        pl_buf_append_format(out, ",\"AttributeType\":\"%s\"}", pl_type_name(attributes[i].type));
        *first = false;
    }
}

static void write_attribute_definitions(const struct description *d)
{
    const struct pl_table *t = d->table;
    bool first = true;

    pl_buf_append_bytes(d->out, pl_str("\"AttributeDefinitions\":["));
    write_attributes(d->out, t->keys.partition, t->keys.partition_count, NULL, 0, &first);
    write_attributes(d->out, t->keys.sort, t->keys.sort_count, NULL, 0, &first);
    for (uint32_t i = 0; i < t->index_count; i++) {
        const struct pl_key_schema *keys = &t->indexes[i].keys;
        const struct pl_vector_index *vector = t->indexes[i].vector;

        write_attributes(d->out, keys->partition, keys->partition_count, t, i, &first);
        write_attributes(d->out, keys->sort, keys->sort_count, t, i, &first);
        if (vector != NULL)
            write_attributes(d->out, vector->filters, vector->filter_count, t, i, &first);
    }
    pl_buf_append_bytes(d->out, pl_str("],"));
}

/* ---- throughput ------------------------------------------------------------------------------------- */

static void write_change_time(struct pl_buf *out, const cJSON *metadata, const char *noted,
                              const char *member)
{
    int64_t ms = (int64_t)pl_json_get_number(metadata, noted, 0);

    if (ms == 0)
        return;
    pl_buf_append_format(out, "\"%s\":", member);
    pl_dynamo_time_write(out, ms);
    pl_buf_append_byte(out, ',');
}

static void write_throughput(struct pl_buf *out, const cJSON *metadata, struct pl_throughput throughput)
{
    if (throughput.provisioned)
        throughput.read_units = (uint64_t)pl_json_get_number(metadata, "read", (double)throughput.read_units);
    pl_buf_append_bytes(out, pl_str(",\"ProvisionedThroughput\":{"));
    write_change_time(out, metadata, "increase_ms", "LastIncreaseDateTime");
    write_change_time(out, metadata, "decrease_ms", "LastDecreaseDateTime");
    pl_buf_append_format(
        out, "\"NumberOfDecreasesToday\":0,\"ReadCapacityUnits\":%llu,\"WriteCapacityUnits\":%llu}",
        (unsigned long long)throughput.read_units, (unsigned long long)throughput.write_units);
}

/* While a table is being created, it and its indexes show only what was requested. */
static void write_warm(const struct description *d, const cJSON *metadata, struct pl_throughput throughput)
{
    struct pl_throughput warm = pl_dynamo_metadata_warm(metadata, throughput);
    bool is_new = d->state == PL_DYNAMO_TABLE_CREATING ||
                  pl_dynamo_table_state(d->table, d->context) == PL_DYNAMO_TABLE_CREATING;

    if (is_new && cJSON_GetArraySize(pl_json_get(metadata, "warm")) == 0)
        return;
    pl_buf_append_format(d->out,
                         ",\"WarmThroughput\":{\"ReadUnitsPerSecond\":%llu,\"WriteUnitsPerSecond\":%llu,"
                         "\"Status\":\"%s\"}",
                         (unsigned long long)warm.read_units, (unsigned long long)warm.write_units,
                         is_new ? "UPDATING" : "ACTIVE");
}

static void write_on_demand(struct pl_buf *out, const cJSON *metadata)
{
    const cJSON *on_demand = pl_json_get(metadata, "on_demand");
    int64_t reads = (int64_t)pl_json_get_number(on_demand, "read", 0),
            writes = (int64_t)pl_json_get_number(on_demand, "write", 0);

    if (reads == 0 && writes == 0)
        return;
    pl_buf_append_bytes(out, pl_str(",\"OnDemandThroughput\":{"));
    if (reads != 0)
        pl_buf_append_format(out, "\"MaxReadRequestUnits\":%lld%s", (long long)reads, writes != 0 ? "," : "");
    if (writes != 0)
        pl_buf_append_format(out, "\"MaxWriteRequestUnits\":%lld", (long long)writes);
    pl_buf_append_byte(out, '}');
}

static void write_billing(const struct description *d)
{
    int64_t ms = (int64_t)pl_json_get_number(d->metadata, "on_demand_ms", 0);

    /* CreateTable reads the clock a little before the table is created. */
    if (ms == 0 ? !d->table->throughput.provisioned : ms < d->table->created_ms)
        ms = d->table->created_ms;
    if (ms == 0)
        return;
    pl_buf_append_format(
        d->out, ",\"BillingModeSummary\":{\"BillingMode\":\"%s\",\"LastUpdateToPayPerRequestDateTime\":",
        d->table->throughput.provisioned ? "PROVISIONED" : "PAY_PER_REQUEST");
    pl_dynamo_time_write(d->out, ms);
    pl_buf_append_byte(d->out, '}');
}

/* ---- indexes ---------------------------------------------------------------------------------------- */

static void write_projection(struct pl_buf *out, const struct pl_index *index)
{
    const char *type = index->projection == PL_PROJECT_KEYS_ONLY ? "KEYS_ONLY"
                       : index->projection == PL_PROJECT_NAMES   ? "INCLUDE"
                                                                 : "ALL";

    pl_buf_append_format(out, ",\"Projection\":{\"ProjectionType\":\"%s\"", type);
    for (uint32_t i = 0; i < index->name_count; i++)
        write_text(out, i == 0 ? ",\"NonKeyAttributes\":[" : ",", index->names[i]);
    pl_buf_append_bytes(out, index->name_count > 0 ? pl_str("]}") : pl_str("}"));
}

/*
 * Names the fields of a definition that the API cannot express, so that `perilune copy` can say that it leaves them
 * behind. SDKs ignore the member. NULL stands for a field that is not set.
 */
static void write_own_fields(struct pl_buf *out, const char *const *fields, size_t count)
{
    bool first = true;

    for (size_t i = 0; i < count; i++) {
        if (fields[i] == NULL)
            continue;
        write_text(out, first ? ",\"PeriluneFields\":[" : ",", pl_str(fields[i]));
        first = false;
    }
    pl_buf_append(out, "]", !first);
}

static void write_own_index_fields(struct pl_buf *out, const struct pl_index *index)
{
    const char *fields[] = { index->is_unique || index->has_claims ? "unique" : NULL,
                             index->projection == PL_PROJECT_FUNCTION ? "project" : NULL };

    write_own_fields(out, fields, sizeof fields / sizeof fields[0]);
}

/* `perilune copy` passes the finished ones to CreateTable, so that they do not run again on the copied items. */
static void write_migrations(struct pl_buf *out, const struct pl_table *table, bool finished)
{
    const char *opening = finished ? ",\"PeriluneMigrations\":[" : ",\"PeriluneUnfinishedMigrations\":[";
    bool first = true;

    for (uint32_t i = 0; i < table->migration_count; i++) {
        if ((table->migrations[i].id == 0) != finished)
            continue;
        write_text(out, first ? opening : ",", table->migrations[i].name);
        first = false;
    }
    pl_buf_append(out, "]", !first);
}

static void write_own_table_fields(struct pl_buf *out, const struct pl_table *table)
{
    const char *fields[] = {
        table->attributes.count > 0 ? "attributes" : NULL,  table->has_before_write ? "before_write" : NULL,
        table->condition_count > 0 ? "conditions" : NULL,   table->trigger_count > 0 ? "triggers" : NULL,
        table->migration_count > 0 ? "migrations" : NULL,   table->region_count > 0 ? "regions" : NULL,
        table->text_index_count > 0 ? "text indexes" : NULL
    };

    write_own_fields(out, fields, sizeof fields / sizeof fields[0]);
    write_migrations(out, table, true);
    write_migrations(out, table, false);
}

static void write_index_state(const struct description *d, const struct pl_index *index)
{
    bool is_created = pl_bytes_equal(index->name, d->new_index);
    bool is_new = is_created || index->state == PL_INDEX_BACKFILLING ||
                  d->state == PL_DYNAMO_TABLE_CREATING || d->table->origin.fill_id != 0;

    pl_buf_append_format(d->out, ",\"IndexStatus\":\"%s\"",
                         is_new                 ? "CREATING"
                         : index->is_rebuilding ? "UPDATING"
                                                : "ACTIVE");
    if (is_created || pl_index_fill_id(index) != 0)
        pl_buf_append_format(d->out, ",\"Backfilling\":%s", is_created ? "false" : "true");
}

static void write_index(const struct description *d, uint32_t i)
{
    const struct pl_index *index = &d->table->indexes[i];
    const cJSON *metadata = pl_dynamo_metadata_index(d->metadata, index->name);

    write_text(d->out, "{\"IndexName\":", index->name);
    pl_buf_append_byte(d->out, ',');
    if (index->vector != NULL)
        pl_dynamo_vector_index_describe(d->out, index);
    else
        pl_dynamo_key_schema_write(d->out, &index->keys);
    write_projection(d->out, index);
    if (d->table->backup.kind != PL_BACKUP_NONE) {
        if (index->global) {
            write_throughput(d->out, metadata, index->throughput);
            write_on_demand(d->out, metadata);
        }
        pl_buf_append_byte(d->out, '}');
        return;
    }
    pl_buf_append_format(d->out, ",\"IndexSizeBytes\":%lld,\"ItemCount\":%lld,\"IndexArn\":\"",
                         (long long)d->keyspace_sizes[1 + i].size_bytes,
                         (long long)d->keyspace_sizes[1 + i].items);
    pl_dynamo_arn_write(d->out, d->context, d->table->name);
    pl_buf_append_bytes(d->out, pl_str("/index/"));
    pl_buf_append_bytes(d->out, index->name);
    pl_buf_append_byte(d->out, '"');
    write_own_index_fields(d->out, index);
    if (!pl_index_is_local(index))
        write_index_state(d, index);
    if (index->global) {
        write_throughput(d->out, metadata, index->throughput);
        write_on_demand(d->out, metadata);
        write_warm(d, metadata, index->throughput);
    }
    pl_buf_append_byte(d->out, '}');
}

static const char *list_name(const struct pl_index *index)
{
    return index->vector != NULL ? "VectorIndexes"
           : index->global       ? "GlobalSecondaryIndexes"
                                 : "LocalSecondaryIndexes";
}

static void write_list(const struct description *d, const char *name)
{
    bool first = true;

    for (uint32_t i = 0; i < d->table->index_count; i++) {
        if (strcmp(list_name(&d->table->indexes[i]), name) != 0)
            continue;
        pl_buf_append_byte(d->out, ',');
        if (first)
            pl_buf_append_format(d->out, "\"%s\":[", name);
        write_index(d, i);
        first = false;
    }
    pl_buf_append(d->out, "]", !first);
}

static void write_indexes(const struct description *d)
{
    write_list(d, "LocalSecondaryIndexes");
    write_list(d, "GlobalSecondaryIndexes");
    write_list(d, "VectorIndexes");
}

/* ---- settings --------------------------------------------------------------------------------------- */

static void write_stream_view(const struct description *d, const char *member)
{
    pl_buf_append_format(d->out, ",\"%s\":{\"StreamEnabled\":true,\"StreamViewType\":\"%s\"}", member,
                         pl_stream_json_view_type(d->table->stream));
}

static void write_stream(const struct description *d)
{
    bool on = d->table->stream != PL_STREAM_OFF;
    int64_t ms = on ? d->table->stream_created_ms : (int64_t)pl_json_get_number(d->metadata, "stream_ms", 0);

    if (on)
        write_stream_view(d, "StreamSpecification");
    if (ms == 0)
        return;
    pl_buf_append_bytes(d->out, pl_str(",\"LatestStreamLabel\":\""));
    pl_dynamo_label_write(d->out, ms);
    pl_buf_append_bytes(d->out, pl_str("\",\"LatestStreamArn\":\""));
    pl_dynamo_arn_write(d->out, d->context, d->table->name);
    pl_buf_append_bytes(d->out, pl_str("/stream/"));
    pl_dynamo_label_write(d->out, ms);
    pl_buf_append_byte(d->out, '"');
}

static void write_sse(const struct description *d)
{
    const cJSON *sse = note(d, "sse"), *key = pl_json_get(sse, "key");

    if (sse == NULL)
        return;
    pl_buf_append_bytes(d->out, pl_str(",\"SSEDescription\":{\"Status\":\"ENABLED\",\"SSEType\":\"KMS\","
                                       "\"KMSMasterKeyArn\":"));
    if (cJSON_IsString(key) && key->valuestring[0] != '\0') {
        pl_json_write_string(d->out, pl_str(key->valuestring));
    } else {
        pl_buf_append_bytes(d->out, pl_str("\"arn:aws:kms:"));
        pl_buf_append_bytes(d->out, d->context->region);
        pl_buf_append_byte(d->out, ':');
        pl_buf_append_bytes(d->out, d->context->account);
        pl_buf_append_bytes(d->out, pl_str(":alias/aws/dynamodb\""));
    }
    pl_buf_append_byte(d->out, '}');
}

static void write_class(struct pl_buf *out, const cJSON *metadata, const char *member)
{
    const cJSON *table_class = pl_json_get(metadata, "table_class");

    if (!cJSON_IsString(table_class))
        return;
    pl_buf_append_format(out, ",\"%s\":", member);
    write_text(out, "{\"TableClass\":", pl_str(table_class->valuestring));
    pl_buf_append_byte(out, '}');
}

/* ---- replicas --------------------------------------------------------------------------------------- */

static void write_read_override(const struct description *d, const cJSON *overrides)
{
    bool is_provisioned = d->table->throughput.provisioned;
    int64_t units = (int64_t)pl_json_get_number(
        is_provisioned ? overrides : pl_json_get(overrides, "on_demand"), "read", 0);

    if (units > 0)
        pl_buf_append_format(d->out, ",\"%s\":{\"%s\":%lld}",
                             is_provisioned ? "ProvisionedThroughputOverride" : "OnDemandThroughputOverride",
                             is_provisioned ? "ReadCapacityUnits" : "MaxReadRequestUnits", (long long)units);
}

static void write_replica_indexes(const struct description *d, const cJSON *overrides)
{
    bool first = true;

    for (uint32_t i = 0; i < d->table->index_count; i++) {
        const struct pl_index *index = &d->table->indexes[i];

        if (!index->global)
            continue;
        write_text(d->out,
                   first ? ",\"GlobalSecondaryIndexes\":[{\"IndexName\":" : ",{\"IndexName\":", index->name);
        write_read_override(d, pl_dynamo_metadata_index(overrides, index->name));
        pl_buf_append_byte(d->out, '}');
        first = false;
    }
    pl_buf_append(d->out, "]", !first);
}

static void write_replica(const struct description *d, const struct pl_incarnation *replica)
{
    const cJSON *overrides = pl_dynamo_metadata_replica(d->metadata, replica->region);
    const cJSON *key = pl_json_get(pl_json_get(overrides, "sse"), "key");

    write_text(d->out, "{\"RegionName\":", replica->region);
    pl_buf_append_format(d->out, ",\"ReplicaStatus\":\"%s\"",
                         replica->state == PL_GLOBAL_ACTIVE     ? "ACTIVE"
                         : replica->state == PL_GLOBAL_LEAVING  ? "DELETING"
                         : replica->state == PL_GLOBAL_DETACHED ? "REGION_DISABLED"
                                                                : "CREATING");
    if (cJSON_IsString(key))
        write_text(d->out, ",\"KMSMasterKeyId\":", pl_str(key->valuestring));
    write_read_override(d, overrides);
    write_replica_indexes(d, overrides);
    write_class(d->out, overrides, "ReplicaTableClassSummary");
    pl_buf_append_byte(d->out, '}');
}

/* Only the other regions are listed, because Terraform compares the list with its `replica` blocks. */
static void write_replicas(const struct description *d)
{
    const struct pl_global *global = d->table->global;
    bool first = true;

    for (uint32_t i = 0; global != NULL && i < global->incarnation_count; i++) {
        if (!pl_dynamo_is_replica(global, &global->incarnations[i]))
            continue;
        pl_buf_append_bytes(d->out,
                            pl_str(first ? ",\"GlobalTableVersion\":\"2019.11.21\",\"Replicas\":[" : ","));
        write_replica(d, &global->incarnations[i]);
        first = false;
    }
    pl_buf_append(d->out, "]", !first);
}

/* Waiters ask only for the table's status, so it is UPDATING while a replica comes or goes. */
static enum pl_dynamo_table_state global_state(const struct pl_global *global)
{
    if (global->state == PL_GLOBAL_JOINING || global->state == PL_GLOBAL_COPYING)
        return PL_DYNAMO_TABLE_CREATING;
    if (global->state == PL_GLOBAL_LEAVING)
        return global->is_dropped ? PL_DYNAMO_TABLE_DELETING : PL_DYNAMO_TABLE_UPDATING;
    for (uint32_t i = 0; i < global->incarnation_count; i++) {
        const struct pl_incarnation *other = &global->incarnations[i];

        if (pl_dynamo_is_replica(global, other) && other->state != PL_GLOBAL_ACTIVE &&
            other->state != PL_GLOBAL_DETACHED)
            return PL_DYNAMO_TABLE_UPDATING;
    }
    return PL_DYNAMO_TABLE_AS_IT_IS;
}

/* ---- the table -------------------------------------------------------------------------------------- */

static const char *status_of(const struct description *d)
{
    enum pl_dynamo_table_state state = d->state;

    if (state == PL_DYNAMO_TABLE_AS_IT_IS && d->table->global != NULL)
        state = global_state(d->table->global);
    if (state == PL_DYNAMO_TABLE_AS_IT_IS)
        state = pl_dynamo_table_state(d->table, d->context);
    switch (state) {
    case PL_DYNAMO_TABLE_CREATING:
        return "CREATING";
    case PL_DYNAMO_TABLE_UPDATING:
        return "UPDATING";
    case PL_DYNAMO_TABLE_DELETING:
        return "DELETING";
    case PL_DYNAMO_TABLE_AS_IT_IS:
        break;
    }
    return "ACTIVE";
}

/* A UUID that only tells this table from an earlier one with the same name. */
static void write_table_id(const struct description *d)
{
    uint32_t id = d->table->backup.kind != PL_BACKUP_NONE ? d->table->backup.table_id : d->table->id;
    uint64_t mixed = ((uint64_t)d->table->created_ms ^ (uint64_t)id << 44) * UINT64_C(0x9E3779B97F4A7C15);

    pl_buf_append_format(d->out, ",\"TableId\":\"%08x-%04x-4%03x-8%03x-%012llx\"", id,
                         (unsigned)(mixed >> 48), (unsigned)(mixed >> 36 & 0xFFF),
                         (unsigned)(mixed >> 24 & 0xFFF),
                         (unsigned long long)d->table->created_ms & 0xFFFFFFFFFFFFULL);
}

static void write_restore_summary(const struct description *d)
{
    const struct pl_table_origin *origin = &d->table->origin;

    if (origin->table_name.len == 0)
        return;
    pl_buf_append_format(d->out, ",\"RestoreSummary\":{\"RestoreInProgress\":%s",
                         origin->fill_id != 0 || d->state == PL_DYNAMO_TABLE_CREATING ? "true" : "false");
    write_table_arn(d, "SourceTableArn", origin->table_name);
    write_time(d->out, "RestoreDateTime", origin->at_ms);
    if (origin->backup_created_ms != 0) {
        pl_buf_append_bytes(d->out, pl_str(",\"SourceBackupArn\":"));
        pl_dynamo_backup_arn_write(d->out, d->context,
                                   (struct pl_dynamo_backup_arn){
                                       origin->table_name, origin->backup_created_ms, origin->source_id });
    }
    pl_buf_append_byte(d->out, '}');
}

static void write_size(const struct description *d)
{
    pl_buf_append_format(d->out, ",\"TableSizeBytes\":%lld,\"ItemCount\":%lld",
                         (long long)d->keyspace_sizes[0].size_bytes, (long long)d->keyspace_sizes[0].items);
}

static void write_whole(const struct description *d)
{
    struct pl_buf *out = d->out;
    bool deleting = d->state == PL_DYNAMO_TABLE_DELETING;

    pl_buf_append_byte(out, '{');
    if (!deleting)
        write_attribute_definitions(d);
    write_text(out, "\"TableName\":", d->table->name);
    pl_buf_append_byte(out, ',');
    if (!deleting) {
        pl_dynamo_key_schema_write(out, &d->table->keys);
        pl_buf_append_byte(out, ',');
    }
    pl_buf_append_format(out, "\"TableStatus\":\"%s\"", status_of(d));
    if (!deleting)
        write_time(out, "CreationDateTime", d->table->created_ms);
    write_throughput(out, d->metadata, d->table->throughput);
    write_size(d);
    write_table_arn(d, "TableArn", d->table->name);
    write_table_id(d);
    write_billing(d);
    if (!deleting) {
        write_indexes(d);
        write_own_table_fields(out, d->table);
        write_stream(d);
        write_sse(d);
        write_class(out, d->metadata, "TableClassSummary");
        write_restore_summary(d);
        write_replicas(d);
        write_on_demand(out, d->metadata);
        write_warm(d, d->metadata, d->table->throughput);
    }
    pl_buf_append_format(out, ",\"DeletionProtectionEnabled\":%s}",
                         d->table->deletion_protection ? "true" : "false");
}

/* ---- a backup --------------------------------------------------------------------------------------- */

/* The object is left open. */
static void write_backup_details(const struct description *d)
{
    const struct pl_table *table = d->table;

    write_text(d->out, "{\"BackupName\":", table->backup.name);
    pl_buf_append_format(
        d->out, ",\"BackupSizeBytes\":%lld,\"BackupStatus\":\"%s\",\"BackupType\":\"%s\",\"BackupArn\":",
        (long long)d->keyspace_sizes[0].size_bytes,
        d->state == PL_DYNAMO_TABLE_DELETING ? "DELETED"
        : table->origin.fill_id != 0         ? "CREATING"
                                             : "AVAILABLE",
        table->backup.kind == PL_BACKUP_USER ? "USER" : "SYSTEM");
    pl_dynamo_backup_arn_write(
        d->out, d->context,
        (struct pl_dynamo_backup_arn){ table->name, table->backup.created_ms, table->id });
    write_time(d->out, "BackupCreationDateTime", table->backup.created_ms);
    if (table->backup.expires_ms != 0)
        write_time(d->out, "BackupExpiryDateTime", table->backup.expires_ms);
}

static void write_source_names(const struct description *d, const char *before)
{
    pl_buf_append_bytes(d->out, pl_str(before));
    write_text(d->out, "\"TableName\":", d->table->name);
    write_table_id(d);
    write_table_arn(d, "TableArn", d->table->name);
}

static void write_backup_alone(const struct description *d)
{
    write_backup_details(d);
    pl_buf_append_byte(d->out, '}');
}

static void write_backup_summary(const struct description *d)
{
    write_backup_details(d);
    write_source_names(d, ",");
    pl_buf_append_byte(d->out, '}');
}

static void write_source_features(const struct description *d)
{
    size_t start = d->out->len;

    write_indexes(d);
    write_sse(d);
    if (d->table->stream != PL_STREAM_OFF)
        write_stream_view(d, "StreamDescription");
    if (d->table->ttl_attribute.len > 0) {
        write_text(d->out, ",\"TimeToLiveDescription\":{\"TimeToLiveStatus\":\"ENABLED\",\"AttributeName\":",
                   d->table->ttl_attribute);
        pl_buf_append_byte(d->out, '}');
    }
    if (d->out->len == start)
        pl_buf_append_byte(d->out, '{');
    else
        d->out->data[start] = '{'; /* in place of the first member's comma */
    pl_buf_append_byte(d->out, '}');
}

static void write_backup_description(const struct description *d)
{
    pl_buf_append_bytes(d->out, pl_str("{\"BackupDetails\":"));
    write_backup_alone(d);
    write_source_names(d, ",\"SourceTableDetails\":{");
    write_size(d);
    write_time(d->out, "TableCreationDateTime", d->table->created_ms);
    write_throughput(d->out, d->metadata, d->table->throughput);
    write_on_demand(d->out, d->metadata);
    pl_buf_append_format(d->out, ",\"BillingMode\":\"%s\",",
                         d->table->throughput.provisioned ? "PROVISIONED" : "PAY_PER_REQUEST");
    pl_dynamo_key_schema_write(d->out, &d->table->keys);
    pl_buf_append_bytes(d->out, pl_str("},\"SourceTableFeatureDetails\":"));
    write_source_features(d);
    pl_buf_append_byte(d->out, '}');
}

/* ---- after a DESCRIBE ------------------------------------------------------------------------------- */

static void write_described(struct pl_dynamo_request *request, enum pl_dynamo_table_state state,
                            struct pl_bytes new_index, void (*write)(const struct description *d))
{
    const struct pl_operation *op = &request->op;
    cJSON *metadata = pl_dynamo_metadata_read(op->plan.table);
    struct description d = { .out = &request->body,
                             .context = request->context,
                             .table = op->plan.table,
                             .keyspace_sizes = op->reply.keyspace_sizes,
                             .metadata = metadata,
                             .state = state,
                             .new_index = new_index };

    if (metadata == NULL || !pl_dynamo_metadata_override(metadata, request->context->region))
        request->body.failed = true;
    else
        write(&d);
    cJSON_Delete(metadata);
}

void pl_dynamo_description_write(struct pl_dynamo_request *request, enum pl_dynamo_table_state state)
{
    write_described(request, state, pl_str(""), write_whole);
}

void pl_dynamo_description_write_updated(struct pl_dynamo_request *request, struct pl_bytes new_index)
{
    write_described(request, PL_DYNAMO_TABLE_UPDATING, new_index, write_whole);
}

void pl_dynamo_backup_write(struct pl_dynamo_request *request, enum pl_dynamo_backup_form form)
{
    write_described(request,
                    form == PL_DYNAMO_BACKUP_DELETED ? PL_DYNAMO_TABLE_DELETING : PL_DYNAMO_TABLE_AS_IT_IS,
                    pl_str(""),
                    form == PL_DYNAMO_BACKUP_DETAILS   ? write_backup_alone
                    : form == PL_DYNAMO_BACKUP_SUMMARY ? write_backup_summary
                                                       : write_backup_description);
}
