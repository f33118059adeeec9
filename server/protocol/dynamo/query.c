/* SPDX-License-Identifier: MIT */
#include "model/json/json.h"
#include "protocol/dynamo/call.h"
#include "protocol/dynamo/consumed.h"
#include "protocol/dynamo/legacy.h"
#include "protocol/dynamo/params.h"
#include "protocol/dynamo/rules.h"
#include "protocol/dynamo/wrong_value.h"

/* Query and Scan. Rows are written as they are found, and the counts after them. */

enum { SEGMENTS_MAX = 1000000 };

static const char *const selects[] = { "SPECIFIC_ATTRIBUTES", "COUNT", "ALL_ATTRIBUTES",
                                       "ALL_PROJECTED_ATTRIBUTES", NULL };
static const struct pl_dynamo_shape select = { .kind = PL_DYNAMO_STRING, .words = selects };
static const struct pl_dynamo_shape page_limit = {
    .kind = PL_DYNAMO_INTEGER, .has_min = true, .min = 1, .newer_min = true
};
static const struct pl_dynamo_shape segment = {
    .kind = PL_DYNAMO_INTEGER, .has_min = true, .min = 0, .max = SEGMENTS_MAX - 1, .newer_min = true
};
static const struct pl_dynamo_shape total_segments = {
    .kind = PL_DYNAMO_INTEGER, .has_min = true, .min = 1, .max = SEGMENTS_MAX, .newer_min = true
};

static const struct pl_dynamo_member query_members[] = {
    { "TableName", &pl_dynamo_table_name, true },
    { "IndexName", &pl_dynamo_index_name, false },
    { "Select", &select, false },
    { "Limit", &page_limit, false },
    { "ReturnConsumedCapacity", &pl_dynamo_report, false },
    { "AttributesToGet", &pl_dynamo_attribute_names, false },
    { "ConsistentRead", &pl_dynamo_boolean, false },
    { "KeyConditions", &pl_dynamo_conditions, false },
    { "QueryFilter", &pl_dynamo_conditions, false },
    { "ConditionalOperator", &pl_dynamo_conditional_operator, false },
    { "ScanIndexForward", &pl_dynamo_boolean, false },
    { "ExclusiveStartKey", &pl_dynamo_item, false },
    { "ProjectionExpression", &pl_dynamo_string, false },
    { "FilterExpression", &pl_dynamo_string, false },
    { "KeyConditionExpression", &pl_dynamo_string, false },
    { "ExpressionAttributeNames", &pl_dynamo_names, false },
    { "ExpressionAttributeValues", &pl_dynamo_values, false },
};
static const struct pl_dynamo_shape query_input = PL_DYNAMO_STRUCTURE_OF("QueryInput", query_members);

static const struct pl_dynamo_member scan_members[] = {
    { "TableName", &pl_dynamo_table_name, true },
    { "IndexName", &pl_dynamo_index_name, false },
    { "Limit", &page_limit, false },
    { "Segment", &segment, false },
    { "TotalSegments", &total_segments, false },
    { "ReturnConsumedCapacity", &pl_dynamo_report, false },
    { "Select", &select, false },
    { "AttributesToGet", &pl_dynamo_attribute_names, false },
    { "ConsistentRead", &pl_dynamo_boolean, false },
    { "ScanFilter", &pl_dynamo_conditions, false },
    { "ConditionalOperator", &pl_dynamo_conditional_operator, false },
    { "ExclusiveStartKey", &pl_dynamo_item, false },
    { "ProjectionExpression", &pl_dynamo_string, false },
    { "FilterExpression", &pl_dynamo_string, false },
    { "ExpressionAttributeNames", &pl_dynamo_names, false },
    { "ExpressionAttributeValues", &pl_dynamo_values, false },
};
static const struct pl_dynamo_shape scan_input = PL_DYNAMO_STRUCTURE_OF("ScanInput", scan_members);

static const char *const query_expressions[] = { "ProjectionExpression", "FilterExpression",
                                                 "KeyConditionExpression", NULL };
static const char *const query_legacy[] = { "AttributesToGet", "QueryFilter", "ConditionalOperator",
                                            "KeyConditions", NULL };
static const char *const query_with_values[] = { "FilterExpression", "KeyConditionExpression", NULL };
static const struct pl_dynamo_params query_params = {
    .expressions = query_expressions,
    .legacy = query_legacy,
    .with_values = query_with_values,
    .values_missing = "FilterExpression and KeyConditionExpression are null"
};

