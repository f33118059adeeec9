/* SPDX-License-Identifier: MIT */
#include "model/json/json.h"
#include "model/json/tree.h"
#include "protocol/dynamo/arn.h"
#include "protocol/dynamo/call.h"
#include "protocol/dynamo/description.h"
#include "protocol/dynamo/index_updates.h"
#include "protocol/dynamo/metadata.h"
#include "protocol/dynamo/replicas.h"
#include "protocol/dynamo/settings.h"
#include "protocol/dynamo/table_shapes.h"

#include <stdio.h>

#define P           PL_DYNAMO_INVALID
#define NAME(bytes) (int)(bytes).len, (bytes).data

/*
 * UpdateTable: one change for each call. The request becomes a patch of the definition (engine/catalog/schema.h). It
 * is checked here against the table as this thread sees it.
 */
static const struct pl_dynamo_shape witness = { .kind = PL_DYNAMO_STRUCTURE,
                                                .name = "GlobalTableWitnessGroupUpdate" };
static const struct pl_dynamo_shape witnesses = { .kind = PL_DYNAMO_LIST, .element = &witness };
static const char *const consistencies[] = { "EVENTUAL", "STRONG", NULL };
static const struct pl_dynamo_shape consistency = { .kind = PL_DYNAMO_STRING, .words = consistencies };

static const struct pl_dynamo_member members[] = {
    { "TableName", &pl_dynamo_table_name, false }, /* its absence has another sentence */
    { "AttributeDefinitions", &pl_dynamo_attribute_definitions, false },
    { "BillingMode", &pl_dynamo_billing_mode, false },
    { "ProvisionedThroughput", &pl_dynamo_throughput, false },
    { "GlobalSecondaryIndexUpdates", &pl_dynamo_global_index_updates, false },
    { "StreamSpecification", &pl_dynamo_stream_specification, false },
    { "SSESpecification", &pl_dynamo_sse_specification, false },
    { "ReplicaUpdates", &pl_dynamo_replica_updates, false },
    { "TableClass", &pl_dynamo_string, false },
    { "DeletionProtectionEnabled", &pl_dynamo_boolean, false },
    { "OnDemandThroughput", &pl_dynamo_on_demand_throughput, false },
    { "WarmThroughput", &pl_dynamo_warm_throughput, false },
    { "MultiRegionConsistency", &consistency, false },
    { "GlobalTableWitnessUpdates", &witnesses, false },
    { "GlobalTableSettingsReplicationMode", &pl_dynamo_string, false },
    { "DisassociationProtectionEnabled", &pl_dynamo_boolean, false },
    { "MultiAccountReplicaReady", &pl_dynamo_boolean, false },
    { "ReplicaTransitRoleArn", &pl_dynamo_string, false },
    { "VectorIndexUpdates", &pl_dynamo_vector_index_updates, false },
};
static const struct pl_dynamo_shape input = PL_DYNAMO_STRUCTURE_OF("UpdateTableInput", members);

/* ---- the request ------------------------------------------------------------------------------------ */

static bool has(const struct pl_dynamo_request *request, const char *member)
{
    return pl_dynamo_get(request->input, member) != NULL;
}

/* NULL when the list is absent or empty. */
static const struct pl_dynamo_node *list_of(const struct pl_dynamo_request *request, const char *member)
{
    const struct pl_dynamo_node *list = pl_dynamo_get(request->input, member);

    return list != NULL && list->count > 0 ? list : NULL;
}

/* Those of global or of vector indexes. A request with both is refused. */
static const struct pl_dynamo_node *index_updates(const struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *global = list_of(request, "GlobalSecondaryIndexUpdates");

    return global != NULL ? global : list_of(request, "VectorIndexUpdates");
}

/* An empty OnDemandThroughput or WarmThroughput asks for nothing. */
static bool asks(const struct pl_dynamo_request *request, const char *limits)
{
    return pl_dynamo_has_members(pl_dynamo_get(request->input, limits));
}

static bool wants_on_demand(const struct pl_dynamo_request *request)
{
    return pl_bytes_equal(pl_dynamo_get_text(request->input, "BillingMode"), pl_str("PAY_PER_REQUEST"));
}

static bool changes_throughput(const struct pl_dynamo_request *request)
{
    return has(request, "ProvisionedThroughput") || has(request, "BillingMode");
}

static bool asks_nothing(const struct pl_dynamo_request *request)
{
    return !has(request, "StreamSpecification") && !has(request, "SSESpecification") &&
           !has(request, "ReplicaUpdates") && !has(request, "TableClass") &&
           !has(request, "DeletionProtectionEnabled") && !asks(request, "OnDemandThroughput") &&
           !asks(request, "WarmThroughput") && !changes_throughput(request) && index_updates(request) == NULL;
}

