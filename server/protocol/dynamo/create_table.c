/* SPDX-License-Identifier: MIT */
#include "model/json/json.h"
#include "protocol/dynamo/call.h"
#include "protocol/dynamo/description.h"
#include "protocol/dynamo/index_input.h"
#include "protocol/dynamo/leniency.h"
#include "protocol/dynamo/metadata.h"
#include "protocol/dynamo/params.h"
#include "protocol/dynamo/settings.h"
#include "protocol/dynamo/table_shapes.h"
#include "protocol/dynamo/tags.h"
#include "protocol/dynamo/vector_index.h"

#define P           PL_DYNAMO_INVALID
#define NAME(bytes) (int)(bytes).len, (bytes).data

static const struct pl_dynamo_shape migration_names = { .kind = PL_DYNAMO_LIST,
                                                        .element = &pl_dynamo_string };
static const struct pl_dynamo_member members[] = {
    { "TableName", &pl_dynamo_table_name, false }, /* its absence has another sentence */
    { "AttributeDefinitions", &pl_dynamo_attribute_definitions, true },
    { "KeySchema", &pl_dynamo_key_schema, true },
    { "BillingMode", &pl_dynamo_billing_mode, false },
    { "ProvisionedThroughput", &pl_dynamo_throughput, false },
    { "GlobalSecondaryIndexes", &pl_dynamo_global_indexes, false },
    { "LocalSecondaryIndexes", &pl_dynamo_local_indexes, false },
    { "StreamSpecification", &pl_dynamo_stream_specification, false },
    { "SSESpecification", &pl_dynamo_sse_specification, false },
    { "Tags", &pl_dynamo_tags, false },
    { "TableClass", &pl_dynamo_string, false },
    { "DeletionProtectionEnabled", &pl_dynamo_boolean, false },
    { "OnDemandThroughput", &pl_dynamo_on_demand_throughput, false },
    { "WarmThroughput", &pl_dynamo_warm_throughput, false },
    { "VectorIndexes", &pl_dynamo_vector_indexes, false },
    { "ResourcePolicy", &pl_dynamo_string, false },
    { "GlobalTableSettingsReplicationMode", &pl_dynamo_string, false },
    { "GlobalTableSourceArn", &pl_dynamo_string, false },
    { "PeriluneMigrations", &migration_names, false },
};
static const struct pl_dynamo_shape input = PL_DYNAMO_STRUCTURE_OF("CreateTableInput", members);

/* ---- checks ----------------------------------------------------------------------------------------- */

static bool is_provisioned(const struct pl_dynamo_node *request_input)
{
    return !pl_bytes_equal(pl_dynamo_get_text(request_input, "BillingMode"), pl_str("PAY_PER_REQUEST"));
}

static void drop_throughput(struct pl_dynamo_request *request, const struct pl_dynamo_node *structure)
{
    const struct pl_dynamo_node *throughput = pl_dynamo_get(structure, "ProvisionedThroughput");

    for (uint32_t i = 0; throughput != NULL && i < structure->shape->member_count; i++)
        if (structure->members[i] == throughput &&
            pl_dynamo_leniency_accepts(request->context->leniency, PL_DYNAMO_UNUSED_THROUGHPUT))
            structure->members[i] = NULL;
}

/* A lenient server goes on as if a table on demand and its indexes had named no throughput. */
static int drop_unused_throughput(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *indexes = pl_dynamo_get(request->input, "GlobalSecondaryIndexes");

    if (is_provisioned(request->input))
        return 0;
    drop_throughput(request, request->input);
    for (const struct pl_dynamo_node *at = indexes == NULL ? NULL : indexes->first; at != NULL; at = at->next)
        drop_throughput(request, at);
    return 0;
}

static int check_throughput(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *throughput = pl_dynamo_get(request->input, "ProvisionedThroughput");

    if (is_provisioned(request->input) && throughput == NULL)
        return pl_dynamo_invalid(request, P "ReadCapacityUnits and WriteCapacityUnits must both be specified "
                                            "when BillingMode is PROVISIONED");
    if (!is_provisioned(request->input) && throughput != NULL)
        return pl_dynamo_invalid(request,
                                 P "Neither ReadCapacityUnits nor WriteCapacityUnits can be specified "
                                   "when BillingMode is PAY_PER_REQUEST");
    return pl_dynamo_throughput_check(request, throughput);
}

