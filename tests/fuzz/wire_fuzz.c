/* SPDX-License-Identifier: MIT */
#include "engine/execute/prepare.h"
#include "engine/execute/prepare_transaction.h"
#include "model/wire.h"
#include "protocol/dynamo/dynamo.h"
#include "protocol/dynamo/input.h"
#include "protocol/line/line.h"

#include <stdlib.h>

/*
 * The first byte says what the rest is: a request, a list of tables, or the reply to one of `calls` or `lines`.
 *
 * An accepted request is prepared, and its expressions are evaluated on an item: what they make must be a sound item. An
 * accepted reply goes to the codec, whose answer must be UTF-8, and for DynamoDB's API JSON.
 */
enum { REQUEST, TABLES, FIRST_REPLY };

#define KEY "{\"p\":{\"S\":\"a\"},\"s\":{\"N\":\"1\"}}"
#define ALL "\"ReturnConsumedCapacity\":\"INDEXES\",\"ReturnItemCollectionMetrics\":\"SIZE\"}"
#define API "DynamoDB_20120810."

static const struct {
    const char *target, *body;
} calls[] = {
    { API "PutItem", "{\"TableName\":\"Wide\",\"Item\":" KEY "," ALL },
    { API "Query", "{\"TableName\":\"Wide\",\"IndexName\":\"Local\",\"KeyConditionExpression\":\"p = :p\","
                   "\"ExpressionAttributeValues\":{\":p\":{\"S\":\"a\"}},\"Limit\":1," ALL },
    { API "BatchGetItem",
      "{\"RequestItems\":{\"Wide\":{\"Keys\":[" KEY "]},\"Flat\":{\"Keys\":[{\"p\":{\"S\":\"z\"}}]}}," ALL },
    { API "BatchWriteItem", "{\"RequestItems\":{\"Wide\":[{\"PutRequest\":{\"Item\":" KEY "}}]}," ALL },
    { API "TransactWriteItems",
      "{\"TransactItems\":[{\"Put\":{\"TableName\":\"Wide\",\"Item\":" KEY "}}]," ALL },
    { API "ExecuteStatement",
      "{\"Statement\":\"SELECT * FROM \\\"Wide\\\".\\\"Global\\\" WHERE g IN ['a','b']\"," ALL },
    { "DynamoDBStreams_20120810.GetRecords",
      "{\"ShardIterator\":\"arn:aws:dynamodb:us-east-1:000000000000:table/Wide/stream/"
      "1970-01-01T00:00:00.000|1|0.0.0\"}" },
};

static const char *const lines[] = {
    "SCAN Wide/Global LIMIT 2 CAPACITY INDEXES",
    "BATCH WRITE {\"Wide\":{\"put\":[{\"p\":\"a\",\"s\":1},{\"p\":\"b\",\"s\":1}]}} CAPACITY INDEXES",
    "TRANSACT [{\"get\":\"Wide\",\"key\":{\"p\":\"a\",\"s\":1}}] CAPACITY INDEXES",
};

enum { CALL_COUNT = sizeof calls / sizeof calls[0], LINE_COUNT = sizeof lines / sizeof lines[0] };

static struct pl_tables *tables;
static struct pl_operation sample; /* a PUT, for its item */

static void check(bool holds)
{
    if (!holds)
        abort();
}

static void parse_line(const char *text, struct pl_operation *op)
{
    struct pl_line line;

    pl_operation_init(op, PL_OP_GET);
    check(pl_line_read(pl_str(text), &line, NULL) == 0 && pl_line_parse(&line, op, NULL) == 0);
}

static void add_table(uint32_t id, const char *definition)
{
    struct pl_tables *before = tables;
    struct pl_table *table = NULL;

    check(before != NULL && pl_table_from_text(pl_str(definition), false, &table, NULL) == 0);
    table->id = id;
    table->stream_id = table->stream != PL_STREAM_OFF ? 100 + id : 0;
    tables = pl_tables_with(before, id, table);
    pl_tables_unref(before);
    pl_table_unref(table);
}

static void start(void)
{
    tables = pl_tables_new();
    add_table(1, "{\"table\":\"Flat\",\"partition_key\":\"p:S\",\"dynamodb\":{}}");
    add_table(2,
              "{\"table\":\"Wide\",\"partition_key\":\"p:S\",\"sort_key\":\"s:N\",\"stream\":\"new_image\","
              "\"dynamodb\":{},\"indexes\":{\"Local\":{\"sort_key\":\"l:N\",\"project\":\"keys_only\"},"
              "\"Global\":{\"partition_key\":\"g:S\",\"project\":\"all\"}}}");
    parse_line("PUT Wide {\"p\":\"a\",\"s\":1,\"n\":2,\"g\":\"b\",\"m\":{\"x\":[1,null]},\"list\":[true],"
               "\"ss\":{\"$set\":[\"a\",\"z\"]}}",
               &sample);
}

/* ---- requests --------------------------------------------------------------------------------------- */

static void check_made(int rc, const struct pl_item *item)
{
    struct pl_item checked;

    check(rc != 0 || (pl_item_check(item->bytes, &checked) == 0 && checked.size_bytes == item->size_bytes));
}

static void evaluate(struct pl_operation *op)
{
    struct pl_item old = sample.asked.item, made;
    const struct pl_plan *plan = &op->plan;
    struct pl_buf bytes = { 0 };

    if (plan->condition != NULL)
        (void)pl_condition_test(plan->condition, &old);
    if (plan->filter != NULL)
        (void)pl_condition_test(plan->filter, &old);
    if (plan->projection != NULL)
        check_made(pl_projection_apply(plan->projection, old, &op->arena, &bytes, &made), &made);
    if (plan->update != NULL) {
        check_made(pl_update_apply(plan->update, old, false, &op->arena, &bytes, &made, NULL), &made);
        check_made(pl_update_apply(plan->update, op->asked.item, true, &op->arena, &bytes, &made, NULL),
                   &made);
        check_made(pl_update_returned(plan->update, old, &op->arena, &bytes, &made), &made);
    }
    pl_buf_deinit(&bytes);
}

