/* SPDX-License-Identifier: MIT */
#include "model/base64.h"
#include "model/expr/cost.h"
#include "model/json/json.h"
#include "model/transaction.h"
#include "protocol/dynamo/consumed.h"
#include "protocol/dynamo/params.h"
#include "protocol/dynamo/statement.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

/*
 * ExecuteStatement. A SELECT is one scan, or a query for each key or range of keys that it lists. They run one after the
 * other until the page is full, and NextToken says where to continue. Everything else is one operation.
 *
 *     token = base64 of: format u8 ▸ hash of statement and parameters u64 ▸ which query u32 ▸ start key's item
 */
enum { TOKEN_HEAD_BYTES = 13, TOKEN_TEXT_MAX = 32768, PAGE_BYTES_MAX = 1 << 20 };

static const struct pl_dynamo_shape limit = { .kind = PL_DYNAMO_INTEGER, .has_min = true, .min = 1 };
static const struct pl_dynamo_shape next_token = {
    .kind = PL_DYNAMO_STRING, .has_min = true, .min = 1, .max = TOKEN_TEXT_MAX
};
static const struct pl_dynamo_member members[] = {
    { "Statement", &pl_dynamo_statement_text, true },
    { "Parameters", &pl_dynamo_statement_parameters, false },
    { "ConsistentRead", &pl_dynamo_boolean, false },
    { "NextToken", &next_token, false },
    { "ReturnConsumedCapacity", &pl_dynamo_report, false },
    { "Limit", &limit, false },
    { "ReturnValuesOnConditionCheckFailure", &pl_dynamo_on_failure, false },
};
static const struct pl_dynamo_shape input = PL_DYNAMO_STRUCTURE_OF("ExecuteStatementInput", members);

/* What is kept from one query to the next. */
struct execution {
    struct pl_dynamo_statement statement;
    struct pl_partiql_walk walk;
    uint32_t at;         /* which of the walk's reads */
    uint32_t left;       /* items that may still be looked at; 0: as many as there are */
    uint32_t page_bytes; /* read so far */
    int64_t began_ms;
    struct pl_item start_key; /* of the first query; no bytes: none */
    struct pl_capacity capacity;
    struct pl_index_capacity indexes[PL_CAPACITY_INDEXES_MAX];
};

/* ---- the token -------------------------------------------------------------------------------------- */

static uint64_t statement_hash(const struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *parameters = pl_dynamo_get(request->input, "Parameters");
    struct pl_bytes text = pl_dynamo_get_text(request->input, "Statement");
    uint64_t hash = XXH3_64bits(text.data, text.len);

    return parameters == NULL ? hash
                              : XXH3_64bits_withSeed(parameters->text.data, parameters->text.len, hash);
}

/* Up to 0.7.0 several reads had another order, so a token of that time would skip rows. */
static char token_format(const struct execution *e)
{
    return e->walk.read_count > 1 ? 2 : 1;
}

static void write_token(struct pl_dynamo_request *request, uint32_t at, const struct pl_item *key)
{
    struct pl_buf token = { 0 }, *out = &request->body;
    char head[TOKEN_HEAD_BYTES] = { token_format(request->state) };

    pl_put_le64(head + 1, statement_hash(request));
    pl_put_le32(head + 9, at);
    pl_buf_append(&token, head, sizeof head);
    if (key != NULL)
        pl_buf_append_bytes(&token, key->bytes);
    pl_buf_append_bytes(out, pl_str(",\"NextToken\":\""));
    pl_base64_write(out, pl_buf_view(&token));
    pl_buf_append_byte(out, '"');
    if (pl_buf_status(&token) != 0)
        out->failed = true;
    pl_buf_deinit(&token);
}

static int wrong_token(struct pl_dynamo_request *request)
{
    return pl_dynamo_invalid(request, "Invalid NextToken");
}

static int foreign_token(struct pl_dynamo_request *request)
{
    return pl_dynamo_invalid(request, "NextToken does not match request");
}

