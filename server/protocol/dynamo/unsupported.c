/* SPDX-License-Identifier: MIT */
#include "model/json/json.h"
#include "protocol/dynamo/call.h"
#include "protocol/dynamo/key_schema.h"
#include "protocol/dynamo/params.h"
#include "protocol/dynamo/settings.h"
#include "protocol/dynamo/tags.h"

#define P           PL_DYNAMO_INVALID
#define NAME(bytes) (int)(bytes).len, (bytes).data

/*
 * Features of AWS that this server does not have: streams to Kinesis, exports to S3,
 * policies. Tools ask for them after they have created a table. The answer is that there are none.
 */
static const struct pl_dynamo_shape nothing = { .kind = PL_DYNAMO_STRUCTURE, .name = "Input" };
static const struct pl_dynamo_member table_members[] = { { "TableName", &pl_dynamo_table_name, true } };
static const struct pl_dynamo_shape table_input = PL_DYNAMO_STRUCTURE_OF("Input", table_members);

static int say(struct pl_dynamo_request *request, const char *body)
{
    pl_buf_append_bytes(&request->body, pl_str(body));
    return 0;
}

/* ---- calls that are refused ------------------------------------------------------------------------- */

#define NO_EXPORT                                                                                            \
    "exports to S3 are not supported. Use perilune export --format s3, which writes that format to a folder"
#define NO_IMPORT "imports from S3 are not supported. Download the files, and use perilune import"
#define NO_KINESIS                                                                                           \
    "Kinesis destinations are not supported. Read the table's stream, or use a trigger with deliver"
#define NO_POLICY  "resource policies are not supported. Give each access key its permissions in --keys-file"
#define NO_SCALING "auto scaling is not supported. Use BillingMode PAY_PER_REQUEST, which has no limit"
#define REFUSAL(call, text) { "DynamoDB_20120810." call, call ": " text }

const char *pl_dynamo_unsupported_message(struct pl_bytes target)
{
    static const struct {
        const char *target, *message;
    } refusals[] = {
        REFUSAL("ExportTableToPointInTime", NO_EXPORT),
        REFUSAL("DescribeExport", NO_EXPORT),
        REFUSAL("ImportTable", NO_IMPORT),
        REFUSAL("DescribeImport", NO_IMPORT),
        REFUSAL("StartBulkPutItems", NO_IMPORT),
        REFUSAL("CancelBulkOperation", NO_IMPORT),
        REFUSAL("DescribeBulkOperation", NO_IMPORT),
        REFUSAL("ListBulkOperations", NO_IMPORT),
        REFUSAL("EnableKinesisStreamingDestination", NO_KINESIS),
        REFUSAL("DisableKinesisStreamingDestination", NO_KINESIS),
        REFUSAL("UpdateKinesisStreamingDestination", NO_KINESIS),
        REFUSAL("PutResourcePolicy", NO_POLICY),
        REFUSAL("DeleteResourcePolicy", NO_POLICY),
        REFUSAL("DescribeTableReplicaAutoScaling", NO_SCALING),
        REFUSAL("UpdateTableReplicaAutoScaling", NO_SCALING),
        REFUSAL("UpdateContributorInsights",
                "Contributor Insights is not supported. STATS with a table's name shows its hot keys"),
    };

    for (size_t i = 0; i < sizeof refusals / sizeof refusals[0]; i++)
        if (pl_bytes_equal(target, pl_str(refusals[i].target)))
            return refusals[i].message;
    return NULL;
}

/* ---- lists with nothing in them --------------------------------------------------------------------- */

static int list_exports(struct pl_dynamo_request *request)
{
    return say(request, "{\"ExportSummaries\":[]}");
}

static int list_imports(struct pl_dynamo_request *request)
{
    return say(request, "{\"ImportSummaryList\":[]}");
}

static int list_global_tables(struct pl_dynamo_request *request)
{
    return say(request, "{\"GlobalTables\":[]}");
}

const struct pl_dynamo_call pl_dynamo_list_exports = { .name = "ListExports",
                                                       .input = &nothing,
                                                       .begin = list_exports };
const struct pl_dynamo_call pl_dynamo_list_imports = { .name = "ListImports",
                                                       .input = &nothing,
                                                       .begin = list_imports };
const struct pl_dynamo_call pl_dynamo_list_global_tables = { .name = "ListGlobalTables",
                                                             .input = &nothing,
                                                             .begin = list_global_tables };

/* ---- the first version of global tables ------------------------------------------------------------- */

static int refuse_first_version(struct pl_dynamo_request *request)
{
    return pl_dynamo_invalid(request,
                             P "DynamoDB global tables version 2017.11.29 is not supported. Use "
                               "version 2019.11.21: UpdateTable with ReplicaUpdates, and DescribeTable");
}

const struct pl_dynamo_call pl_dynamo_create_global_table = { .name = "CreateGlobalTable",
                                                              .input = &nothing,
                                                              .begin = refuse_first_version };