/* As a router does. What that does not prepare just gets an error to reply with. */
static int prepare(struct pl_operation *op)
{
    switch (op->name) {
    case PL_OP_RECORDS:
        return PL_ETRIMMED;
    case PL_OP_DESCRIBE:
    case PL_OP_DEAD_LETTERS:
    case PL_OP_REPLAY_DEAD_LETTERS:
    case PL_OP_PURGE_DEAD_LETTERS:
    case PL_OP_CALL:
        return PL_ENOTABLE;
    case PL_OP_BATCH_GET:
    case PL_OP_BATCH_WRITE:
        return pl_prepare_batch(op, tables, 64);
    case PL_OP_TRANSACT_GET:
    case PL_OP_TRANSACT_WRITE:
        return pl_prepare_transaction(op, tables, 64);
    default:
        return pl_prepare(op, tables, 64);
    }
}

/* The request is passed on once more, and the reply to that must be accepted. */
static void pass_on(struct pl_operation *op)
{
    struct pl_buf bytes = { 0 };
    struct pl_operation received;

    pl_operation_init(&received, PL_OP_GET);
    pl_wire_write_request(op, &bytes);
    check(pl_wire_read_request(pl_buf_view(&bytes), &received, NULL) == 0);
    received.reply.rc = prepare(&received);
    evaluate(&received);
    for (uint32_t i = 0; i < received.child_count; i++)
        evaluate(&received.children[i]);
    pl_buf_clear(&bytes);
    pl_wire_write_reply(&received, &bytes);
    check(pl_wire_read_reply(pl_buf_view(&bytes), tables, op, NULL) == 0 &&
          op->reply.rc == received.reply.rc);
    pl_operation_deinit(&received);
    pl_buf_deinit(&bytes);
}

static void try_request(struct pl_bytes bytes)
{
    struct pl_operation op;

    pl_operation_init(&op, PL_OP_GET);
    if (pl_wire_read_request(bytes, &op, NULL) == 0)
        pass_on(&op);
    pl_operation_deinit(&op);
}

/* ---- replies ---------------------------------------------------------------------------------------- */

/* Each step of the call gets the same reply. */
static void try_call(uint32_t i, const struct pl_tables *known, struct pl_bytes reply)
{
    struct pl_dynamo_context context = { .tables = known,
                                         .region = pl_str("us-east-1"),
                                         .account = pl_str("000000000000"),
                                         .partition_count = 64 };
    struct pl_dynamo_request request;
    enum pl_dynamo_step step;
    struct pl_reason why;

    pl_dynamo_request_init(&request);
    step = pl_dynamo_read(&request, pl_str(calls[i].target), pl_str(calls[i].body), &context);
    check(step == PL_DYNAMO_RUN || known != tables);
    for (; step == PL_DYNAMO_RUN; step = pl_dynamo_advance(&request, &context))
        if (pl_wire_read_reply(reply, known, &request.op, &why) != 0)
            pl_operation_fail(&request.op, PL_ESYNTAX, &why);
    check(pl_bytes_is_utf8(pl_buf_view(&request.body)) &&
          pl_dynamo_input_is_json(pl_buf_view(&request.body)));
    pl_dynamo_request_deinit(&request);
}

static int write_row(struct pl_operation *op, struct pl_item item)
{
    pl_line_write_row(op->owner, pl_str(""), op, item);
    return 0;
}

static void try_line(uint32_t i, struct pl_bytes reply)
{
    struct pl_buf answer = { 0 };
    struct pl_operation op;

    parse_line(lines[i], &op);
    op.row = write_row;
    op.owner = &answer;
    if (pl_wire_read_reply(reply, NULL, &op, NULL) == 0)
        pl_line_write_reply(&answer, pl_str(""), &op);
    else
        check(answer.len == 0);
    check(pl_bytes_is_utf8(pl_buf_view(&answer)));
    pl_operation_deinit(&op);
    pl_buf_deinit(&answer);
}

/* ---- tables ----------------------------------------------------------------------------------------- */

static void try_tables(struct pl_bytes bytes)
{
    static const char success[] = { 0, 4, 4, 4 }; /* as long as a reply with two children */
    struct pl_buf again = { 0 };
    struct pl_tables *read;

    if (pl_wire_read_tables(bytes, &read, NULL) != 0)
        return;
    pl_wire_write_tables(read, &again);
    check(pl_bytes_equal(pl_buf_view(&again), bytes) && pl_wire_tables_digest(read) != 0);
    pl_line_write_tables(&again, pl_str(""), read);
    for (uint32_t i = 0; i < CALL_COUNT; i++)
        for (size_t len = 2; len <= sizeof success; len++)
            try_call(i, read, pl_bytes(success, len));
    pl_tables_unref(read);
    pl_buf_deinit(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_bytes rest;

    if (size == 0)
        return 0;
    if (tables == NULL)
        start();
    rest = pl_bytes(data + 1, size - 1);
    if (data[0] == REQUEST)
        try_request(rest);
    else if (data[0] == TABLES)
        try_tables(rest);
    else if (data[0] < FIRST_REPLY + CALL_COUNT)
        try_call(data[0] - FIRST_REPLY, tables, rest);
    else
        try_line((data[0] - FIRST_REPLY - CALL_COUNT) % LINE_COUNT, rest);
    return 0;
}