/* KeyConditions may stand beside the expressions that filter and project, as object mappers send them. */
static const char *const other_legacy[] = { "AttributesToGet", "QueryFilter", "ConditionalOperator", NULL };
static const struct pl_dynamo_params key_conditions_params = {
    .expressions = query_expressions,
    .legacy = other_legacy,
    .with_values = query_with_values,
    .values_missing = "FilterExpression and KeyConditionExpression are null"
};

static const char *const scan_expressions[] = { "ProjectionExpression", "FilterExpression", NULL };
static const char *const scan_legacy[] = { "AttributesToGet", "ScanFilter", "ConditionalOperator", NULL };
static const char *const scan_with_values[] = { "FilterExpression", NULL };
static const struct pl_dynamo_params scan_params = { .expressions = scan_expressions,
                                                     .legacy = scan_legacy,
                                                     .with_values = scan_with_values,
                                                     .values_missing = "FilterExpression is null" };

/* ---- the operation ---------------------------------------------------------------------------------- */

static int take_start_key(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *key = pl_dynamo_get(request->input, "ExclusiveStartKey");

    if (key == NULL)
        return 0;
    if (key->rc != 0)
        return pl_dynamo_refuse_start_key(request, key);
    request->op.asked.walk.has_start_key = true;
    request->op.asked.walk.start_key = pl_dynamo_node_item(key, &request->bytes);
    return 0;
}

static enum pl_select select_asked(const struct pl_dynamo_node *input)
{
    static const enum pl_select values[] = { PL_SELECT_SPECIFIC, PL_SELECT_COUNT, PL_SELECT_ALL,
                                             PL_SELECT_ALL_PROJECTED };
    struct pl_bytes text = pl_dynamo_get_text(input, "Select");

    return text.data == NULL ? PL_SELECT_DEFAULT : values[pl_dynamo_word(text, selects)];
}

/* The engine refuses the same, but later than DynamoDB does and in other words. */
static int check_select(struct pl_dynamo_request *request)
{
    const struct pl_asked *asked = &request->op.asked;
    const char *projection = asked->projection_text.data != NULL ? "ProjectionExpression" : "AttributesToGet";
    bool projects = pl_dynamo_has(request->input, projection);
    struct pl_bytes chosen = asked->walk.select == PL_SELECT_COUNT
                                 ? pl_str("only the Count")
                                 : pl_dynamo_get_text(request->input, "Select");

    if (projects && asked->walk.select != PL_SELECT_SPECIFIC)
        return pl_dynamo_invalid(request,
                                 PL_DYNAMO_ONE_ERROR "Cannot specify the %s when choosing to get %.*s",
                                 projection, (int)chosen.len, chosen.data);
    if (!projects && asked->walk.select == PL_SELECT_SPECIFIC)
        return pl_dynamo_invalid(request, PL_DYNAMO_ONE_ERROR
                                 "Must specify the AttributesToGet or ProjectionExpression when choosing to "
                                 "get SPECIFIC_ATTRIBUTES");
    if (asked->walk.select == PL_SELECT_ALL_PROJECTED && asked->walk.index_name.len == 0)
        return pl_dynamo_invalid(
            request,
            PL_DYNAMO_ONE_ERROR "ALL_PROJECTED_ATTRIBUTES can be used only when Querying using an IndexName");
    return 0;
}

static int write_row(struct pl_operation *op, struct pl_item item)
{
    struct pl_dynamo_request *request = pl_dynamo_request_of(op);

    pl_buf_append(&request->body, ",", request->row_count++ > 0);
    pl_json_write_item(&request->body, PL_JSON_TYPED, item);
    return pl_buf_status(&request->body);
}

static void take_words(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *input = request->input, *limit = pl_dynamo_get(input, "Limit");
    struct pl_operation *op = &request->op;

    op->row = write_row;
    op->asked.table_name = pl_dynamo_table_named(request, pl_dynamo_get_text(input, "TableName"));
    op->asked.walk.index_name = pl_dynamo_get_text(input, "IndexName");
    op->asked.walk.select = select_asked(input);
    op->asked.walk.limit = limit != NULL ? (uint32_t)limit->number : 0;
    op->asked.consistent = pl_dynamo_get_bool(input, "ConsistentRead");
    op->asked.report = pl_dynamo_report_asked(input);
    op->asked.projection_text = pl_dynamo_get_text(input, "ProjectionExpression");
    op->asked.filter_text = pl_dynamo_get_text(input, "FilterExpression");
}