const struct pl_dynamo_call pl_dynamo_describe_global_table = { .name = "DescribeGlobalTable",
                                                                .input = &nothing,
                                                                .begin = refuse_first_version };
const struct pl_dynamo_call pl_dynamo_describe_global_table_settings = {
    .name = "DescribeGlobalTableSettings", .input = &nothing, .begin = refuse_first_version
};
const struct pl_dynamo_call pl_dynamo_update_global_table = { .name = "UpdateGlobalTable",
                                                              .input = &nothing,
                                                              .begin = refuse_first_version };
const struct pl_dynamo_call pl_dynamo_update_global_table_settings = { .name = "UpdateGlobalTableSettings",
                                                                       .input = &nothing,
                                                                       .begin = refuse_first_version };

/* ---- around one table ------------------------------------------------------------------------------- */

static int describe_kinesis(struct pl_dynamo_request *request)
{
    const struct pl_table *table;
    int rc = pl_dynamo_find_table(request, &table);

    if (rc != 0)
        return rc;
    pl_buf_append_bytes(&request->body, pl_str("{\"TableName\":"));
    pl_json_write_string(&request->body, table->name);
    return say(request, ",\"KinesisDataStreamDestinations\":[]}");
}

const struct pl_dynamo_call pl_dynamo_describe_kinesis_streaming_destination = {
    .name = "DescribeKinesisStreamingDestination", .input = &table_input, .begin = describe_kinesis
};

static const struct pl_dynamo_member insights_members[] = {
    { "TableName", &pl_dynamo_table_name, true },
    { "IndexName", &pl_dynamo_index_name, false },
};
static const struct pl_dynamo_shape insights_input = PL_DYNAMO_STRUCTURE_OF("Input", insights_members);

static bool has_global_index(const struct pl_table *table, struct pl_bytes name)
{
    const struct pl_index *index = pl_table_index(table, name);

    return index != NULL && index->global;
}

static int describe_contributor_insights(struct pl_dynamo_request *request)
{
    struct pl_bytes index = pl_dynamo_get_text(request->input, "IndexName");
    const struct pl_table *table;
    int rc = pl_dynamo_find_table(request, &table);

    if (rc == 0 && index.data != NULL && !has_global_index(table, index))
        rc = pl_dynamo_error(request, "ResourceNotFoundException",
                             "Requested resource not found: Index: %.*s not found for table: %.*s",
                             NAME(index), NAME(table->name));
    if (rc != 0)
        return rc;
    pl_buf_append_bytes(&request->body, pl_str("{\"TableName\":"));
    pl_json_write_string(&request->body, table->name);
    if (index.data != NULL) {
        pl_buf_append_bytes(&request->body, pl_str(",\"IndexName\":"));
        pl_json_write_string(&request->body, index);
    }
    return say(request, ",\"ContributorInsightsStatus\":\"DISABLED\"}");
}

const struct pl_dynamo_call pl_dynamo_describe_contributor_insights = {
    .name = "DescribeContributorInsights", .input = &insights_input, .begin = describe_contributor_insights
};

static const struct pl_dynamo_member list_insights_members[] = { { "TableName", &pl_dynamo_table_name,
                                                                   false } };
static const struct pl_dynamo_shape list_insights_input =
    PL_DYNAMO_STRUCTURE_OF("Input", list_insights_members);

static int list_contributor_insights(struct pl_dynamo_request *request)
{
    const struct pl_table *table;
    int rc = pl_dynamo_get(request->input, "TableName") != NULL ? pl_dynamo_find_table(request, &table) : 0;

    return rc != 0 ? rc : say(request, "{\"ContributorInsightsSummaries\":[]}");
}

const struct pl_dynamo_call pl_dynamo_list_contributor_insights = { .name = "ListContributorInsights",
                                                                    .input = &list_insights_input,
                                                                    .begin = list_contributor_insights };

static const struct pl_dynamo_member policy_members[] = { { "ResourceArn", &pl_dynamo_resource_arn, true } };
static const struct pl_dynamo_shape policy_input = PL_DYNAMO_STRUCTURE_OF("Input", policy_members);

static int get_resource_policy(struct pl_dynamo_request *request)
{
    struct pl_bytes arn = pl_dynamo_get_text(request->input, "ResourceArn");
    struct pl_dynamo_resource resource;
    int rc = pl_dynamo_find_resource(request, &resource);

    if (rc != 0)
        return rc;
    if (resource.table == NULL)
        return pl_dynamo_error(
            request, "ResourceNotFoundException", "Requested resource not found: %s: %.*s not found",
            resource.is_stream ? "Stream" : "Table", NAME(resource.is_stream ? arn : resource.table_name));
    return pl_dynamo_error(request, "PolicyNotFoundException",
                           "Resource-based policy not found for the provided ResourceArn: %.*s", NAME(arn));
}

const struct pl_dynamo_call pl_dynamo_get_resource_policy = { .name = "GetResourcePolicy",
                                                              .input = &policy_input,
                                                              .begin = get_resource_policy };
