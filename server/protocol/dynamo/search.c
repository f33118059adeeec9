/* SPDX-License-Identifier: MIT */
#include "model/json/json.h"
#include "model/vector/code.h"
#include "model/vector/floats.h"
#include "model/vector/hits.h"
#include "protocol/dynamo/call.h"
#include "protocol/dynamo/params.h"

/* SearchVectors. */

constexpr uint32_t RESULT_OVERHEAD_BYTES = 66;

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
    op->asked.report = pl_dynamo_report_asked(in);
    op->asked.filter_text = pl_dynamo_get_text(in, "SearchConditionExpression");
    op->asked.projection_text = pl_dynamo_get_text(in, "ProjectionExpression");
    op->asked.table_name = pl_dynamo_table_named(request, pl_dynamo_get_text(in, "TableName"));
    rc = pl_dynamo_params_take(request, in, &op->arena, &op->asked.params);
    if (rc == 0)
        rc = take_vector(request);
    return rc != 0 ? rc : PL_DYNAMO_GO_ON;
}

/* ---- answering -------------------------------------------------------------------------------------- */

/* Empty if the index has been deleted meanwhile. */
static struct pl_bytes vector_attribute(const struct pl_dynamo_request *request)
{
    const struct pl_operation *op = &request->op;
    const struct pl_table *table = op->plan.table != NULL
                                       ? op->plan.table
                                       : pl_tables_find(request->context->tables, op->asked.table_name);
    const struct pl_index *index = table == NULL ? NULL : pl_table_index(table, op->asked.walk.index_name);

    return index != NULL && index->vector != NULL ? index->vector->attribute : pl_str("");
}

/* DynamoDB returns the index's copy of a vector. Returns the number of elements. */
static uint32_t build_floats(struct pl_builder *b, struct pl_bytes list)
{
    struct pl_number number;
    uint32_t count = 0;
    float element;

    pl_builder_begin_list(b);
    for (; pl_floats_from_list(list, 1, &element, &list) == 1; count++) {
        pl_score_to_number(element, &number);
        pl_builder_number(b, &number);
    }
    pl_builder_end(b);
    return count;
}

/* `*charged_bytes` grows if the item has the vector. */
static int write_item(struct pl_dynamo_request *request, struct pl_item item, struct pl_bytes vector,
                      uint64_t *charged_bytes)
{
    struct pl_bytes rest = item.bytes, name;
    struct pl_value value;
    struct pl_builder b;
    int rc = 0;

    if (pl_item_find(item, vector, &value) && value.type == PL_TYPE_L) {
        pl_buf_clear(&request->bytes);
        pl_builder_init(&b, &request->bytes, &request->arena);
        pl_builder_begin_item(&b);
        while (pl_attribute_take(&rest, &name, &value)) {
            pl_builder_name(&b, name);
            if (pl_bytes_equal(name, vector))
                *charged_bytes += sizeof(float) * build_floats(&b, value.payload);
            else
                pl_builder_value(&b, value);
        }
        pl_builder_end(&b);
        rc = pl_builder_finish_item(&b, &item, pl_operation_why(&request->op));
    }
    if (rc == 0)
        pl_json_write_item(&request->body, PL_JSON_TYPED, item);
    return rc;
}

static int finish(struct pl_dynamo_request *request)
{
    struct pl_buf *out = &request->body;
    struct pl_bytes vector = vector_attribute(request);
    const char *before = "{\"Item\":";
    uint64_t bytes = 0;
    struct pl_hit hit;

    pl_buf_append_bytes(out, pl_str("{\"SearchResults\":["));
    for (struct pl_bytes rest = request->op.reply.text; pl_hits_take(&rest, &hit); before = ",{\"Item\":") {
        int rc;

        pl_buf_append_bytes(out, pl_str(before));
        bytes += pl_hit_entry_bytes(&hit) + RESULT_OVERHEAD_BYTES;
        rc = write_item(request, hit.item, vector, &bytes);
        if (rc != 0)
            return rc;
        pl_buf_append_bytes(out, pl_str(",\"Score\":"));
        pl_hits_write_score(out, hit.score);
        pl_buf_append_byte(out, '}');
    }
    pl_buf_append_byte(out, ']');
    if (request->op.asked.report != PL_CAPACITY_NONE)
        pl_buf_append_format(
            out, ",\"ConsumedCapacity\":{\"VectorSearchRequestBytes\":%llu.0}",
            (unsigned long long)(bytes > PL_VECTOR_REQUEST_BYTES_MIN ? bytes : PL_VECTOR_REQUEST_BYTES_MIN));
    pl_buf_append_byte(out, '}');
    return 0;
}

const struct pl_dynamo_call pl_dynamo_search_vectors = {
    .name = "SearchVectors", .input = &input, .begin = begin, .finish = finish
};