static int begin_walk(struct pl_dynamo_request *request, enum pl_operation_name name,
                      const struct pl_dynamo_params *params, const char *filter)
{
    const struct pl_dynamo_node *input = request->input;
    struct pl_operation *op = &request->op;
    int rc = pl_dynamo_params_check(request, input, params);

    if (rc != 0)
        return rc;
    pl_dynamo_operation(request, name);
    take_words(request);
    if (op->asked.walk.select != PL_SELECT_DEFAULT && !pl_dynamo_is_native_table(request))
        rc = check_select(request);
    if (rc == 0)
        rc = pl_dynamo_legacy_filter(request, input, filter, op);
    if (rc == 0)
        rc = pl_dynamo_legacy_projection(request, input, op);
    return rc != 0 ? rc : pl_dynamo_params_take(request, input, &op->arena, &op->asked.params);
}

static int go_on(struct pl_dynamo_request *request, int rc)
{
    if (rc == 0)
        rc = take_start_key(request);
    if (rc != 0)
        return rc;
    pl_buf_append_bytes(&request->body, request->op.asked.walk.select == PL_SELECT_COUNT
                                            ? pl_str("{")
                                            : pl_str("{\"Items\":["));
    return PL_DYNAMO_GO_ON;
}

/* What else is mixed is told with the KeyConditions. */
static const struct pl_dynamo_params *params_of(const struct pl_dynamo_node *query)
{
    bool mixed = pl_dynamo_get(query, "KeyConditionExpression") != NULL;

    for (uint32_t i = 0; other_legacy[i] != NULL; i++)
        mixed = mixed || pl_dynamo_get(query, other_legacy[i]) != NULL;
    return mixed ? &query_params : &key_conditions_params;
}

/* Such a query has no LastEvaluatedKey when its last row fills the Limit. */
static bool looks_ahead(const struct pl_dynamo_request *request)
{
    const struct pl_operation *op = &request->op;

    return op->asked.walk.limit > 0 && !op->asked.walk.descending && op->asked.filter_text.data == NULL &&
           op->plan.filter == NULL && !pl_dynamo_is_native_table(request);
}

static int begin_query(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *forward = pl_dynamo_get(request->input, "ScanIndexForward");
    int rc = begin_walk(request, PL_OP_QUERY, params_of(request->input), "QueryFilter");

    if (rc != 0)
        return rc;
    request->op.asked.walk.descending = forward != NULL && forward->number == 0;
    request->op.asked.walk.looks_ahead = looks_ahead(request);
    request->op.asked.key_condition_text = pl_dynamo_get_text(request->input, "KeyConditionExpression");
    return go_on(request, pl_dynamo_legacy_keys(request, request->input, &request->op));
}

static int take_segment(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *at = pl_dynamo_get(request->input, "Segment");
    const struct pl_dynamo_node *total = pl_dynamo_get(request->input, "TotalSegments");

    if (at == NULL && total == NULL)
        return 0;
    if (total == NULL)
        return pl_dynamo_invalid(request,
                                 "The TotalSegments parameter is required but was not present in the "
                                 "request when Segment parameter is present");
    if (at == NULL)
        return pl_dynamo_invalid(request, "The Segment parameter is required but was not present in the "
                                          "request when parameter TotalSegments is present");
    request->op.asked.walk.has_segment = true;
    request->op.asked.walk.segment = (uint32_t)at->number;
    request->op.asked.walk.segment_count = (uint32_t)total->number;
    return 0;
}

static int begin_scan(struct pl_dynamo_request *request)
{
    int rc = begin_walk(request, PL_OP_SCAN, &scan_params, "ScanFilter");

    return go_on(request, rc != 0 ? rc : take_segment(request));
}

/* ---- answering -------------------------------------------------------------------------------------- */