/* ---- changes that may be combined ------------------------------------------------------------------- */

/* The sentence does not name members that are there but empty. */
static int check_something_asked(struct pl_dynamo_request *request)
{
    static const char *const changes[] = {
        "ProvisionedThroughput",       "BillingMode",           "UpdateStreamEnabled",
        "GlobalSecondaryIndexUpdates", "SSESpecification",      "ReplicaUpdates",
        "MultiAccountReplicaReady",    "ReplicaTransitRoleArn", "MultiRegionConsistency",
        "DeletionProtectionEnabled",   "OnDemandThroughput",    "WarmThroughput",
    };
    char names[512] = "";
    size_t len = 0;

    if (!asks_nothing(request))
        return 0;
    for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++)
        if (!pl_dynamo_has(request->input, changes[i]))
            len += (size_t)snprintf(names + len, sizeof names - len, "%s%s", len > 0 ? ", " : "", changes[i]);
    return pl_dynamo_invalid(request, "At least one of %s or TableClass is required", names);
}

/* Limits for on-demand tables may change together with the billing mode, and with nothing else. */
static int check_limits_alone(struct pl_dynamo_request *request)
{
    if (!asks(request, "OnDemandThroughput") ||
        (!has(request, "StreamSpecification") && index_updates(request) == NULL &&
         !asks(request, "WarmThroughput")))
        return 0;
    return pl_dynamo_invalid(
        request, P "OnDemandThroughput can only be combined with BillingMode in an UpdateTable request");
}

static int check_warm_alone(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *updates = index_updates(request);

    if (updates != NULL && pl_dynamo_index_updates_mix_warmth(updates, changes_throughput(request)))
        return pl_dynamo_invalid(request, P "WarmThroughput must be the only operation in the request");
    if (!has(request, "WarmThroughput"))
        return 0;
    if (!asks(request, "WarmThroughput"))
        return pl_dynamo_invalid(
            request,
            P "WarmThroughput must have at least one of ReadUnitsPerSecond or WriteUnitsPerSecond specified");
    if (updates != NULL && pl_dynamo_index_updates_created(updates).len > 0)
        return pl_dynamo_invalid(
            request, P "Create global secondary index cannot be specified when updating WarmThroughput");
    if ((updates != NULL && pl_dynamo_index_updates_change_shape(updates)) || changes_throughput(request) ||
        has(request, "StreamSpecification"))
        return pl_dynamo_invalid(request, P "WarmThroughput must be the only operation in the request");
    return 0;
}

/* Some changes must stand alone. Of several such changes, the first one is reported. */
static int check_alone(struct pl_dynamo_request *request)
{
    static const struct {
        const char *member, *name;
    } alone[] = {
        { "SSESpecification", "Server-Side Encryption" },
        { "TableClass", "TableClass" },
        { "DeletionProtectionEnabled", "DeletionProtection" },
        { "ReplicaUpdates", "Replica" },
    };
    uint32_t changes = changes_throughput(request) + (index_updates(request) != NULL) +
                       has(request, "StreamSpecification") + asks(request, "OnDemandThroughput") +
                       asks(request, "WarmThroughput");
    int rc;

    for (size_t i = 0; i < sizeof alone / sizeof alone[0]; i++)
        changes += has(request, alone[i].member);
    for (size_t i = 0; i < sizeof alone / sizeof alone[0]; i++)
        if (has(request, alone[i].member) && changes > 1)
            return pl_dynamo_invalid(request, P "%s modification must be the only operation in the request",
                                     alone[i].name);
    rc = check_limits_alone(request);
    return rc != 0 ? rc : check_warm_alone(request);
}

/* Without this check the call would succeed and leave out a part of what it was asked. */
static int check_supported(struct pl_dynamo_request *request)
{
    static const char *const unsupported[] = { "GlobalTableSettingsReplicationMode",
                                               "DisassociationProtectionEnabled", "MultiAccountReplicaReady",
                                               "ReplicaTransitRoleArn", NULL };

    return pl_dynamo_check_absent(request, unsupported);
}

static int check_consistency(struct pl_dynamo_request *request)
{
    if (has(request, "GlobalTableWitnessUpdates") ||
        pl_bytes_equal(pl_dynamo_get_text(request->input, "MultiRegionConsistency"), pl_str("STRONG")))
        return pl_dynamo_invalid(request, P "MultiRegionConsistency STRONG and witnesses are not available "
                                            "here: only EVENTUAL is");
    if (has(request, "MultiRegionConsistency") && !has(request, "ReplicaUpdates"))
        return pl_dynamo_invalid(request, P "MultiRegionConsistency can only be given with ReplicaUpdates");
    return 0;
}

