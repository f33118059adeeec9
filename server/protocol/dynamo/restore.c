/* SPDX-License-Identifier: MIT */
#include "base/timestamp.h"
#include "model/json/json.h"
#include "protocol/dynamo/backups.h"
#include "protocol/dynamo/description.h"
#include "protocol/dynamo/index_input.h"
#include "protocol/dynamo/metadata.h"
#include "protocol/dynamo/params.h"
#include "protocol/dynamo/settings.h"
#include "protocol/dynamo/table_shapes.h"
#include "protocol/dynamo/vector_index.h"

#define P           PL_DYNAMO_INVALID
#define NAME(bytes) (int)(bytes).len, (bytes).data

/* RestoreTableFromBackup and RestoreTableToPointInTime. Their overrides become a patch of the source's definition. */

#define SHARED_MEMBERS                                                                                       \
    { "TargetTableName", &pl_dynamo_new_table_name, true },                                                  \
        { "BillingModeOverride", &pl_dynamo_billing_mode, false },                                           \
        { "GlobalSecondaryIndexOverride", &pl_dynamo_global_indexes, false },                                \
        { "LocalSecondaryIndexOverride", &pl_dynamo_local_indexes, false },                                  \
        { "VectorIndexOverride", &pl_dynamo_vector_indexes, false },                                         \
        { "ProvisionedThroughputOverride", &pl_dynamo_throughput, false },                                   \
        { "OnDemandThroughputOverride", &pl_dynamo_on_demand_throughput, false },                            \
    {                                                                                                        \
        "SSESpecificationOverride", &pl_dynamo_sse_specification, false                                      \
    }

static const struct pl_dynamo_member backup_members[] = {
    { "BackupArn", &pl_dynamo_any_arn, true },
    SHARED_MEMBERS,
};
static const struct pl_dynamo_shape backup_input =
    PL_DYNAMO_STRUCTURE_OF("RestoreTableFromBackupInput", backup_members);

static const struct pl_dynamo_member time_members[] = {
    { "SourceTableArn", &pl_dynamo_table_name, false },
    { "SourceTableName", &pl_dynamo_table_name, false },
    { "UseLatestRestorableTime", &pl_dynamo_boolean, false },
    { "RestoreDateTime", &pl_dynamo_timestamp, false },
    SHARED_MEMBERS,
};
static const struct pl_dynamo_shape time_input =
    PL_DYNAMO_STRUCTURE_OF("RestoreTableToPointInTimeInput", time_members);

struct restore {
    struct pl_dynamo_request *request;
    const struct pl_table *source;
    bool is_provisioned; /* the new table */
};

/* ---- which indexes stay ----------------------------------------------------------------------------- */

/* NULL: all indexes of its kind stay. */
static const struct pl_dynamo_node *list_for(const struct restore *restore, const struct pl_index *index)
{
    return pl_dynamo_get(restore->request->input, index->vector != NULL ? "VectorIndexOverride"
                                                  : index->global       ? "GlobalSecondaryIndexOverride"
                                                                        : "LocalSecondaryIndexOverride");
}

static const struct pl_dynamo_node *find_override(const struct restore *restore, const struct pl_index *index)
{
    const struct pl_dynamo_node *list = list_for(restore, index);
    const struct pl_dynamo_node *at = list != NULL ? list->first : NULL;

    while (at != NULL && !pl_bytes_equal(pl_dynamo_get_text(at, "IndexName"), index->name))
        at = at->next;
    return at;
}

/* The engine leaves out an index that a Lua function computes. */
static bool stays(const struct restore *restore, const struct pl_index *index)
{
    return index->projection != PL_PROJECT_FUNCTION &&
           (list_for(restore, index) == NULL || find_override(restore, index) != NULL);
}

/* The member of a global index's override. NULL: there is none. */
static const struct pl_dynamo_node *index_rate(const struct restore *restore, const struct pl_index *index)
{
    const struct pl_dynamo_node *override = find_override(restore, index);

    return override != NULL ? pl_dynamo_get(override, "ProvisionedThroughput") : NULL;
}