static int finish_walk(struct pl_dynamo_request *request)
{
    const struct pl_operation *op = &request->op;
    struct pl_buf *out = &request->body;

    if (op->asked.walk.select != PL_SELECT_COUNT)
        pl_buf_append_bytes(out, pl_str("],"));
    pl_buf_append_format(out, "\"Count\":%llu,\"ScannedCount\":%llu", (unsigned long long)op->reply.count,
                         (unsigned long long)op->reply.scanned);
    if (op->reply.has_last_key) {
        pl_buf_append_bytes(out, pl_str(",\"LastEvaluatedKey\":"));
        pl_json_write_item(out, PL_JSON_TYPED, op->reply.last_key);
    }
    if (op->asked.report != PL_CAPACITY_NONE) {
        pl_buf_append_bytes(out, pl_str(",\"ConsumedCapacity\":"));
        pl_dynamo_consumed_write(out, pl_dynamo_get_text(request->input, "TableName"), &op->reply.capacity,
                                 op->asked.report);
    }
    pl_buf_append_byte(out, '}');
    return 0;
}

/* A node that has sent the query to another one has not parsed it. */
static int fit_key_condition(struct pl_operation *op, const struct pl_key_schema *keys,
                             struct pl_key_condition *out)
{
    const struct pl_asked_walk *walk = &op->asked.walk;
    struct pl_key_parts *parts = op->plan.walk.key_parts;
    int rc = 0;

    if (walk->key_conditions != NULL)
        return pl_legacy_key_condition_make(walk->key_conditions, walk->key_condition_count, keys, out, NULL);
    op->asked.params.arena = &op->arena;
    if (parts == NULL)
        rc = pl_key_condition_parse(&op->asked.params, op->asked.key_condition_text, &parts, NULL);
    return rc != 0 ? rc : pl_key_condition_fit(parts, keys, out, NULL);
}

/* The last sort key that the condition allows in this direction. NULL: its range is open there. */
static const struct pl_value *end_of(const struct pl_key_condition *where, bool descending)
{
    if (where->equal_count > 0)
        return &where->equals[0];
    if (where->range == PL_RANGE_BETWEEN)
        return descending ? &where->low : &where->high;
    if (descending)
        return where->range == PL_RANGE_GE || where->range == PL_RANGE_BEGINS_WITH ? &where->low : NULL;
    return where->range == PL_RANGE_LE ? &where->low : NULL;
}

/* Does the key condition allow no key after this one? In an index, more rows can have the same key. */
static bool is_last_allowed(struct pl_dynamo_request *request, struct pl_item key)
{
    struct pl_operation *op = &request->op;
    const struct pl_table *table = op->plan.table != NULL
                                       ? op->plan.table
                                       : pl_tables_find(request->context->tables, op->asked.table_name);
    struct pl_key_condition where = { 0 };
    const struct pl_value *end;
    struct pl_value value;

    if (table == NULL || op->asked.walk.index_name.len > 0 ||
        fit_key_condition(op, &table->keys, &where) != 0)
        return false;
    end = end_of(&where, op->asked.walk.descending);
    return end != NULL && pl_item_find(key, table->keys.sort[0].name, &value) &&
           pl_value_equal(value, *end) && !pl_dynamo_is_native_table(request);
}

static int finish_query(struct pl_dynamo_request *request)
{
    struct pl_operation *op = &request->op;

    if (op->asked.walk.has_start_key && op->reply.scanned == 0 &&
        is_last_allowed(request, op->asked.walk.start_key))
        return pl_dynamo_invalid(request, "The provided starting key does not match the range key predicate");
    if (op->reply.has_last_key && is_last_allowed(request, op->reply.last_key))
        op->reply.has_last_key = false;
    return finish_walk(request);
}

/* The engine counts key conditions only from three on. DynamoDB also counts two for a key of one attribute. */
static int query_failed(struct pl_dynamo_request *request)
{
    struct pl_operation *op = &request->op;
    const struct pl_plan *plan = &op->plan;
    bool has_schema = op->asked.walk.index_name.len > 0 ? plan->index != NULL && plan->index->vector == NULL
                                                        : plan->table != NULL;

    if (op->reply.rc == PL_EINVALID && has_schema && plan->walk.key_parts != NULL &&
        !pl_dynamo_is_native_table(request))
        (void)pl_key_condition_check_count(plan->walk.key_parts,
                                           plan->index != NULL ? &plan->index->keys : &plan->table->keys,
                                           pl_operation_why(op));
    return op->reply.rc;
}

const struct pl_dynamo_call pl_dynamo_query = { .name = "Query",
                                                .input = &query_input,
                                                .begin = begin_query,
                                                .finish = finish_query,
                                                .failed = query_failed };
const struct pl_dynamo_call pl_dynamo_scan = {
    .name = "Scan", .input = &scan_input, .begin = begin_scan, .finish = finish_walk
};