/* With the change to on demand, an index may be created or deleted, or a stream changed: none of them needs provisioned units. */
static int check_together(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *updates = index_updates(request);
    bool shapes = updates != NULL && pl_dynamo_index_updates_change_shape(updates);
    bool throughput = changes_throughput(request) ||
                      (updates != NULL && pl_dynamo_index_updates_change_throughput(updates));
    bool only_on_demand = wants_on_demand(request) && !has(request, "ProvisionedThroughput");

    if (has(request, "StreamSpecification") && throughput && !(only_on_demand && updates == NULL))
        return pl_dynamo_invalid(request, P "You cannot modify stream status while updating table IOPS");
    if (shapes && changes_throughput(request) && !only_on_demand)
        return pl_dynamo_invalid(request, P "You cannot create or delete index while updating table IOPS");
    if (shapes && has(request, "StreamSpecification"))
        return pl_dynamo_invalid(request, P "You cannot create or delete index while changing stream status");
    return 0;
}

/* ---- checks without the table ----------------------------------------------------------------------- */

static int refuse_units(struct pl_dynamo_request *request)
{
    return pl_dynamo_invalid(request, P "Neither ReadCapacityUnits nor WriteCapacityUnits can be specified "
                                        "when BillingMode is PAY_PER_REQUEST");
}

static int check_units(struct pl_dynamo_request *request)
{
    if (has(request, "ProvisionedThroughput") && wants_on_demand(request))
        return refuse_units(request);
    return pl_dynamo_throughput_check(request, pl_dynamo_get(request->input, "ProvisionedThroughput"));
}

static int check_view(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *stream = pl_dynamo_get(request->input, "StreamSpecification");
    bool enables, viewed;

    if (stream == NULL)
        return 0;
    enables = pl_dynamo_get_bool(stream, "StreamEnabled");
    viewed = pl_dynamo_get(stream, "StreamViewType") != NULL;
    if (enables && !viewed)
        return pl_dynamo_invalid(request, P "If stream is being enabled then UpdateViewType is required");
    if (!enables && viewed)
        return pl_dynamo_invalid(request,
                                 P "If stream is being disabled, then UpdateViewType must not be specified");
    return 0;
}

static int check_indexes(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *updates = index_updates(request);

    if (list_of(request, "GlobalSecondaryIndexUpdates") != NULL &&
        list_of(request, "VectorIndexUpdates") != NULL)
        return pl_dynamo_error(request, "LimitExceededException",
                               "Subscriber limit exceeded: A vector index and a global secondary index "
                               "cannot be changed simultaneously");
    return updates != NULL ? pl_dynamo_index_updates_check(request, updates) : 0;
}

static int check_settings(struct pl_dynamo_request *request)
{
    int rc = pl_dynamo_sse_check(request, pl_dynamo_get(request->input, "SSESpecification"));

    return rc != 0 ? rc
                   : pl_dynamo_table_class_check(request, pl_dynamo_get_text(request->input, "TableClass"));
}

static int check_request(struct pl_dynamo_request *request)
{
    static const pl_dynamo_check_fn checks[] = {
        check_supported, check_something_asked, check_alone, check_consistency, check_indexes,
        check_together,  check_units,           check_view,  check_settings,    NULL,
    };

    return pl_dynamo_check_each(request, checks);
}

/* ---- checks with the table -------------------------------------------------------------------------- */

/* While an index is being filled, the only change allowed is to delete it. */
static int check_changeable(struct pl_dynamo_request *request, const struct pl_table *table)
{
    const struct pl_dynamo_node *updates = index_updates(request);
    enum pl_dynamo_table_state state = pl_dynamo_table_state_for_change(table, request->context);

    if (updates != NULL && state == PL_DYNAMO_TABLE_UPDATING &&
        pl_dynamo_index_updates_give_up(table, updates))
        return 0;
    return pl_dynamo_check_idle(request, table);
}

