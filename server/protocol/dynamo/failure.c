/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/failure.h"

#include "model/json/writer.h"
#include "model/refusal.h"
#include "protocol/dynamo/description.h"
#include "protocol/dynamo/wording.h"

#define MODEL   "com.amazonaws.dynamodb.v20120810#"
#define SERVICE "com.amazon.coral.service#"

/*
 * Only exceptions are listed. By default the prefix is the API's, the sentence's member is "message", and the
 * status is 400.
 */
static const struct {
    const char *type, *prefix, *member;
    uint16_t status;
} types[] = {
    { "ValidationException", "com.amazon.coral.validate#", "message", 400 },
    { "SerializationException", SERVICE, "Message", 400 },
    { "UnknownOperationException", SERVICE, "message", 400 },
    { "MissingAuthenticationTokenException", SERVICE, "message", 400 },
    { "IncompleteSignatureException", SERVICE, "message", 400 },
    { "InvalidSignatureException", SERVICE, "message", 400 },
    { "UnrecognizedClientException", SERVICE, "message", 400 },
    { "AccessDeniedException", SERVICE, "Message", 400 },
    { "ThrottlingException", "com.amazon.coral.availability#", "message", 400 },
    { "TransactionCanceledException", MODEL, "Message", 400 },
    { "IdempotentParameterMismatchException", MODEL, "Message", 400 },
    { "TransactionInProgressException", MODEL, "Message", 400 },
    { "InternalServerError", MODEL, "message", 500 },
    { "ServiceUnavailable", MODEL, "message", 503 },
};
static const size_t type_count = sizeof types / sizeof types[0];

static void write_sentence(struct pl_dynamo_request *request, int rc)
{
    struct pl_reason room;

    if (request->sentence.data != NULL)
        pl_json_write_string(&request->body, request->sentence);
    else
        pl_json_write_string(&request->body, pl_str(pl_dynamo_wording(request, rc, &room)));
}

static const struct pl_operation *first_throttled(const struct pl_operation *op)
{
    for (uint32_t i = 0; i < op->child_count; i++)
        if (op->children[i].reply.rc == PL_ETHROUGHPUT)
            return &op->children[i];
    return op->child_count > 0 ? &op->children[0] : op;
}

/*
 * The resource without units left: `IndexWriteProvisionedThroughputExceeded` and similar, and its ARN. A
 * write does not report which of its indexes it was, so the table is named instead.
 */
static void write_throttling(struct pl_dynamo_request *request)
{
    const struct pl_operation *op = first_throttled(&request->op);
    const struct pl_table *table = op->plan.table;
    const struct pl_index *index = op->plan.index;
    bool writes = pl_operation_kind(op->name) == PL_OPERATION_WRITE;
    bool blames_index = strstr(pl_reason_text(op->reply.why, PL_ETHROUGHPUT), "secondary index") != NULL;
    struct pl_buf *out = &request->body;

    if (request->context == NULL)
        return;
    /* An operation that a test has throttled has no plan yet. */
    if (table == NULL && op->asked.table_name.len > 0 && request->context->tables != NULL)
        table = pl_tables_find(request->context->tables, op->asked.table_name);
    if (table == NULL)
        return;
    if (index == NULL && (op->name == PL_OP_QUERY || op->name == PL_OP_SCAN) &&
        op->asked.walk.index_name.len > 0)
        index = pl_table_index(table, op->asked.walk.index_name);
    pl_buf_append_format(
        out, ",\"ThrottlingReasons\":[{\"reason\":\"%s%sProvisionedThroughputExceeded\",\"resource\":\"",
        index != NULL || blames_index ? "Index" : "Table", writes ? "Write" : "Read");
    pl_dynamo_arn_write(out, request->context, table->name);
    if (index != NULL) {
        pl_buf_append_bytes(out, pl_str("/index/"));
        pl_buf_append_bytes(out, index->name);
    }
    pl_buf_append_bytes(out, pl_str("\"}]"));
}

static void write_duplicate(struct pl_buf *out, const struct pl_operation *op)
{
    const struct pl_item *duplicate = pl_operation_duplicate(op);
    struct pl_json_writer w = { .out = out, .needs_comma = true };
    struct pl_value table, index, key;

    if (duplicate == NULL || !pl_item_find(*duplicate, pl_str("table"), &table) || table.type != PL_TYPE_S ||
        !pl_item_find(*duplicate, pl_str("index"), &index) || index.type != PL_TYPE_S ||
        !pl_item_find(*duplicate, pl_str("key"), &key) || key.type != PL_TYPE_M)
        return;
    pl_json_begin_object(&w, "Duplicate");
    pl_json_put_bytes(&w, "TableName", table.payload);
    pl_json_put_bytes(&w, "IndexName", index.payload);
    pl_json_put_item(&w, "Key", PL_JSON_TYPED, (struct pl_item){ .bytes = key.payload });
    pl_json_end_object(&w);
}

void pl_dynamo_refusal_write(struct pl_buf *out, const struct pl_operation *op)
{
    struct pl_item details;
    struct pl_value value;

    write_duplicate(out, op);
    if (!pl_reason_details(op->reply.why, op->reply.rc, &details) ||
        !pl_item_find(details, pl_str("code"), &value))
        return;
    pl_buf_append_bytes(out, pl_str(",\"Refusal\":{\"Code\":"));
    pl_json_write_value(out, PL_JSON_PLAIN, value);
    if (pl_item_find(details, pl_str("data"), &value)) {
        pl_buf_append_bytes(out, pl_str(",\"Data\":"));
        pl_json_write_value(out, PL_JSON_TYPED, value);
    }
    pl_buf_append_byte(out, '}');
}

static void write_body(struct pl_dynamo_request *request, const char *type, size_t known, int rc)
{
    struct pl_buf *out = &request->body;

    pl_buf_clear(out);
    pl_buf_append_format(out, "{\"__type\":\"%s%s\"", known < type_count ? types[known].prefix : MODEL, type);
    if (!request->untold) {
        pl_buf_append_format(out, ",\"%s\":", known < type_count ? types[known].member : "message");
        write_sentence(request, rc);
    }
    if (rc == PL_ECONDITION && request->op.reply.has_item) {
        pl_buf_append_bytes(out, pl_str(",\"Item\":"));
        pl_json_write_item(out, PL_JSON_TYPED, request->op.reply.item);
    }
    if (rc == PL_EREJECTED)
        pl_dynamo_refusal_write(out, &request->op);
    if (rc == PL_ETHROUGHPUT)
        write_throttling(request);
    pl_buf_append_bytes(out, request->more);
    pl_buf_append_byte(out, '}');
}

/* SDKs do not follow to another node, but repeat what is unavailable: over a new connection, which may lead there. */
static const char *type_of(const struct pl_dynamo_request *request, int rc)
{
    if (request->error_type != NULL)
        return request->error_type;
    return rc == PL_ENOTLEADER ? "ServiceUnavailable" : pl_error_code(rc);
}

void pl_dynamo_failure_write(struct pl_dynamo_request *request, int rc)
{
    const char *type = type_of(request, rc);
    size_t known = 0;

    while (known < type_count && strcmp(types[known].type, type) != 0)
        known++;
    request->status = known < type_count ? types[known].status : 400;
    write_body(request, type, known, rc);
    if (pl_buf_status(&request->body) == 0)
        return;
    /* There is no memory for the sentence, so the body is empty and the status alone has to do. */
    pl_buf_clear(&request->body);
    request->status = 500;
}