/* ---- checks ----------------------------------------------------------------------------------------- */

static bool has_keys(const struct pl_index *index, const struct pl_dynamo_node *schema)
{
    const struct pl_key_schema *keys = &index->keys;
    uint32_t i = 0;

    if (schema->count != (uint32_t)keys->partition_count + keys->sort_count)
        return false;
    for (const struct pl_dynamo_node *at = schema->first; at != NULL; at = at->next, i++) {
        bool is_hash = i < keys->partition_count;
        struct pl_bytes name = is_hash ? keys->partition[i].name : keys->sort[i - keys->partition_count].name;

        if (!pl_bytes_equal(pl_dynamo_get_text(at, "AttributeName"), name) ||
            pl_bytes_equal(pl_dynamo_get_text(at, "KeyType"), pl_str("HASH")) != is_hash)
            return false;
    }
    return true;
}

/* `projection` is valid, so its names differ. */
static bool has_projection(const struct pl_index *index, const struct pl_dynamo_node *projection)
{
    const struct pl_dynamo_node *names = pl_dynamo_get(projection, "NonKeyAttributes");
    bool is_all = pl_bytes_equal(pl_dynamo_get_text(projection, "ProjectionType"), pl_str("ALL"));
    uint32_t found = 0;

    if (names == NULL)
        return index->projection == (is_all ? PL_PROJECT_ALL : PL_PROJECT_KEYS_ONLY);
    for (const struct pl_dynamo_node *at = names->first; at != NULL; at = at->next)
        for (uint32_t i = 0; i < index->name_count; i++)
            found += pl_bytes_equal(at->text, index->names[i]);
    return found == names->count && found == index->name_count;
}

static bool matches(const struct pl_index *index, const struct pl_dynamo_node *override)
{
    return (index->vector != NULL ? pl_dynamo_vector_index_matches(override, index)
                                  : has_keys(index, pl_dynamo_get(override, "KeySchema"))) &&
           has_projection(index, pl_dynamo_get(override, "Projection"));
}

static int check_override(const struct restore *restore, const struct pl_dynamo_node *list,
                          const struct pl_dynamo_node *override)
{
    struct pl_dynamo_request *request = restore->request;
    struct pl_bytes name = pl_dynamo_get_text(override, "IndexName");
    const struct pl_index *index = pl_table_index(restore->source, name);
    int rc = pl_dynamo_projection_check(request, override);

    if (rc != 0)
        return rc;
    if (index == NULL || list_for(restore, index) != list || !matches(index, override))
        return pl_dynamo_invalid(request,
                                 P "Index %.*s does not match a secondary index that existed in the source "
                                   "table and cannot be created during the restore",
                                 NAME(name));
    if (find_override(restore, index) != override)
        return pl_dynamo_invalid(request, P "Duplicate index name: %.*s", NAME(name));
    return index->global ? pl_dynamo_index_limits_check(request, override) : 0;
}

static int check_overrides(const struct restore *restore, const char *member)
{
    const struct pl_dynamo_node *list = pl_dynamo_get(restore->request->input, member);
    int rc = 0;

    for (const struct pl_dynamo_node *at = list != NULL ? list->first : NULL; rc == 0 && at != NULL;
         at = at->next)
        rc = check_override(restore, list, at);
    return rc;
}