static int check_new_throughput(struct pl_dynamo_request *request, const struct pl_table *table)
{
    const struct pl_dynamo_node *throughput = pl_dynamo_get(request->input, "ProvisionedThroughput");
    uint64_t reads = (uint64_t)pl_dynamo_get(throughput, "ReadCapacityUnits")->number;
    uint64_t writes = (uint64_t)pl_dynamo_get(throughput, "WriteCapacityUnits")->number;

    if (table->throughput.provisioned && table->throughput.read_units == reads &&
        table->throughput.write_units == writes && index_updates(request) == NULL)
        return pl_dynamo_invalid(
            request,
            "The provisioned throughput for the table will not change. The requested value equals the "
            "current "
            "value. Current ReadCapacityUnits provisioned for the table: %llu. Requested ReadCapacityUnits: "
            "%llu. "
            "Current WriteCapacityUnits provisioned for the table: %llu. Requested WriteCapacityUnits: %llu. "
            "Refer "
            "to the Amazon DynamoDB Developer Guide for current limits and how to request higher limits.",
            (unsigned long long)reads, (unsigned long long)reads, (unsigned long long)writes,
            (unsigned long long)writes);
    return 0;
}

static int check_throughput(struct pl_dynamo_request *request, const struct pl_table *table)
{
    bool given = has(request, "ProvisionedThroughput");
    bool on_demand = has(request, "BillingMode") ? wants_on_demand(request) : !table->throughput.provisioned;

    if (given && on_demand)
        return refuse_units(request);
    if (!on_demand && has(request, "BillingMode") && !given && !table->throughput.provisioned)
        return pl_dynamo_invalid(request,
                                 P "ProvisionedThroughput must be specified when BillingMode is PROVISIONED");
    if (given) {
        int rc = check_new_throughput(request, table);

        if (rc != 0)
            return rc;
    }
    if (!on_demand && !table->throughput.provisioned) {
        int rc = pl_dynamo_index_updates_check_all_given(request, table, index_updates(request));

        if (rc != 0)
            return rc;
    }
    return pl_dynamo_on_demand_check(request, pl_dynamo_get(request->input, "OnDemandThroughput"),
                                     pl_bytes(NULL, 0), !on_demand, true);
}

static int check_stream(struct pl_dynamo_request *request, const struct pl_table *table)
{
    const struct pl_dynamo_node *stream = pl_dynamo_get(request->input, "StreamSpecification");
    bool enables;

    if (stream == NULL)
        return 0;
    enables = pl_dynamo_get_bool(stream, "StreamEnabled");
    if (enables && table->stream != PL_STREAM_OFF)
        return pl_dynamo_invalid(request, "Table already has an enabled stream: TableName: %.*s",
                                 NAME(table->name));
    if (!enables && table->stream == PL_STREAM_OFF)
        return pl_dynamo_invalid(request, "Table has no stream to disable: TableName: %.*s",
                                 NAME(table->name));
    return 0;
}

/* `present` is the metadata of the present encryption; NULL: none. */
static int check_encryption_changes(struct pl_dynamo_request *request, const cJSON *present)
{
    const struct pl_dynamo_node *asked = pl_dynamo_get(request->input, "SSESpecification");
    struct pl_bytes key = pl_dynamo_get_text(asked, "KMSMasterKeyId");
    const cJSON *current = pl_json_get(present, "key");

    if (present == NULL && !pl_dynamo_get_bool(asked, "Enabled"))
        return pl_dynamo_invalid(request, P "Table is already encrypted by default");
    /* With another name of the same key, the table is encrypted again. */
    if (cJSON_IsString(current) && pl_bytes_equal(key, pl_str(current->valuestring)) && pl_dynamo_arn_is(key))
        return pl_dynamo_invalid(request, P "Table is already encrypted with given KMSMasterKeyId. Use "
                                            "KMSMasterKeyId parameter if you want to change Master Key");
    return 0;
}

/* Check the request against the table's metadata. */
static int check_metadata(struct pl_dynamo_request *request, const struct pl_table *table)
{
    const struct pl_dynamo_node *warm = pl_dynamo_get(request->input, "WarmThroughput");
    cJSON *metadata;
    int rc = 0;

    if (warm == NULL && !has(request, "SSESpecification"))
        return 0;
    metadata = pl_dynamo_metadata_read(table);
    if (metadata == NULL)
        return PL_ENOMEM;
    if (has(request, "SSESpecification"))
        rc = check_encryption_changes(request, pl_json_get(metadata, "sse"));
    if (rc == 0)
        rc = pl_dynamo_warm_change_check(request, warm, pl_bytes(NULL, 0),
                                         pl_dynamo_metadata_warm(metadata, table->throughput));
    cJSON_Delete(metadata);
    return rc;
}

static int check_against(struct pl_dynamo_request *request, const struct pl_table *table)
{
    int rc = check_changeable(request, table);

    if (rc == 0)
        rc = check_throughput(request, table);
    if (rc == 0)
        rc = check_stream(request, table);
    if (rc == 0)
        rc = check_metadata(request, table);
    if (rc == 0 && index_updates(request) != NULL)
        rc = pl_dynamo_index_updates_check_against(request, table, index_updates(request));
    return rc;
}

