/* SPDX-License-Identifier: MIT */
#include "model/json/json.h"
#include "model/vector/code.h"
#include "model/vector/hits.h"
#include "protocol/dynamo/call.h"
#include "protocol/dynamo/params.h"

/* SearchVectors. */

enum { REPORTED_BYTES_MIN = 1024 };

static const struct pl_dynamo_shape search_vector = {
    .kind = PL_DYNAMO_LIST, .has_min = true, .min = 1, .newer_min = true, .element = &pl_dynamo_value
};
static const struct pl_dynamo_shape top_k = {
    .kind = PL_DYNAMO_INTEGER, .has_min = true, .min = 1, .newer_min = true
};

static const struct pl_dynamo_member members[] = {
    { "TableName", &pl_dynamo_table_name, true },
    { "IndexName", &pl_dynamo_index_name, true },
    { "SearchVector", &search_vector, true },
    { "TopK", &top_k, true },
    { "ReturnConsumedCapacity", &pl_dynamo_report, false },
    { "SearchConditionExpression", &pl_dynamo_string, false },
    { "ProjectionExpression", &pl_dynamo_string, false },
    { "ExpressionAttributeNames", &pl_dynamo_names, false },
    { "ExpressionAttributeValues", &pl_dynamo_values, false },
};
static const struct pl_dynamo_shape input = PL_DYNAMO_STRUCTURE_OF("SearchVectorsInput", members);

static const char *const expressions[] = { "ProjectionExpression", "SearchConditionExpression", NULL };
static const char *const legacy[] = { NULL };
static const char *const with_values[] = { "SearchConditionExpression", NULL };
static const struct pl_dynamo_params params = { .expressions = expressions,
                                                .legacy = legacy,
                                                .with_values = with_values,
                                                .values_missing = "SearchConditionExpression is null" };

/* An element that is no valid number becomes NULL, so the engine refuses it like any other element that is no float. */
static int take_vector(struct pl_dynamo_request *request)
{
    struct pl_operation *op = &request->op;
    struct pl_builder b;

    op->asked.vector = pl_arena_alloc(&op->arena, sizeof *op->asked.vector);
    if (op->asked.vector == NULL)
        return PL_ENOMEM;
    pl_builder_init(&b, &op->bytes, &op->arena);
    pl_builder_begin_list(&b);
    for (const struct pl_dynamo_node *at = pl_dynamo_get(request->input, "SearchVector")->first; at != NULL;
         at = at->next) {
        if (at->rc == 0 && at->type == PL_TYPE_N)
            pl_builder_value(&b, pl_dynamo_node_value(at, &request->bytes));
        else
            pl_builder_null(&b);
    }
    pl_builder_end(&b);
    return pl_builder_finish_value(&b, op->asked.vector, pl_operation_why(op));
}

static int begin(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *in = request->input;
    struct pl_operation *op = &request->op;
    int rc = pl_dynamo_params_check(request, in, &params);

    if (rc != 0)
        return rc;
    pl_dynamo_operation(request, PL_OP_SEARCH);
    op->asked.walk.index_name = pl_dynamo_get_text(in, "IndexName");
    op->asked.walk.limit = (uint32_t)pl_dynamo_get(in, "TopK")->number;
    op->asked.filter_text = pl_dynamo_get_text(in, "SearchConditionExpression");
    op->asked.projection_text = pl_dynamo_get_text(in, "ProjectionExpression");
    rc = pl_dynamo_take_table(request, pl_dynamo_get_text(in, "TableName"), &op->asked.table_name);
    if (rc == 0)
        rc = pl_dynamo_params_take(request, in, &op->arena, &op->asked.params);
    if (rc == 0)
        rc = take_vector(request);
    return rc != 0 ? rc : PL_DYNAMO_GO_ON;
}

/* The bytes of the codes that were compared. */
static void write_capacity(struct pl_dynamo_request *request)
{
    uint64_t bytes =
        request->op.reply.scanned * pl_code_bytes(pl_dynamo_get(request->input, "SearchVector")->count);

    pl_buf_append_format(&request->body, ",\"ConsumedCapacity\":{\"VectorSearchRequestBytes\":%llu.0}",
                         (unsigned long long)(bytes > REPORTED_BYTES_MIN ? bytes : REPORTED_BYTES_MIN));
}

static int finish(struct pl_dynamo_request *request)
{
    struct pl_buf *out = &request->body;
    const char *before = "{\"Item\":";
    struct pl_hit hit;

    pl_buf_append_bytes(out, pl_str("{\"SearchResults\":["));
    for (struct pl_bytes rest = request->op.reply.text; pl_hits_take(&rest, &hit); before = ",{\"Item\":") {
        pl_buf_append_bytes(out, pl_str(before));
        pl_json_write_item(out, PL_JSON_TYPED, hit.item);
        pl_buf_append_bytes(out, pl_str(",\"Score\":"));
        pl_hits_write_score(out, hit.score);
        pl_buf_append_byte(out, '}');
    }
    pl_buf_append_byte(out, ']');
    if (pl_dynamo_report_asked(request->input) != PL_CAPACITY_NONE)
        write_capacity(request);
    pl_buf_append_byte(out, '}');
    return 0;
}

const struct pl_dynamo_call pl_dynamo_search_vectors = {
    .name = "SearchVectors", .input = &input, .begin = begin, .finish = finish
};