static int check_keys(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *attributes = pl_dynamo_get(request->input, "AttributeDefinitions");
    int rc;

    if (attributes->count == 0)
        return pl_dynamo_invalid(request, "Invalid KeySchema: Some index key attribute have no definition");
    rc = pl_dynamo_attributes_check(request, attributes);
    return rc != 0
               ? rc
               : pl_dynamo_key_schema_check(request, attributes, pl_dynamo_get(request->input, "KeySchema"));
}

/* Which attributes the indexes' keys have. */
static int check_index_keys(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *attributes = pl_dynamo_get(request->input, "AttributeDefinitions");
    const struct pl_dynamo_node *locals = pl_dynamo_get(request->input, "LocalSecondaryIndexes");
    const struct pl_dynamo_node *globals = pl_dynamo_get(request->input, "GlobalSecondaryIndexes");
    int rc = 0;

    if (locals != NULL && locals->count == 0)
        return pl_dynamo_invalid(request, P "List of LocalSecondaryIndexes is empty");
    if (globals != NULL && globals->count == 0)
        return pl_dynamo_invalid(request, P "List of GlobalSecondaryIndexes is empty");
    for (const struct pl_dynamo_node *at = locals != NULL ? locals->first : NULL; rc == 0 && at != NULL;
         at = at->next)
        rc = pl_dynamo_key_schema_check(request, attributes, pl_dynamo_get(at, "KeySchema"));
    for (const struct pl_dynamo_node *at = globals != NULL ? globals->first : NULL; rc == 0 && at != NULL;
         at = at->next)
        rc = pl_dynamo_global_keys_check(request, attributes, pl_dynamo_get(at, "KeySchema"));
    return rc;
}

static int refuse_many_local(struct pl_dynamo_request *request)
{
    return pl_dynamo_invalid(request, P "Number of LocalSecondaryIndexes exceeds per-table limit of %d",
                             PL_LOCAL_INDEXES_MAX);
}

static int refuse_many_global(struct pl_dynamo_request *request)
{
    return pl_dynamo_invalid(request, P "GlobalSecondaryIndex count exceeds the per-table limit of %d",
                             PL_GLOBAL_INDEXES_MAX);
}

/* DynamoDB counts the indexes late. But the checks before that are slow with a list that is far too long. */
static int check_far_too_many_indexes(struct pl_dynamo_request *request)
{
    enum { CHECKED_INDEXES_MAX = 100 };
    const struct pl_dynamo_node *locals = pl_dynamo_get(request->input, "LocalSecondaryIndexes");
    const struct pl_dynamo_node *globals = pl_dynamo_get(request->input, "GlobalSecondaryIndexes");

    if (locals != NULL && locals->count > CHECKED_INDEXES_MAX)
        return refuse_many_local(request);
    return globals != NULL && globals->count > CHECKED_INDEXES_MAX ? refuse_many_global(request) : 0;
}

static int check_local_indexes(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *indexes = pl_dynamo_get(request->input, "LocalSecondaryIndexes");
    int rc = 0;

    if (indexes == NULL)
        return 0;
    for (const struct pl_dynamo_node *at = indexes->first; rc == 0 && at != NULL; at = at->next)
        rc = pl_dynamo_local_index_check(request, pl_dynamo_get(request->input, "KeySchema"), at);
    if (rc == 0 && indexes->count > PL_LOCAL_INDEXES_MAX)
        rc = refuse_many_local(request);
    return rc;
}

static int check_index_throughput(struct pl_dynamo_request *request, const struct pl_dynamo_node *index)
{
    bool given = pl_dynamo_get(index, "ProvisionedThroughput") != NULL;
    struct pl_bytes name = pl_dynamo_get_text(index, "IndexName");

    if (is_provisioned(request->input) && !given)
        return pl_dynamo_invalid(request, P "ProvisionedThroughput is not specified for index: %.*s",
                                 NAME(name));
    if (!is_provisioned(request->input) && given)
        return pl_dynamo_invalid(request,
                                 P "ProvisionedThroughput should not be specified for index: %.*s when "
                                   "BillingMode is PAY_PER_REQUEST",
                                 NAME(name));
    return pl_dynamo_index_limits_check(request, index);
}