/* ---- the patch -------------------------------------------------------------------------------------- */

static void write_throughput(struct pl_dynamo_request *request, struct pl_buf *out)
{
    if (has(request, "ProvisionedThroughput")) {
        pl_buf_append_byte(out, ',');
        pl_dynamo_throughput_write(out, pl_dynamo_get(request->input, "ProvisionedThroughput"));
    } else if (wants_on_demand(request)) {
        pl_buf_append_bytes(out, pl_str(",\"throughput\":null"));
    }
}

static void write_stream(struct pl_dynamo_request *request, struct pl_buf *out)
{
    const struct pl_dynamo_node *stream = pl_dynamo_get(request->input, "StreamSpecification");

    if (stream == NULL)
        return;
    pl_buf_append_bytes(out, pl_str(",\"stream\":"));
    if (pl_dynamo_get_bool(stream, "StreamEnabled"))
        pl_json_write_string(out, pl_dynamo_stream_view(pl_dynamo_get_text(stream, "StreamViewType")));
    else
        pl_buf_append_bytes(out, pl_str("false"));
}

static void write_metadata(struct pl_dynamo_request *request, const struct pl_table *table,
                           struct pl_buf *out)
{
    const struct pl_dynamo_node *in = request->input, *stream = pl_dynamo_get(in, "StreamSpecification");
    struct pl_dynamo_metadata metadata = { .out = out, .patched = table, .now_ms = request->context->now_ms };

    pl_buf_append_bytes(out, pl_str(",\"dynamodb\":{"));
    pl_dynamo_metadata_write_limits(&metadata, in);
    pl_dynamo_metadata_write_indexes(&metadata, list_of(request, "GlobalSecondaryIndexUpdates"));
    if (wants_on_demand(request) && table->throughput.provisioned)
        pl_dynamo_metadata_write_time(&metadata, "on_demand_ms", request->context->now_ms);
    if (stream != NULL && table->stream != PL_STREAM_OFF)
        pl_dynamo_metadata_write_time(&metadata, "stream_ms", table->stream_created_ms);
    if (has(request, "TableClass"))
        pl_dynamo_metadata_write_text(&metadata, "table_class", pl_dynamo_get_text(in, "TableClass"));
    if (has(request, "SSESpecification"))
        pl_dynamo_metadata_write_sse(&metadata, pl_dynamo_get(in, "SSESpecification"));
    pl_buf_append_byte(out, '}');
}

static void write_patch(struct pl_dynamo_request *request, const struct pl_table *table, struct pl_buf *out)
{
    pl_buf_append_bytes(out, pl_str("{\"table\":"));
    pl_json_write_string(out, table->name);
    write_throughput(request, out);
    write_stream(request, out);
    if (has(request, "DeletionProtectionEnabled"))
        pl_buf_append_format(out, ",\"deletion_protection\":%s",
                             pl_dynamo_get_bool(request->input, "DeletionProtectionEnabled") ? "true"
                                                                                             : "false");
    pl_dynamo_index_updates_write(out, request->input, table, index_updates(request),
                                  wants_on_demand(request));
    write_metadata(request, table, out);
    pl_buf_append_byte(out, '}');
}

static int begin_update(struct pl_dynamo_request *request)
{
    const struct pl_table *table;
    int rc = check_request(request);

    if (rc == 0)
        rc = pl_dynamo_find_table(request, &table);
    if (rc == 0)
        rc = check_against(request, table);
    if (rc != 0)
        return rc;
    if (has(request, "ReplicaUpdates"))
        return pl_dynamo_replicas_begin(request, table);
    write_patch(request, table, &request->bytes);
    return pl_dynamo_alter(request, table);
}

static int finish_update(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *updates = index_updates(request);

    if (request->op.name == PL_OP_REGION_ALTER)
        return pl_dynamo_replicas_continue(request);
    if (request->op.name == PL_OP_ALTER)
        return pl_dynamo_describe(request, request->op.asked.table_name);
    pl_buf_append_bytes(&request->body, pl_str("{\"TableDescription\":"));
    if (has(request, "DeletionProtectionEnabled"))
        pl_dynamo_description_write(request, PL_DYNAMO_TABLE_AS_IT_IS);
    else
        pl_dynamo_description_write_updated(
            request, updates != NULL ? pl_dynamo_index_updates_created(updates) : pl_str(""));
    pl_buf_append_byte(&request->body, '}');
    return 0;
}

const struct pl_dynamo_call pl_dynamo_update_table = {
    .name = "UpdateTable", .input = &input, .begin = begin_update, .finish = finish_update
};