static int check_index_rates(const struct restore *restore)
{
    for (uint32_t i = 0; i < restore->source->index_count; i++) {
        const struct pl_index *index = &restore->source->indexes[i];

        if (index->vector != NULL && restore->is_provisioned && stays(restore, index))
            return pl_dynamo_invalid(restore->request,
                                     P "Tables with vector indexes must be in PAY_PER_REQUEST mode");
        if (!index->global || !stays(restore, index))
            continue;
        if (index_rate(restore, index) != NULL && !restore->is_provisioned)
            return pl_dynamo_invalid(restore->request,
                                     P "ProvisionedThroughput should not be specified for index: %.*s when "
                                       "BillingModeOverride is PAY_PER_REQUEST",
                                     NAME(index->name));
        if (index_rate(restore, index) == NULL && restore->is_provisioned &&
            !restore->source->throughput.provisioned)
            return pl_dynamo_invalid(
                restore->request,
                P "Must specify provisioned throughput in GlobalSecondaryIndexOverride for "
                  "index: %.*s",
                NAME(index->name));
    }
    return 0;
}

static int check_rate(const struct restore *restore)
{
    struct pl_dynamo_request *request = restore->request;
    const struct pl_dynamo_node *rate = pl_dynamo_get(request->input, "ProvisionedThroughputOverride");
    int rc;

    if (rate != NULL && !restore->is_provisioned)
        return pl_dynamo_invalid(request,
                                 P "ProvisionedThroughputOverride cannot be specified when the billing "
                                   "mode is PAY_PER_REQUEST");
    if (rate == NULL && restore->is_provisioned && !restore->source->throughput.provisioned)
        return pl_dynamo_invalid(request, P "ProvisionedThroughputOverride must be specified when "
                                            "BillingModeOverride is PROVISIONED");
    rc = pl_dynamo_throughput_check(request, rate);
    return rc != 0 ? rc
                   : pl_dynamo_on_demand_check(request,
                                               pl_dynamo_get(request->input, "OnDemandThroughputOverride"),
                                               pl_bytes(NULL, 0), restore->is_provisioned, true);
}

static int check(const struct restore *restore)
{
    struct pl_dynamo_request *request = restore->request;
    int rc = check_rate(restore);

    if (rc == 0)
        rc = check_overrides(restore, "LocalSecondaryIndexOverride");
    if (rc == 0)
        rc = check_overrides(restore, "GlobalSecondaryIndexOverride");
    if (rc == 0)
        rc = check_overrides(restore, "VectorIndexOverride");
    if (rc == 0)
        rc = check_index_rates(restore);
    return rc != 0 ? rc
                   : pl_dynamo_sse_check(request, pl_dynamo_get(request->input, "SSESpecificationOverride"));
}

/* ---- the patch -------------------------------------------------------------------------------------- */

/* Nothing is written for a rate that stays. */
static void write_rate(const struct restore *restore, const struct pl_dynamo_node *rate, const char *before)
{
    struct pl_buf *out = &restore->request->bytes;

    if (rate == NULL && restore->is_provisioned)
        return;
    pl_buf_append_bytes(out, pl_str(before));
    if (rate != NULL)
        pl_dynamo_throughput_write(out, rate);
    else
        pl_buf_append_bytes(out, pl_str("\"throughput\":null"));
}

/* Begin the metadata of the table or an index. The times of the source's rate changes do not apply to it. */
static struct pl_dynamo_metadata begin_metadata(const struct restore *restore)
{
    struct pl_buf *out = &restore->request->bytes;

    pl_buf_append_bytes(out, pl_str("\"increase_ms\":null,\"decrease_ms\":null"));
    if (restore->is_provisioned)
        pl_buf_append_bytes(out, pl_str(",\"on_demand\":null"));
    return (struct pl_dynamo_metadata){ .out = out, .started = true };
}

static void write_index_definition(const struct restore *restore, const struct pl_index *index)
{
    write_rate(restore, index_rate(restore, index), "");
}

static void write_index_metadata(const struct restore *restore, const struct pl_index *index)
{
    struct pl_dynamo_metadata metadata = begin_metadata(restore);
    const struct pl_dynamo_node *override = find_override(restore, index);

    if (override != NULL)
        pl_dynamo_metadata_write_limits(&metadata, override);
}

