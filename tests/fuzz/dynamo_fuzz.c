/* SPDX-License-Identifier: MIT */
#include "engine/catalog/schema.h"
#include "engine/execute/prepare.h"
#include "engine/execute/prepare_transaction.h"
#include "protocol/dynamo/dynamo.h"
#include "protocol/dynamo/input.h"
#include "protocol/dynamo/simple_get.h"
#include "simple_key.h"

#include <stdlib.h>

/*
 * The first line is a call's name (with a '~' before it: of the streams API), the rest its body. Every request is answered, whatever it says: with JSON that is
 * UTF-8, and a status of HTTP. What it asks of the engine is prepared against two tables, and answered with
 * what it asked with.
 */
static struct pl_tables *make_tables(void)
{
    static const char *const definitions[] = {
        "{\"table\":\"Things\",\"partition_key\":\"p:S\",\"dynamodb\":{\"tags\":{\"a\":\"b\"}}}",
        "{\"table\":\"Notes\",\"partition_key\":\"p:S\",\"sort_key\":\"s:N\",\"stream\":\"new_image\","
        "\"throughput\":{"
        "\"read\":5,\"write\":5},\"indexes\":{\"Local\":{\"sort_key\":\"l:B\",\"project\":\"keys_only\"},"
        "\"Global\":{"
        "\"partition_key\":[\"g:S\",\"h:N\"],\"sort_key\":\"i:S\",\"project\":[\"x\"],\"throughput\":{"
        "\"read\":1,"
        "\"write\":1}}}}",
    };
    struct pl_tables *tables = pl_tables_new();

    for (uint32_t i = 0; i < 2; i++) {
        struct pl_tables *more;
        struct pl_table *table;

        if (tables == NULL || pl_table_from_text(pl_str(definitions[i]), false, &table, NULL) != 0)
            abort();
        table->id = i + 1;
        table->stream_id = i;
        table->stream_created_ms = (int64_t)i * 1600000000000;
        more = pl_tables_with(tables, table->id, table);
        pl_table_unref(table);
        pl_tables_unref(tables);
        tables = more;
    }
    if (tables == NULL)
        abort();
    return tables;
}

static int describe(struct pl_operation *op, const struct pl_tables *tables)
{
    struct pl_table *table = pl_tables_find(tables, op->asked.table_name);

    if (table == NULL)
        return PL_ENOTABLE;
    op->plan.table = pl_table_ref(table);
    op->reply.keyspace_sizes =
        pl_arena_zalloc(&op->arena, 1 + table->index_count, sizeof *op->reply.keyspace_sizes);
    return op->reply.keyspace_sizes != NULL ? 0 : PL_ENOMEM;
}

/* The definitions that the codec makes are such that the engine understands them, or says why not. */
static int change_schema(struct pl_operation *op, const struct pl_tables *tables)
{
    struct pl_table *table = NULL;
    int rc;

    if (op->name == PL_OP_CREATE)
        rc = pl_schema_parse(op->asked.definition, &table, pl_operation_why(op));
    else if (op->name == PL_OP_DROP)
        return 0;
    else
        rc = pl_schema_patch(pl_tables_find(tables, op->asked.table_name), op->asked.definition, &table,
                             pl_operation_why(op));
    pl_table_unref(table);
    if (rc == PL_ESYNTAX)
        abort();
    return rc;
}

static int read_records(struct pl_operation *op, const struct pl_tables *tables)
{
    struct pl_table *table = pl_tables_find(tables, op->asked.table_name);
    struct pl_reply_record record = { .event = "modify",
                                      .view = PL_STREAM_NEW_IMAGE,
                                      .by_service = op->asked.records.partition % 2 == 1,
                                      .sequence = op->asked.records.after + 1 };

    if (table == NULL)
        return PL_ENOTABLE;
    op->plan.table = pl_table_ref(table);
    op->reply.position = record.sequence;
    if (op->asked.records.partition % 5 == 4)
        return PL_ETRIMMED;
    return op->record != NULL ? op->record(op, &record) : 0;
}

static int answer_children(struct pl_operation *op, const struct pl_tables *tables)
{
    int rc = 0;

    for (uint32_t i = 0; i < op->child_count && rc == 0; i++) {
        struct pl_operation *child = &op->children[i];

        rc = pl_prepare(child, tables, 64);
        op->reply.why = child->reply.why;
        if (i % 7 == 3)
            child->reply.rc = PL_ETHROUGHPUT;
        else if (rc == 0 && op->row != NULL)
            rc = op->row(child, child->asked.item);
    }
    return rc;
}

