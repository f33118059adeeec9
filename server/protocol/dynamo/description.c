/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/description.h"

#include "model/json/tree.h"
#include "protocol/dynamo/leniency.h"
#include "protocol/dynamo/metadata.h"
#include "protocol/dynamo/replicas.h"
#include "protocol/dynamo/stream_names.h"
#include "protocol/dynamo/vector_index.h"

#include <time.h>

/* What is written about, while it is written. */
struct description {
    struct pl_json_writer *w;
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

/* An array that is left out unless it has an element. */
struct optional_array {
    const char *name;
    bool has_begun;
};

static void expect_element(struct pl_json_writer *w, struct optional_array *array)
{
    if (!array->has_begun)
        pl_json_begin_array(w, array->name);
    array->has_begun = true;
}

static void end_optional_array(struct pl_json_writer *w, const struct optional_array *array)
{
    if (array->has_begun)
        pl_json_end_array(w);
}

/* A string that the caller appends in pieces, none of which needs an escape. */
static struct pl_buf *begin_string(struct pl_json_writer *w, const char *name)
{
    pl_buf_append_byte(pl_json_begin_value(w, name), '"');
    return w->out;
}

static void end_string(struct pl_json_writer *w)
{
    pl_buf_append_byte(w->out, '"');
}

static void write_time(struct pl_json_writer *w, const char *name, int64_t ms)
{
    pl_dynamo_time_write(pl_json_begin_value(w, name), ms);
}

static void write_table_arn(const struct description *d, const char *name, struct pl_bytes table)
{
    pl_dynamo_arn_write(begin_string(d->w, name), d->context, table);
    end_string(d->w);
}

/* ---- keys ------------------------------------------------------------------------------------------- */

static void write_key_elements(struct pl_json_writer *w, const struct pl_key_attribute *attributes,
                               uint8_t count, const char *type)
{
    for (uint8_t i = 0; i < count; i++) {
        pl_json_begin_object(w, NULL);
        pl_json_put_bytes(w, "AttributeName", attributes[i].name);
        pl_json_put_text(w, "KeyType", type);
        pl_json_end_object(w);
    }
}

void pl_dynamo_key_schema_write(struct pl_json_writer *w, const struct pl_key_schema *keys)
{
    pl_json_begin_array(w, "KeySchema");
    write_key_elements(w, keys->partition, keys->partition_count, "HASH");
    write_key_elements(w, keys->sort, keys->sort_count, "RANGE");
    pl_json_end_array(w);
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

static void write_attributes(struct pl_json_writer *w, const struct pl_key_attribute *attributes,
                             uint8_t count, const struct pl_table *known, uint32_t index)
{
    for (uint8_t i = 0; i < count; i++) {
        if (known != NULL && is_known_before(known, index, attributes[i].name))
            continue;
        pl_json_begin_object(w, NULL);
        pl_json_put_bytes(w, "AttributeName", attributes[i].name);
        pl_json_put_text(w, "AttributeType", pl_type_name(attributes[i].type));
        pl_json_end_object(w);
    }
}

static void write_attribute_definitions(struct pl_json_writer *w, const struct pl_table *t)
{
    pl_json_begin_array(w, "AttributeDefinitions");
    write_attributes(w, t->keys.partition, t->keys.partition_count, NULL, 0);
    write_attributes(w, t->keys.sort, t->keys.sort_count, NULL, 0);
    for (uint32_t i = 0; i < t->index_count; i++) {
        const struct pl_key_schema *keys = &t->indexes[i].keys;
        const struct pl_vector_index *vector = t->indexes[i].vector;

        write_attributes(w, keys->partition, keys->partition_count, t, i);
        write_attributes(w, keys->sort, keys->sort_count, t, i);
        if (vector != NULL)
            write_attributes(w, vector->filters, vector->filter_count, t, i);
    }
    pl_json_end_array(w);
}

/* ---- throughput ------------------------------------------------------------------------------------- */

static void write_change_time(struct pl_json_writer *w, const cJSON *metadata, const char *noted,
                              const char *name)
{
    int64_t ms = (int64_t)pl_json_get_number(metadata, noted, 0);

    if (ms != 0)
        write_time(w, name, ms);
}

static void write_throughput(struct pl_json_writer *w, const cJSON *metadata, struct pl_throughput throughput)
{
    if (throughput.provisioned)
        throughput.read_units = (uint64_t)pl_json_get_number(metadata, "read", (double)throughput.read_units);
    pl_json_begin_object(w, "ProvisionedThroughput");
    write_change_time(w, metadata, "increase_ms", "LastIncreaseDateTime");
    write_change_time(w, metadata, "decrease_ms", "LastDecreaseDateTime");
    pl_json_put_uint(w, "NumberOfDecreasesToday", 0);
    pl_json_put_uint(w, "ReadCapacityUnits", throughput.read_units);
    pl_json_put_uint(w, "WriteCapacityUnits", throughput.write_units);
    pl_json_end_object(w);
}

/* While a table is being created, it and its indexes show only what was requested. */
static void write_warm(const struct description *d, const cJSON *metadata, struct pl_throughput throughput)
{
    struct pl_throughput warm = pl_dynamo_metadata_warm(metadata, throughput);
    bool is_new = d->state == PL_DYNAMO_TABLE_CREATING ||
                  pl_dynamo_table_state(d->table, d->context) == PL_DYNAMO_TABLE_CREATING;

    if (is_new && cJSON_GetArraySize(pl_json_get(metadata, "warm")) == 0)
        return;
    pl_json_begin_object(d->w, "WarmThroughput");
    pl_json_put_uint(d->w, "ReadUnitsPerSecond", warm.read_units);
    pl_json_put_uint(d->w, "WriteUnitsPerSecond", warm.write_units);
    pl_json_put_text(d->w, "Status", is_new ? "UPDATING" : "ACTIVE");
    pl_json_end_object(d->w);
}

static void write_on_demand(struct pl_json_writer *w, const cJSON *metadata)
{
    const cJSON *on_demand = pl_json_get(metadata, "on_demand");
    int64_t reads = (int64_t)pl_json_get_number(on_demand, "read", 0),
            writes = (int64_t)pl_json_get_number(on_demand, "write", 0);

    if (reads == 0 && writes == 0)
        return;
    pl_json_begin_object(w, "OnDemandThroughput");
    if (reads != 0)
        pl_json_put_int(w, "MaxReadRequestUnits", reads);
    if (writes != 0)
        pl_json_put_int(w, "MaxWriteRequestUnits", writes);
    pl_json_end_object(w);
}

static void write_billing_mode(const struct description *d)
{
    pl_json_put_text(d->w, "BillingMode",
                     d->table->throughput.provisioned ? "PROVISIONED" : "PAY_PER_REQUEST");
}

static void write_billing(const struct description *d)
{
    int64_t ms = (int64_t)pl_json_get_number(d->metadata, "on_demand_ms", 0);

    /* CreateTable reads the clock a little before the table is created. */
    if (ms == 0 ? !d->table->throughput.provisioned : ms < d->table->created_ms)
        ms = d->table->created_ms;
    if (ms == 0)
        return;
    pl_json_begin_object(d->w, "BillingModeSummary");
    write_billing_mode(d);
    write_time(d->w, "LastUpdateToPayPerRequestDateTime", ms);
    pl_json_end_object(d->w);
}

/* ---- indexes ---------------------------------------------------------------------------------------- */

static void write_projection(struct pl_json_writer *w, const struct pl_index *index)
{
    struct optional_array names = { .name = "NonKeyAttributes" };

    pl_json_begin_object(w, "Projection");
    pl_json_put_text(w, "ProjectionType",
                     index->projection == PL_PROJECT_KEYS_ONLY ? "KEYS_ONLY"
                     : index->projection == PL_PROJECT_NAMES   ? "INCLUDE"
                                                               : "ALL");
    for (uint32_t i = 0; i < index->name_count; i++) {
        expect_element(w, &names);
        pl_json_put_bytes(w, NULL, index->names[i]);
    }
    end_optional_array(w, &names);
    pl_json_end_object(w);
}

/*
 * Names the fields of a definition that the API cannot express, so that `perilune copy` can say that it leaves them
 * behind. SDKs ignore the member. NULL stands for a field that is not set.
 */
static void write_own_fields(struct pl_json_writer *w, const char *const *fields, size_t count)
{
    struct optional_array array = { .name = "PeriluneFields" };

    for (size_t i = 0; i < count; i++) {
        if (fields[i] == NULL)
            continue;
        expect_element(w, &array);
        pl_json_put_text(w, NULL, fields[i]);
    }
    end_optional_array(w, &array);
}

static void write_own_index_fields(struct pl_json_writer *w, const struct pl_index *index)
{
    const char *fields[] = { index->is_unique || index->has_claims ? "unique" : NULL,
                             index->is_ranked ? "ranked" : NULL,
                             index->projection == PL_PROJECT_FUNCTION ? "project" : NULL };

    write_own_fields(w, fields, sizeof fields / sizeof fields[0]);
}

/* `perilune copy` passes the finished ones to CreateTable, so that they do not run again on the copied items. */
static void write_migrations(struct pl_json_writer *w, const struct pl_table *table, bool finished)
{
    struct optional_array array = { .name =
                                        finished ? "PeriluneMigrations" : "PeriluneUnfinishedMigrations" };

    for (uint32_t i = 0; i < table->migration_count; i++) {
        if ((table->migrations[i].id == 0) != finished)
            continue;
        expect_element(w, &array);
        pl_json_put_bytes(w, NULL, table->migrations[i].name);
    }
    end_optional_array(w, &array);
}

static void write_own_table_fields(struct pl_json_writer *w, const struct pl_table *table)
{
    const char *fields[] = { table->attributes.count > 0 ? "attributes" : NULL,
                             table->has_before_write ? "before_write" : NULL,
                             table->condition_count > 0 ? "conditions" : NULL,
                             table->trigger_count > 0 ? "triggers" : NULL,
                             table->migration_count > 0 ? "migrations" : NULL,
                             table->region_count > 0 ? "regions" : NULL,
                             table->text_index_count > 0 ? "text indexes" : NULL,
                             table->is_schedule ? "schedule" : NULL,
                             table->holds_sessions ? "sessions" : NULL };

    write_own_fields(w, fields, sizeof fields / sizeof fields[0]);
    write_migrations(w, table, true);
    write_migrations(w, table, false);
}

static void write_index_state(const struct description *d, const struct pl_index *index)
{
    bool is_created = pl_bytes_equal(index->name, d->new_index);
    bool is_new = is_created || index->state == PL_INDEX_BACKFILLING ||
                  d->state == PL_DYNAMO_TABLE_CREATING || d->table->origin.fill_id != 0;

    pl_json_put_text(d->w, "IndexStatus", is_new ? "CREATING" : index->is_rebuilding ? "UPDATING" : "ACTIVE");
    if (is_created || pl_index_fill_id(index) != 0)
        pl_json_put_bool(d->w, "Backfilling", !is_created);
}

/* The members that an index of a backup lacks. */
static void write_live_index(const struct description *d, uint32_t i)
{
    const struct pl_index *index = &d->table->indexes[i];

    pl_json_put_int(d->w, "IndexSizeBytes", d->keyspace_sizes[1 + i].size_bytes);
    pl_json_put_int(d->w, "ItemCount", d->keyspace_sizes[1 + i].items);
    pl_dynamo_arn_write(begin_string(d->w, "IndexArn"), d->context, d->table->name);
    pl_buf_append_bytes(d->w->out, pl_str("/index/"));
    pl_buf_append_bytes(d->w->out, index->name);
    end_string(d->w);
    write_own_index_fields(d->w, index);
    if (!pl_index_is_local(index))
        write_index_state(d, index);
}

static void write_index(const struct description *d, uint32_t i)
{
    const struct pl_index *index = &d->table->indexes[i];
    const cJSON *metadata = pl_dynamo_metadata_index(d->metadata, index->name);
    bool is_live = d->table->backup.kind == PL_BACKUP_NONE;

    pl_json_begin_object(d->w, NULL);
    pl_json_put_bytes(d->w, "IndexName", index->name);
    if (index->vector != NULL)
        pl_dynamo_vector_index_describe(d->w, index);
    else
        pl_dynamo_key_schema_write(d->w, &index->keys);
    write_projection(d->w, index);
    if (is_live)
        write_live_index(d, i);
    if (index->global) {
        write_throughput(d->w, metadata, index->throughput);
        write_on_demand(d->w, metadata);
        if (is_live)
            write_warm(d, metadata, index->throughput);
    }
    pl_json_end_object(d->w);
}

static const char *list_name(const struct pl_index *index)
{
    return index->vector != NULL ? "VectorIndexes"
           : index->global       ? "GlobalSecondaryIndexes"
                                 : "LocalSecondaryIndexes";
}

static void write_list(const struct description *d, const char *name)
{
    struct optional_array array = { .name = name };

    for (uint32_t i = 0; i < d->table->index_count; i++) {
        if (strcmp(list_name(&d->table->indexes[i]), name) != 0)
            continue;
        expect_element(d->w, &array);
        write_index(d, i);
    }
    end_optional_array(d->w, &array);
}

static void write_indexes(const struct description *d)
{
    write_list(d, "LocalSecondaryIndexes");
    write_list(d, "GlobalSecondaryIndexes");
    write_list(d, "VectorIndexes");
}

/* ---- settings --------------------------------------------------------------------------------------- */

static void write_stream_view(const struct description *d, const char *name)
{
    pl_json_begin_object(d->w, name);
    pl_json_put_bool(d->w, "StreamEnabled", true);
    pl_json_put_text(d->w, "StreamViewType", pl_stream_json_view_type(d->table->stream));
    pl_json_end_object(d->w);
}

static void write_stream(const struct description *d)
{
    bool on = d->table->stream != PL_STREAM_OFF;
    int64_t ms = on ? d->table->stream_created_ms : (int64_t)pl_json_get_number(d->metadata, "stream_ms", 0);

    if (on)
        write_stream_view(d, "StreamSpecification");
    if (ms == 0)
        return;
    pl_dynamo_label_write(begin_string(d->w, "LatestStreamLabel"), ms);
    end_string(d->w);
    pl_dynamo_arn_write(begin_string(d->w, "LatestStreamArn"), d->context, d->table->name);
    pl_buf_append_bytes(d->w->out, pl_str("/stream/"));
    pl_dynamo_label_write(d->w->out, ms);
    end_string(d->w);
}

static void write_sse(const struct description *d)
{
    const cJSON *sse = pl_json_get(d->metadata, "sse"), *key = pl_json_get(sse, "key");

    if (sse == NULL)
        return;
    pl_json_begin_object(d->w, "SSEDescription");
    pl_json_put_text(d->w, "Status", "ENABLED");
    pl_json_put_text(d->w, "SSEType", "KMS");
    if (cJSON_IsString(key) && key->valuestring[0] != '\0') {
        pl_json_put_text(d->w, "KMSMasterKeyArn", key->valuestring);
    } else {
        struct pl_buf *out = begin_string(d->w, "KMSMasterKeyArn");

        pl_buf_append_bytes(out, pl_str("arn:aws:kms:"));
        pl_buf_append_bytes(out, d->context->region);
        pl_buf_append_byte(out, ':');
        pl_buf_append_bytes(out, d->context->account);
        pl_buf_append_bytes(out, pl_str(":alias/aws/dynamodb"));
        end_string(d->w);
    }
    pl_json_end_object(d->w);
}

static void write_class(struct pl_json_writer *w, const cJSON *metadata, const char *name)
{
    const cJSON *table_class = pl_json_get(metadata, "table_class");

    if (!cJSON_IsString(table_class))
        return;
    pl_json_begin_object(w, name);
    pl_json_put_text(w, "TableClass", table_class->valuestring);
    pl_json_end_object(w);
}

/* ---- replicas --------------------------------------------------------------------------------------- */

static void write_read_override(const struct description *d, const cJSON *overrides)
{
    bool is_provisioned = d->table->throughput.provisioned;
    int64_t units = (int64_t)pl_json_get_number(
        is_provisioned ? overrides : pl_json_get(overrides, "on_demand"), "read", 0);

    if (units <= 0)
        return;
    pl_json_begin_object(d->w,
                         is_provisioned ? "ProvisionedThroughputOverride" : "OnDemandThroughputOverride");
    pl_json_put_int(d->w, is_provisioned ? "ReadCapacityUnits" : "MaxReadRequestUnits", units);
    pl_json_end_object(d->w);
}

static void write_replica_indexes(const struct description *d, const cJSON *overrides)
{
    struct optional_array array = { .name = "GlobalSecondaryIndexes" };

    for (uint32_t i = 0; i < d->table->index_count; i++) {
        const struct pl_index *index = &d->table->indexes[i];

        if (!index->global)
            continue;
        expect_element(d->w, &array);
        pl_json_begin_object(d->w, NULL);
        pl_json_put_bytes(d->w, "IndexName", index->name);
        write_read_override(d, pl_dynamo_metadata_index(overrides, index->name));
        pl_json_end_object(d->w);
    }
    end_optional_array(d->w, &array);
}

static void write_replica(const struct description *d, const struct pl_incarnation *replica)
{
    const cJSON *overrides = pl_dynamo_metadata_replica(d->metadata, replica->region);
    const cJSON *key = pl_json_get(pl_json_get(overrides, "sse"), "key");

    pl_json_begin_object(d->w, NULL);
    pl_json_put_bytes(d->w, "RegionName", replica->region);
    pl_json_put_text(d->w, "ReplicaStatus",
                     replica->state == PL_GLOBAL_ACTIVE     ? "ACTIVE"
                     : replica->state == PL_GLOBAL_LEAVING  ? "DELETING"
                     : replica->state == PL_GLOBAL_DETACHED ? "REGION_DISABLED"
                                                            : "CREATING");
    if (cJSON_IsString(key))
        pl_json_put_text(d->w, "KMSMasterKeyId", key->valuestring);
    write_read_override(d, overrides);
    write_replica_indexes(d, overrides);
    write_class(d->w, overrides, "ReplicaTableClassSummary");
    pl_json_end_object(d->w);
}

/* Only the other regions are listed, because Terraform compares the list with its `replica` blocks. */
static void write_replicas(const struct description *d)
{
    const struct pl_global *global = d->table->global;
    struct optional_array array = { .name = "Replicas" };

    for (uint32_t i = 0; global != NULL && i < global->incarnation_count; i++) {
        if (!pl_dynamo_is_replica(global, &global->incarnations[i]))
            continue;
        if (!array.has_begun)
            pl_json_put_text(d->w, "GlobalTableVersion", "2019.11.21");
        expect_element(d->w, &array);
        write_replica(d, &global->incarnations[i]);
    }
    end_optional_array(d->w, &array);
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

    pl_buf_append_format(pl_json_begin_value(d->w, "TableId"), "\"%08x-%04x-4%03x-8%03x-%012llx\"", id,
                         (unsigned)(mixed >> 48), (unsigned)(mixed >> 36 & 0xFFF),
                         (unsigned)(mixed >> 24 & 0xFFF),
                         (unsigned long long)d->table->created_ms & 0xFFFFFFFFFFFFULL);
}

static void write_restore_summary(const struct description *d)
{
    const struct pl_table_origin *origin = &d->table->origin;

    if (origin->table_name.len == 0)
        return;
    pl_json_begin_object(d->w, "RestoreSummary");
    pl_json_put_bool(d->w, "RestoreInProgress", origin->fill_id != 0 || d->state == PL_DYNAMO_TABLE_CREATING);
    write_table_arn(d, "SourceTableArn", origin->table_name);
    write_time(d->w, "RestoreDateTime", origin->at_ms);
    if (origin->backup_created_ms != 0)
        pl_dynamo_backup_arn_write(pl_json_begin_value(d->w, "SourceBackupArn"), d->context,
                                   (struct pl_dynamo_backup_arn){
                                       origin->table_name, origin->backup_created_ms, origin->source_id });
    pl_json_end_object(d->w);
}

static void write_size(const struct description *d)
{
    pl_json_put_int(d->w, "TableSizeBytes", d->keyspace_sizes[0].size_bytes);
    pl_json_put_int(d->w, "ItemCount", d->keyspace_sizes[0].items);
}

static void write_whole(const struct description *d)
{
    struct pl_json_writer *w = d->w;
    bool deleting = d->state == PL_DYNAMO_TABLE_DELETING;

    if (!deleting)
        write_attribute_definitions(w, d->table);
    pl_json_put_bytes(w, "TableName", d->table->name);
    if (!deleting)
        pl_dynamo_key_schema_write(w, &d->table->keys);
    pl_json_put_text(w, "TableStatus", status_of(d));
    if (!deleting)
        write_time(w, "CreationDateTime", d->table->created_ms);
    write_throughput(w, d->metadata, d->table->throughput);
    write_size(d);
    write_table_arn(d, "TableArn", d->table->name);
    write_table_id(d);
    write_billing(d);
    if (!deleting) {
        write_indexes(d);
        write_own_table_fields(w, d->table);
        write_stream(d);
        write_sse(d);
        write_class(w, d->metadata, "TableClassSummary");
        write_restore_summary(d);
        write_replicas(d);
        write_on_demand(w, d->metadata);
        write_warm(d, d->metadata, d->table->throughput);
    }
    pl_json_put_bool(w, "DeletionProtectionEnabled", d->table->deletion_protection);
}

/* ---- a backup --------------------------------------------------------------------------------------- */

static void write_backup_details(const struct description *d)
{
    const struct pl_table *table = d->table;

    pl_json_put_bytes(d->w, "BackupName", table->backup.name);
    pl_json_put_int(d->w, "BackupSizeBytes", d->keyspace_sizes[0].size_bytes);
    pl_json_put_text(d->w, "BackupStatus",
                     d->state == PL_DYNAMO_TABLE_DELETING ? "DELETED"
                     : table->origin.fill_id != 0         ? "CREATING"
                                                          : "AVAILABLE");
    pl_json_put_text(d->w, "BackupType", table->backup.kind == PL_BACKUP_USER ? "USER" : "SYSTEM");
    pl_dynamo_backup_arn_write(
        pl_json_begin_value(d->w, "BackupArn"), d->context,
        (struct pl_dynamo_backup_arn){ table->name, table->backup.created_ms, table->id });
    write_time(d->w, "BackupCreationDateTime", table->backup.created_ms);
    if (table->backup.expires_ms != 0)
        write_time(d->w, "BackupExpiryDateTime", table->backup.expires_ms);
}

static void write_source_names(const struct description *d)
{
    pl_json_put_bytes(d->w, "TableName", d->table->name);
    write_table_id(d);
    write_table_arn(d, "TableArn", d->table->name);
}

static void write_backup_summary(const struct description *d)
{
    write_backup_details(d);
    write_source_names(d);
}

static void write_source_details(const struct description *d)
{
    write_source_names(d);
    write_size(d);
    write_time(d->w, "TableCreationDateTime", d->table->created_ms);
    write_throughput(d->w, d->metadata, d->table->throughput);
    write_on_demand(d->w, d->metadata);
    write_billing_mode(d);
    pl_dynamo_key_schema_write(d->w, &d->table->keys);
}

static void write_source_features(const struct description *d)
{
    write_indexes(d);
    write_sse(d);
    if (d->table->stream != PL_STREAM_OFF)
        write_stream_view(d, "StreamDescription");
    if (d->table->ttl_attribute.len > 0) {
        pl_json_begin_object(d->w, "TimeToLiveDescription");
        pl_json_put_text(d->w, "TimeToLiveStatus", "ENABLED");
        pl_json_put_bytes(d->w, "AttributeName", d->table->ttl_attribute);
        pl_json_end_object(d->w);
    }
}

static void write_object(const struct description *d, const char *name,
                         void (*write_members)(const struct description *d))
{
    pl_json_begin_object(d->w, name);
    write_members(d);
    pl_json_end_object(d->w);
}

static void write_backup_description(const struct description *d)
{
    write_object(d, "BackupDetails", write_backup_details);
    write_object(d, "SourceTableDetails", write_source_details);
    write_object(d, "SourceTableFeatureDetails", write_source_features);
}

/* ---- after a DESCRIBE ------------------------------------------------------------------------------- */

static void write_described(struct pl_dynamo_request *request, enum pl_dynamo_table_state state,
                            struct pl_bytes new_index, void (*write_members)(const struct description *d))
{
    const struct pl_operation *op = &request->op;
    cJSON *metadata = pl_dynamo_metadata_read(op->plan.table);
    struct pl_json_writer w = { .out = &request->body };
    struct description d = { .w = &w,
                             .context = request->context,
                             .table = op->plan.table,
                             .keyspace_sizes = op->reply.keyspace_sizes,
                             .metadata = metadata,
                             .state = state,
                             .new_index = new_index };

    if (metadata == NULL || !pl_dynamo_metadata_override(metadata, request->context->region))
        request->body.failed = true;
    else
        write_object(&d, NULL, write_members);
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
                    form == PL_DYNAMO_BACKUP_DETAILS   ? write_backup_details
                    : form == PL_DYNAMO_BACKUP_SUMMARY ? write_backup_summary
                                                       : write_backup_description);
}