/* "indexes", in which `write` gives the members of each global index that stays. */
static void write_indexes(const struct restore *restore,
                          void (*write)(const struct restore *restore, const struct pl_index *index))
{
    struct pl_buf *out = &restore->request->bytes;
    bool first = true;

    pl_buf_append_bytes(out, pl_str("\"indexes\":{"));
    for (uint32_t i = 0; i < restore->source->index_count; i++) {
        const struct pl_index *index = &restore->source->indexes[i];

        if (!index->global && stays(restore, index))
            continue;
        pl_buf_append(out, ",", !first);
        first = false;
        pl_json_write_string(out, index->name);
        if (!stays(restore, index)) {
            pl_buf_append_bytes(out, pl_str(":null"));
            continue;
        }
        pl_buf_append_bytes(out, pl_str(":{"));
        write(restore, index);
        pl_buf_append_byte(out, '}');
    }
    pl_buf_append_byte(out, '}');
}

static void write_metadata(const struct restore *restore)
{
    const struct pl_dynamo_node *in = restore->request->input;
    struct pl_dynamo_metadata metadata = begin_metadata(restore);

    pl_buf_append_bytes(metadata.out, pl_str(",\"on_demand_ms\":null,"));
    write_indexes(restore, write_index_metadata);
    if (!restore->is_provisioned && pl_dynamo_has(in, "OnDemandThroughputOverride"))
        pl_dynamo_metadata_write_on_demand(&metadata, pl_dynamo_get(in, "OnDemandThroughputOverride"));
    if (pl_dynamo_has(in, "SSESpecificationOverride"))
        pl_dynamo_metadata_write_sse(&metadata, pl_dynamo_get(in, "SSESpecificationOverride"));
}

static void write_patch(const struct restore *restore)
{
    struct pl_buf *out = &restore->request->bytes;

    pl_buf_append_byte(out, '{');
    write_indexes(restore, write_index_definition);
    write_rate(restore, pl_dynamo_get(restore->request->input, "ProvisionedThroughputOverride"), ",");
    pl_buf_append_bytes(out, pl_str(",\"dynamodb\":{"));
    write_metadata(restore);
    pl_buf_append_bytes(out, pl_str("}}"));
}

/* ---- the calls -------------------------------------------------------------------------------------- */

static int begin(struct pl_dynamo_request *request, const struct pl_table *source,
                 struct pl_recovery_request asked)
{
    struct pl_bytes mode = pl_dynamo_get_text(request->input, "BillingModeOverride");
    struct restore restore = { .request = request,
                               .source = source,
                               .is_provisioned = mode.data != NULL
                                                     ? pl_bytes_equal(mode, pl_str("PROVISIONED"))
                                                     : source->throughput.provisioned };
    int rc = check(&restore);

    if (rc != 0)
        return rc;
    write_patch(&restore);
    asked.action = PL_RECOVERY_RESTORE;
    asked.name = pl_dynamo_get_text(request->input, "TargetTableName");
    asked.patch = pl_buf_view(&request->bytes);
    rc = pl_buf_status(&request->bytes);
    return rc != 0 ? rc : pl_dynamo_recover(request, source->name, asked);
}

static int begin_from_backup(struct pl_dynamo_request *request)
{
    const struct pl_table *backup;
    int rc = pl_dynamo_backup_find(request, &backup);

    return rc != 0 ? rc : begin(request, backup, (struct pl_recovery_request){ .backup_id = backup->id });
}