static int check_global_indexes(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *indexes = pl_dynamo_get(request->input, "GlobalSecondaryIndexes");
    int rc = 0;

    if (indexes == NULL)
        return 0;
    for (const struct pl_dynamo_node *at = indexes->first; rc == 0 && at != NULL; at = at->next) {
        rc = check_index_throughput(request, at);
        if (rc == 0)
            rc = pl_dynamo_projection_check(request, at);
    }
    if (rc == 0 && indexes->count > PL_GLOBAL_INDEXES_MAX)
        rc = refuse_many_global(request);
    return rc;
}

static int check_vector_indexes(struct pl_dynamo_request *request)
{
    return pl_dynamo_vector_indexes_check(request, is_provisioned(request->input));
}

enum index_kind { LOCAL, GLOBAL, VECTOR };

/* The indexes of all kinds, one after the other. */
struct indexes {
    const struct pl_dynamo_node *next[VECTOR + 1];
    enum index_kind kind; /* of the one that next_index() has returned */
};

static struct indexes all_indexes(const struct pl_dynamo_node *request_input)
{
    const struct pl_dynamo_node *local = pl_dynamo_get(request_input, "LocalSecondaryIndexes");
    const struct pl_dynamo_node *global = pl_dynamo_get(request_input, "GlobalSecondaryIndexes");
    const struct pl_dynamo_node *vector = pl_dynamo_get(request_input, "VectorIndexes");

    return (struct indexes){ .next = { local != NULL ? local->first : NULL,
                                       global != NULL ? global->first : NULL,
                                       vector != NULL ? vector->first : NULL } };
}

static const struct pl_dynamo_node *next_index(struct indexes *indexes)
{
    const struct pl_dynamo_node *at;

    while (indexes->kind < VECTOR && indexes->next[indexes->kind] == NULL)
        indexes->kind++;
    at = indexes->next[indexes->kind];
    if (at != NULL)
        indexes->next[indexes->kind] = at->next;
    return at;
}

static int check_index_names(struct pl_dynamo_request *request)
{
    struct indexes outer = all_indexes(request->input), inner;
    const struct pl_dynamo_node *one, *other;

    while ((one = next_index(&outer)) != NULL) {
        struct pl_bytes name = pl_dynamo_get_text(one, "IndexName");

        for (inner = all_indexes(request->input); (other = next_index(&inner)) != one;)
            if (pl_bytes_equal(pl_dynamo_get_text(other, "IndexName"), name))
                return pl_dynamo_invalid(request, P "Duplicate index name: %.*s", NAME(name));
    }
    return 0;
}

static bool is_used(const struct pl_dynamo_node *request_input, struct pl_bytes name)
{
    struct indexes indexes = all_indexes(request_input);
    const struct pl_dynamo_node *index;

    if (pl_dynamo_keys_have(pl_dynamo_get(request_input, "KeySchema"), name))
        return true;
    while ((index = next_index(&indexes)) != NULL)
        if (pl_dynamo_keys_have(pl_dynamo_get(index, indexes.kind == VECTOR ? "SearchSchema" : "KeySchema"),
                                name))
            return true;
    return false;
}

static void write_used(struct pl_buf *out, const struct pl_dynamo_node *request_input)
{
    const struct pl_dynamo_node *attributes = pl_dynamo_get(request_input, "AttributeDefinitions");
    bool first = true;

    pl_buf_append_byte(out, '[');
    for (const struct pl_dynamo_node *at = attributes->first; at != NULL; at = at->next) {
        struct pl_bytes name = pl_dynamo_get_text(at, "AttributeName");

        if (!is_used(request_input, name))
            continue;
        pl_buf_append(out, ", ", first ? 0 : 2);
        pl_buf_append_bytes(out, name);
        first = false;
    }
    pl_buf_append_byte(out, ']');
}

static int refuse_unused(struct pl_dynamo_request *request)
{
    struct pl_buf text = { 0 };
    int rc;

    pl_buf_append_bytes(&text, pl_str("AttributeDefinitions: "));
    pl_dynamo_names_write(&text, pl_dynamo_get(request->input, "AttributeDefinitions"), "AttributeName");
    pl_buf_append_bytes(&text, pl_str(", keys used: "));
    write_used(&text, request->input);
    rc = pl_buf_status(&text);
    if (rc == 0)
        rc = pl_dynamo_invalid(request, P "Some AttributeDefinitions are not used. %.*s", (int)text.len,
                               text.data);
    pl_buf_deinit(&text);
    return rc;
}