static int answer_transaction(struct pl_operation *op, const struct pl_tables *tables)
{
    int rc = pl_prepare_transaction(op, tables, 64);

    for (uint32_t i = 0; i < op->child_count && rc == 0; i++) {
        op->children[i].reply.has_item = i % 2 == 0;
        op->children[i].reply.item = op->children[i].asked.item;
    }
    return rc;
}

static int answer_item(struct pl_operation *op, const struct pl_tables *tables)
{
    int rc = pl_prepare(op, tables, 64);

    op->reply.has_item = op->asked.item.bytes.len > 0;
    op->reply.item = op->asked.item;
    op->reply.has_last_key = op->asked.walk.has_start_key;
    op->reply.last_key = op->asked.walk.start_key;
    if (rc == 0 && op->row != NULL && op->asked.walk.has_start_key)
        rc = op->row(op, op->asked.walk.start_key);
    return rc == 0 && op->asked.return_old_on_failure ? PL_ECONDITION : rc;
}

static int run(struct pl_operation *op, const struct pl_tables *tables)
{
    switch (op->name) {
    case PL_OP_DESCRIBE:
        return describe(op, tables);
    case PL_OP_CREATE:
    case PL_OP_ALTER:
    case PL_OP_DROP:
        return change_schema(op, tables);
    case PL_OP_RECORDS:
        return read_records(op, tables);
    case PL_OP_BATCH_GET:
    case PL_OP_BATCH_WRITE:
        return answer_children(op, tables);
    case PL_OP_TRANSACT_GET:
    case PL_OP_TRANSACT_WRITE:
        return answer_transaction(op, tables);
    default:
        return answer_item(op, tables);
    }
}

static void check_answer(const struct pl_dynamo_request *request)
{
    struct pl_bytes body = pl_buf_view(&request->body);

    if (request->status != 200 && request->status != 400 && request->status != 500)
        abort();
    if (body.len == 0 && request->status == 200)
        return; /* TagResource */
    if (!pl_bytes_is_utf8(body) || !pl_dynamo_input_is_json(body))
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct pl_tables *tables;
    static struct pl_dynamo_request request; /* used again, as a connection does */
    const uint8_t *newline = memchr(data, '\n', size);
    size_t name_len = newline != NULL ? (size_t)(newline - data) : size;
    size_t rest = newline != NULL ? size - name_len - 1 : 0;
    struct pl_dynamo_context context = { .region = pl_str("us-east-1"),
                                         .account = pl_str("000000000000"),
                                         .endpoint = pl_str("127.0.0.1:8000"),
                                         .now_ms = 1700000000123,
                                         .partition_count = 64 };
    enum pl_dynamo_step step;
    struct pl_dynamo_simple_get get;
    struct pl_buf target = { 0 };

    if (tables == NULL)
        tables = make_tables();
    context.tables = tables;
    if (name_len > 0 && data[0] == '~') {
        pl_buf_append_bytes(&target, pl_str("DynamoDBStreams_20120810."));
        pl_buf_append(&target, data + 1, name_len - 1);
    } else {
        pl_buf_append_bytes(&target, pl_str("DynamoDB_20120810."));
        pl_buf_append(&target, data, name_len);
    }
    pl_dynamo_request_reset(&request);
    step = pl_dynamo_read(&request, pl_buf_view(&target), pl_bytes(data + size - rest, rest), &context);
    if (pl_dynamo_take_simple_get(pl_buf_view(&target), pl_bytes(data + size - rest, rest), &get))
        compare_simple_get(get.table, &get.key, step == PL_DYNAMO_RUN ? 0 : PL_EINVALID, &request.op);
    for (int i = 0; step != PL_DYNAMO_ANSWERED; i++) {
        if (i == 100)
            abort(); /* a batch of statements takes one each, and no call more */
        request.op.reply.rc = step == PL_DYNAMO_COMMAND ? 0 : run(&request.op, tables);
        step = pl_dynamo_advance(&request, &context);
    }
    check_answer(&request);
    pl_dynamo_request_reset(&request);
    pl_buf_deinit(&target);
    return 0;
}