static int begin_to_time(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *in = request->input, *time = pl_dynamo_get(in, "RestoreDateTime");
    struct pl_recovery_request asked = { .has_time = time != NULL, .at_ms = time != NULL ? time->number : 0 };
    bool has_arn = pl_dynamo_has(in, "SourceTableArn");
    const struct pl_table *source;
    struct pl_bytes name;
    int64_t first_ms;

    if (has_arn == pl_dynamo_has(in, "SourceTableName"))
        return pl_dynamo_invalid(
            request, "Invalid Request: Exactly one of SourceTableArn and SourceTableName is required");
    if (asked.has_time == pl_dynamo_get_bool(in, "UseLatestRestorableTime"))
        return pl_dynamo_invalid(
            request, asked.has_time ? "Invalid Request: Both RestoreDateTime and UseLatestRestorableTime "
                                      "cannot be set for point-in-time restore request. Please specify "
                                      "either RestoreDateTime time or UseLatestRestorableTime"
                                    : "Invalid Request: Either one of RestoreDateTime or "
                                      "UseLatestRestorableTime must be specified, but not both");
    name = pl_dynamo_table_named(request,
                                 pl_dynamo_get_text(in, has_arn ? "SourceTableArn" : "SourceTableName"));
    source = pl_tables_find_recoverable(request->context->tables, name);
    if (source == NULL)
        return pl_dynamo_backup_refuse_table(request, name);
    first_ms = pl_recovery_window(source, 0).earliest_ms;
    if (asked.has_time && asked.at_ms < first_ms &&
        asked.at_ms >= pl_dynamo_recovery_window(source, 0).earliest_ms)
        asked.at_ms = first_ms;
    return begin(request, source, asked);
}

/* Milliseconds are shown only if there are some. */
static const char *format_time(int64_t ms, char text[PL_TIMESTAMP_BYTES])
{
    char *fraction;

    pl_timestamp_format(ms, text);
    fraction = strstr(text, ".000Z");
    if (fraction != NULL)
        memcpy(fraction, "Z", sizeof "Z");
    return text;
}

/* A time inside the window can fail too, for reasons that only the engine's message explains. */
static int to_time_failed(struct pl_dynamo_request *request)
{
    const struct pl_operation *op = &request->op;
    const struct pl_table *source =
        pl_tables_find_recoverable(request->context->tables, op->asked.table_name);
    char asked[PL_TIMESTAMP_BYTES], earliest[PL_TIMESTAMP_BYTES], latest[PL_TIMESTAMP_BYTES];
    struct pl_recovery_window shown;
    int64_t at_ms;

    if (op->reply.rc != PL_ERESTORETIME || source == NULL || !op->asked.recovery->has_time)
        return pl_dynamo_backup_failed(request);
    at_ms = op->asked.recovery->at_ms;
    shown = pl_dynamo_recovery_window(source, request->context->now_ms);
    if (at_ms >= shown.earliest_ms && at_ms <= pl_recovery_window(source, request->context->now_ms).latest_ms)
        return PL_ERESTORETIME;
    return pl_operation_refuse(&request->op, PL_ERESTORETIME,
                               "RestoreDateTime '%s' must be within EarliestRestorableDateTime '%s' and "
                               "LatestRestorableDateTime '%s' for table '%.*s'",
                               format_time(at_ms, asked), format_time(shown.earliest_ms, earliest),
                               format_time(shown.latest_ms, latest), (int)source->name.len,
                               source->name.data);
}

static int finish(struct pl_dynamo_request *request)
{
    if (request->op.name == PL_OP_RECOVER)
        return pl_dynamo_describe(request, pl_dynamo_get_text(request->input, "TargetTableName"));
    pl_buf_append_bytes(&request->body, pl_str("{\"TableDescription\":"));
    pl_dynamo_description_write(request, PL_DYNAMO_TABLE_CREATING);
    pl_buf_append_byte(&request->body, '}');
    return 0;
}

const struct pl_dynamo_call pl_dynamo_restore_table_from_backup = { .name = "RestoreTableFromBackup",
                                                                    .input = &backup_input,
                                                                    .begin = begin_from_backup,
                                                                    .finish = finish,
                                                                    .failed = pl_dynamo_backup_failed };
const struct pl_dynamo_call pl_dynamo_restore_table_to_point_in_time = { .name = "RestoreTableToPointInTime",
                                                                         .input = &time_input,
                                                                         .begin = begin_to_time,
                                                                         .finish = finish,
                                                                         .failed = to_time_failed };