static int check_attributes_used(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *attributes = pl_dynamo_get(request->input, "AttributeDefinitions");
    struct indexes indexes = all_indexes(request->input);
    bool has_indexes = next_index(&indexes) != NULL;

    for (const struct pl_dynamo_node *at = attributes->first; at != NULL; at = at->next) {
        if (is_used(request->input, pl_dynamo_get_text(at, "AttributeName")))
            continue;
        if (has_indexes)
            return pl_dynamo_leniency_accepts(request->context->leniency, PL_DYNAMO_UNUSED_ATTRIBUTES)
                       ? 0
                       : refuse_unused(request);
        return pl_dynamo_invalid(request,
                                 P "Number of attributes in KeySchema does not exactly match number of "
                                   "attributes defined in AttributeDefinitions");
    }
    return 0;
}

static int check_stream(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *stream = pl_dynamo_get(request->input, "StreamSpecification");
    bool viewed, enabled;

    if (stream == NULL)
        return 0;
    viewed = pl_dynamo_get(stream, "StreamViewType") != NULL;
    enabled = pl_dynamo_get_bool(stream, "StreamEnabled");
    if (enabled && !viewed)
        return pl_dynamo_invalid(request, P
                                 "Table is being created with a stream enabled, UpdateViewType is required");
    if (!enabled && viewed)
        return pl_dynamo_invalid(
            request,
            P "Table is being created with a stream disabled, UpdateViewType should not be specified");
    return 0;
}

/* Refuse what this server does not have: the table would not be as requested. */
static int check_here(struct pl_dynamo_request *request)
{
    static const char *const unsupported[] = { "ResourcePolicy", "GlobalTableSourceArn",
                                               "GlobalTableSettingsReplicationMode", NULL };

    return pl_dynamo_check_absent(request, unsupported);
}

static int check_settings(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *in = request->input;
    int rc = pl_dynamo_sse_check(request, pl_dynamo_get(in, "SSESpecification"));

    if (rc == 0)
        rc = pl_dynamo_table_class_check(request, pl_dynamo_get_text(in, "TableClass"));
    if (rc == 0)
        rc = pl_dynamo_on_demand_check(request, pl_dynamo_get(in, "OnDemandThroughput"), pl_bytes(NULL, 0),
                                       is_provisioned(in), false);
    if (rc == 0)
        rc = pl_dynamo_warm_check(request, pl_dynamo_get(in, "WarmThroughput"), pl_bytes(NULL, 0),
                                  pl_dynamo_get(in, "ProvisionedThroughput"));
    return rc;
}

static int check_tags(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *tags = pl_dynamo_get(request->input, "Tags");

    return tags != NULL ? pl_dynamo_tags_check(request, tags) : 0;
}

static int check(struct pl_dynamo_request *request)
{
    static const pl_dynamo_check_fn checks[] = {
        check_far_too_many_indexes,
        check_tags,
        drop_unused_throughput,
        check_throughput,
        check_keys,
        check_index_keys,
        check_vector_indexes,
        check_attributes_used,
        check_local_indexes,
        check_global_indexes,
        check_index_names,
        check_stream,
        check_settings,
        check_here,
        NULL,
    };

    return pl_dynamo_check_each(request, checks);
}

/* ---- the definition --------------------------------------------------------------------------------- */

static void write_indexes(struct pl_buf *out, const struct pl_dynamo_node *in)
{
    const struct pl_dynamo_node *attributes = pl_dynamo_get(in, "AttributeDefinitions"), *index;
    struct indexes indexes = all_indexes(in);
    bool first = true;

    pl_buf_append_bytes(out, pl_str(",\"indexes\":{"));
    while ((index = next_index(&indexes)) != NULL) {
        pl_buf_append(out, ",", !first);
        if (indexes.kind == VECTOR)
            pl_dynamo_vector_index_write(out, attributes, index);
        else
            pl_dynamo_index_write(out, attributes, index, indexes.kind == LOCAL);
        first = false;
    }
    pl_buf_append_byte(out, '}');
}