/* A token comes from the client, so every byte of it is checked. */
static int read_token(struct pl_dynamo_request *request, struct execution *e)
{
    struct pl_bytes text = pl_dynamo_get_text(request->input, "NextToken");
    size_t len;
    char *bytes;

    if (text.data == NULL)
        return 0;
    bytes = pl_arena_alloc(&request->arena, text.len / 4 * 3 + 3);
    if (bytes == NULL)
        return PL_ENOMEM;
    if (!pl_base64_decode(text, bytes, &len) || len < TOKEN_HEAD_BYTES || bytes[0] != token_format(e))
        return wrong_token(request);
    if (pl_get_le64(bytes + 1) != statement_hash(request))
        return foreign_token(request);
    e->at = pl_get_le32(bytes + 9);
    if (e->at >= (e->walk.read_count > 0 ? e->walk.read_count : 1))
        return wrong_token(request);
    if (len == TOKEN_HEAD_BYTES)
        return 0;
    return pl_item_check(pl_bytes(bytes + TOKEN_HEAD_BYTES, len - TOKEN_HEAD_BYTES), &e->start_key) == 0
               ? 0
               : wrong_token(request);
}

/* ---- SELECT ----------------------------------------------------------------------------------------- */

static int write_row(struct pl_operation *op, struct pl_item item)
{
    struct pl_dynamo_request *request = pl_dynamo_request_of(op);

    pl_buf_append(&request->body, ",", request->row_count++ > 0);
    pl_json_write_item(&request->body, PL_JSON_TYPED, item);
    return pl_buf_status(&request->body);
}

static void take_read(struct pl_operation *op, const struct pl_partiql_read *read)
{
    op->asked.walk.key_conditions = read->conditions;
    op->asked.walk.key_condition_count = read->condition_count;
    op->asked.walk.looks_ahead = true;
    op->plan.walk.has_sort_condition = read->condition_count > 1;
    op->plan.walk.low = read->low;
    op->plan.walk.high = read->high;
}

/* The read that is next, or the scan. */
static int look(struct pl_dynamo_request *request)
{
    struct execution *e = request->state;
    struct pl_operation *op = &request->op;
    const struct pl_partiql_read *read = e->walk.read_count > 0 ? &e->walk.reads[e->at] : NULL;

    pl_dynamo_operation(request, read != NULL ? PL_OP_QUERY : PL_OP_SCAN);
    op->asked.table_name = e->statement.partiql.table;
    op->asked.walk.index_name = e->statement.partiql.index;
    op->row = write_row;
    op->asked.consistent = pl_dynamo_get_bool(request->input, "ConsistentRead");
    op->asked.walk.descending = e->walk.descending;
    op->plan.projection = e->statement.partiql.projection;
    op->plan.filter = e->walk.filter;
    op->asked.walk.of_statement = true;
    op->asked.walk.filters_entries = read == NULL || !read->has_impossible_filter;
    op->asked.walk.limit = e->left;
    op->asked.walk.page_bytes = e->page_bytes;
    op->asked.report = pl_dynamo_report_asked(request->input);
    if (read != NULL)
        take_read(op, read);
    op->asked.walk.has_start_key = e->start_key.bytes.len > 0;
    op->asked.walk.start_key = e->start_key;
    e->start_key.bytes.len = 0;
    return PL_DYNAMO_GO_ON;
}

static int check_index(struct pl_dynamo_request *request, const struct execution *e)
{
    if (e->statement.index != NULL && e->statement.index->global &&
        pl_dynamo_get_bool(request->input, "ConsistentRead"))
        return pl_dynamo_invalid(request,
                                 "Strongly consistent read is not supported on Global Secondary Indexes");
    return 0;
}

static int begin_select(struct pl_dynamo_request *request, struct execution *e)
{
    const struct pl_dynamo_node *most = pl_dynamo_get(request->input, "Limit");
    const struct pl_dynamo_statement *s = &e->statement;
    int rc = check_index(request, e);

    if (rc == 0)
        rc = pl_partiql_walk(&s->partiql, &s->keys, s->table, &request->arena, &e->walk,
                             pl_operation_why(&request->op));
    if (rc == 0)
        rc = read_token(request, e);
    if (rc != 0)
        return rc;
    e->began_ms = request->context->now_ms;
    e->left = most != NULL ? (uint32_t)most->number : 0;
    pl_buf_append_bytes(&request->body, pl_str("{\"Items\":["));
    return look(request);
}

static int end_answer(struct pl_dynamo_request *request, const struct execution *e)
{
    struct pl_buf *out = &request->body;

    if (request->op.asked.report != PL_CAPACITY_NONE) {
        pl_buf_append_bytes(out, pl_str(",\"ConsumedCapacity\":"));
        pl_dynamo_consumed_write(out, e->statement.partiql.table, &e->capacity, request->op.asked.report);
    }
    pl_buf_append_byte(out, '}');
    return 0;
}