static void write_metadata(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *in = request->input;
    struct pl_dynamo_metadata metadata = { .out = &request->bytes };

    pl_buf_append_bytes(metadata.out, pl_str(",\"dynamodb\":{"));
    pl_dynamo_metadata_write_limits(&metadata, in);
    pl_dynamo_metadata_write_indexes(&metadata, pl_dynamo_get(in, "GlobalSecondaryIndexes"));
    if (!is_provisioned(in))
        pl_dynamo_metadata_write_time(&metadata, "on_demand_ms", request->context->now_ms);
    if (pl_dynamo_get(in, "TableClass") != NULL)
        pl_dynamo_metadata_write_text(&metadata, "table_class", pl_dynamo_get_text(in, "TableClass"));
    if (pl_dynamo_get(in, "SSESpecification") != NULL &&
        pl_dynamo_get_bool(pl_dynamo_get(in, "SSESpecification"), "Enabled"))
        pl_dynamo_metadata_write_sse(&metadata, pl_dynamo_get(in, "SSESpecification"));
    if (pl_dynamo_get(in, "Tags") != NULL)
        pl_dynamo_metadata_write_tags(&metadata, "tags", pl_dynamo_get(in, "Tags"));
    pl_buf_append_byte(metadata.out, '}');
}

/* A migration that has only a name counts as finished. */
static void write_migrations(struct pl_buf *out, const struct pl_dynamo_node *names)
{
    if (names == NULL || names->first == NULL)
        return;
    pl_buf_append_bytes(out, pl_str(",\"migrations\":["));
    for (const struct pl_dynamo_node *name = names->first; name != NULL; name = name->next) {
        pl_buf_append_bytes(out, pl_str("{\"name\":"));
        pl_json_write_string(out, name->text);
        pl_buf_append_bytes(out, pl_str(name->next != NULL ? "}," : "}]"));
    }
}

static void write_definition(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *in = request->input, *stream = pl_dynamo_get(in, "StreamSpecification");
    struct pl_buf *out = &request->bytes;

    pl_buf_append_bytes(out, pl_str("{\"table\":"));
    pl_json_write_string(out, pl_dynamo_table_named(request, pl_dynamo_get_text(in, "TableName")));
    pl_buf_append_byte(out, ',');
    pl_dynamo_keys_write(out, pl_dynamo_get(in, "AttributeDefinitions"), pl_dynamo_get(in, "KeySchema"),
                         false);
    if (is_provisioned(in)) {
        pl_buf_append_byte(out, ',');
        pl_dynamo_throughput_write(out, pl_dynamo_get(in, "ProvisionedThroughput"));
    }
    if (stream != NULL && pl_dynamo_get_bool(stream, "StreamEnabled")) {
        pl_buf_append_bytes(out, pl_str(",\"stream\":"));
        pl_json_write_string(out, pl_dynamo_stream_view(pl_dynamo_get_text(stream, "StreamViewType")));
    }
    if (pl_dynamo_get_bool(in, "DeletionProtectionEnabled"))
        pl_buf_append_bytes(out, pl_str(",\"deletion_protection\":true"));
    write_migrations(out, pl_dynamo_get(in, "PeriluneMigrations"));
    write_indexes(out, in);
    write_metadata(request);
    pl_buf_append_byte(out, '}');
}

static int begin_create(struct pl_dynamo_request *request)
{
    int rc = check(request);

    if (rc != 0)
        return rc;
    write_definition(request);
    rc = pl_buf_status(&request->bytes);
    if (rc != 0)
        return rc;
    pl_dynamo_operation(request, PL_OP_CREATE);
    request->op.asked.definition = pl_buf_view(&request->bytes);
    return PL_DYNAMO_GO_ON;
}

/* The table is created, and then described. It is ready at once, but clients expect to wait for it. */
static int finish_create(struct pl_dynamo_request *request)
{
    if (request->op.name == PL_OP_CREATE)
        return pl_dynamo_describe(
            request, pl_dynamo_table_named(request, pl_dynamo_get_text(request->input, "TableName")));
    pl_buf_append_bytes(&request->body, pl_str("{\"TableDescription\":"));
    pl_dynamo_description_write(request, PL_DYNAMO_TABLE_CREATING);
    pl_buf_append_byte(&request->body, '}');
    return 0;
}

const struct pl_dynamo_call pl_dynamo_create_table = {
    .name = "CreateTable", .input = &input, .begin = begin_create, .finish = finish_create
};