static int end_page(struct pl_dynamo_request *request, struct execution *e, bool more)
{
    const struct pl_reply *reply = &request->op.reply;
    struct pl_buf *out = &request->body;

    pl_buf_append_byte(out, ']');
    if (reply->has_last_key) {
        write_token(request, e->at, &reply->last_key);
        pl_buf_append_bytes(out, pl_str(",\"LastEvaluatedKey\":"));
        pl_json_write_item(out, PL_JSON_TYPED, reply->last_key);
    } else if (more) {
        write_token(request, e->at + 1, NULL);
    }
    return end_answer(request, e);
}

/* The engine ends a single read whose filter takes long, but a page may consist of thousands of short ones. */
static bool has_filtered_too_long(const struct pl_dynamo_request *request, const struct execution *e)
{
    return e->walk.filter != NULL && pl_condition_cost(e->walk.filter, e->page_bytes) >= PL_FILTER_COST_MAX &&
           request->context->now_ms >= e->began_ms + PL_FILTER_TIME_MS_MAX;
}

static int finish_select(struct pl_dynamo_request *request, struct execution *e)
{
    const struct pl_reply *reply = &request->op.reply;
    bool more = e->at + 1 < e->walk.read_count;
    bool full;

    pl_capacity_add(&e->capacity, &reply->capacity);
    e->page_bytes = reply->page_bytes;
    full = e->page_bytes >= PAGE_BYTES_MAX || (e->left > 0 && reply->scanned >= e->left);
    /* The refusal of an impossible filter comes on a page of its own. */
    if (reply->has_last_key || !more || full || has_filtered_too_long(request, e) ||
        e->walk.reads[e->at + 1].has_impossible_filter)
        return end_page(request, e, more);
    e->left -= e->left > 0 ? (uint32_t)reply->scanned : 0;
    e->at++;
    return look(request);
}

/* ---- all -------------------------------------------------------------------------------------------- */

static int begin_change(struct pl_dynamo_request *request, struct execution *e)
{
    if (pl_dynamo_get(request->input, "NextToken") != NULL)
        return foreign_token(request); /* a write has no next page */
    pl_dynamo_operation(request, PL_OP_PUT);
    pl_dynamo_statement_operation(request, &e->statement, &request->op);
    if (request->op.name != PL_OP_CALL || request->context->invocation_id.len == 0)
        return PL_DYNAMO_GO_ON;
    /* An SDK repeats a call whose reply is lost. */
    request->op.asked.token = pl_transaction_implied_token(request->context->invocation_id, &request->arena);
    return request->op.asked.token.data != NULL ? PL_DYNAMO_GO_ON : PL_ENOMEM;
}

static int begin(struct pl_dynamo_request *request)
{
    struct execution *e = pl_arena_zalloc(&request->arena, 1, sizeof *e);
    int rc = e == NULL ? PL_ENOMEM
                       : pl_dynamo_statement_read(request, request->input, PL_PARTIQL_ALONE, &e->statement);

    if (rc != 0)
        return rc;
    request->state = e;
    e->capacity.indexes = e->indexes;
    return pl_dynamo_statement_reads(&e->statement) ? begin_select(request, e) : begin_change(request, e);
}

static int finish(struct pl_dynamo_request *request)
{
    struct execution *e = request->state;
    struct pl_buf *out = &request->body;

    if (pl_dynamo_statement_reads(&e->statement))
        return finish_select(request, e);
    e->capacity = request->op.reply.capacity;
    pl_buf_append_bytes(out, pl_str("{\"Items\":["));
    if (request->op.reply.has_item)
        pl_json_write_item(out, PL_JSON_TYPED, request->op.reply.item);
    else
        pl_dynamo_statement_write_result(out, "", request->op.reply.result);
    pl_buf_append_byte(out, ']');
    return end_answer(request, e);
}

/* The condition of an INSERT has its own error. */
static int failed(struct pl_dynamo_request *request)
{
    if (!pl_dynamo_statement_is_duplicate(&request->op))
        return request->op.reply.rc;
    return pl_dynamo_error(request, "DuplicateItemException", PL_DYNAMO_DUPLICATE_ITEM);
}

const struct pl_dynamo_call pl_dynamo_execute_statement = {
    .name = "ExecuteStatement", .input = &input, .begin = begin, .finish = finish, .failed = failed
};
