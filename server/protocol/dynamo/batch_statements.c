/* SPDX-License-Identifier: MIT */
#include "model/json/json.h"
#include "protocol/dynamo/consumed.h"
#include "protocol/dynamo/params.h"
#include "protocol/dynamo/statement.h"
#include "protocol/dynamo/transact.h"

/*
 * BatchExecuteStatement: up to 25 statements, either all reads or all writes, one after the other. Each has
 * its own response, at its own place. One that fails does not affect the others.
 */
enum { STATEMENTS_MAX = 25 };

static const struct pl_dynamo_member statement_members[] = {
    { "Statement", &pl_dynamo_statement_text, true },
    { "Parameters", &pl_dynamo_statement_parameters, false },
    { "ConsistentRead", &pl_dynamo_boolean, false },
    { "ReturnValuesOnConditionCheckFailure", &pl_dynamo_on_failure, false },
};
static const struct pl_dynamo_shape statement =
    PL_DYNAMO_STRUCTURE_OF("BatchStatementRequest", statement_members);
static const struct pl_dynamo_shape statements = {
    .kind = PL_DYNAMO_LIST, .has_min = true, .min = 1, .max = STATEMENTS_MAX, .element = &statement
};
static const struct pl_dynamo_member members[] = {
    { "Statements", &statements, true },
    { "ReturnConsumedCapacity", &pl_dynamo_report, false },
};
static const struct pl_dynamo_shape input = PL_DYNAMO_STRUCTURE_OF("BatchExecuteStatementInput", members);

struct batch {
    struct entry { /* each statement, or why it could not be read */
        struct pl_dynamo_statement statement;
        int rc;
        const char *sentence;
    } entries[STATEMENTS_MAX];
    uint32_t count;
    uint32_t index; /* of the statement that is under way */
    bool any_succeeded;
    struct used { /* by table, in the order of the statements */
        struct pl_bytes table;
        struct pl_capacity capacity;
        struct pl_index_capacity indexes[PL_CAPACITY_INDEXES_MAX];
    } used[STATEMENTS_MAX];
    uint32_t used_count;
};

/* ---- responses -------------------------------------------------------------------------------------- */

/* Of the request's operation. The table is named only when the statement came as far as its item. */
static void write_response(struct pl_dynamo_request *request)
{
    const struct pl_operation *op = &request->op;
    struct pl_buf *out = &request->body;

    pl_buf_append_bytes(out, request->row_count++ > 0 ? pl_str(",{") : pl_str("{"));
    if (op->reply.rc != 0) {
        pl_buf_append_bytes(out, pl_str("\"Error\":"));
        pl_dynamo_reason_write(out, request, op);
    }
    if (op->asked.table_name.len > 0) {
        pl_buf_append_bytes(out, pl_str(op->reply.rc != 0 ? ",\"TableName\":" : "\"TableName\":"));
        pl_json_write_string(out, op->asked.table_name);
    }
    if (op->reply.rc == 0 && op->reply.has_item) {
        pl_buf_append_bytes(out, pl_str(",\"Item\":"));
        pl_json_write_item(out, PL_JSON_TYPED, op->reply.item);
    }
    pl_buf_append_byte(out, '}');
}

/* The names belong to the table, which may be gone when the last statement is done. */
static int keep_index_names(struct pl_capacity *capacity, struct pl_arena *arena)
{
    for (uint32_t i = 0; i < capacity->index_count; i++) {
        capacity->indexes[i].name = pl_arena_copy(arena, capacity->indexes[i].name);
        if (capacity->indexes[i].name.data == NULL)
            return PL_ENOMEM;
    }
    return 0;
}

static int note_used(struct pl_dynamo_request *request)
{
    struct batch *batch = request->state;
    struct pl_bytes table = request->op.asked.table_name;
    uint32_t i = 0;

    while (i < batch->used_count && !pl_bytes_equal(batch->used[i].table, table))
        i++;
    if (i == batch->used_count) {
        batch->used[i].table = table;
        batch->used[i].capacity.indexes = batch->used[i].indexes;
        batch->used_count++;
    }
    pl_capacity_add(&batch->used[i].capacity, &request->op.reply.capacity);
    return keep_index_names(&batch->used[i].capacity, &request->arena);
}

static int end_answer(struct pl_dynamo_request *request)
{
    const struct batch *batch = request->state;
    enum pl_capacity_report report = pl_dynamo_report_asked(request->input);
    struct pl_buf *out = &request->body;

    pl_buf_append_byte(out, ']');
    if (report != PL_CAPACITY_NONE && batch->any_succeeded) {
        pl_buf_append_bytes(out, pl_str(",\"ConsumedCapacity\":["));
        for (uint32_t i = 0; i < batch->used_count; i++) {
            pl_buf_append(out, ",", i > 0);
            pl_dynamo_consumed_write(out, batch->used[i].table, &batch->used[i].capacity, report);
        }
        pl_buf_append_byte(out, ']');
    }
    pl_buf_append_byte(out, '}');
    return 0;
}

/* ---- reading the statements ------------------------------------------------------------------------- */

static int read_entry(struct pl_dynamo_request *request, const struct pl_dynamo_node *structure,
                      struct entry *out)
{
    const char *sentence;

    pl_dynamo_operation(request, PL_OP_GET);
    out->rc = pl_dynamo_statement_read(request, structure, PL_PARTIQL_IN_BATCH, &out->statement);
    if (out->rc == 0 || out->rc == PL_ENOMEM)
        return out->rc;
    sentence = pl_reason_text(request->op.reply.why, out->rc);
    out->sentence = pl_arena_copy(&request->arena, pl_bytes(sentence, strlen(sentence) + 1)).data;
    return out->sentence != NULL ? 0 : PL_ENOMEM;
}

static bool agree_in(struct pl_item a, struct pl_item b, struct pl_bytes attribute)
{
    struct pl_value x, y;

    return pl_item_find(a, attribute, &x) && pl_item_find(b, attribute, &y) && pl_value_equal(x, y);
}

static bool name_one_item(const struct pl_dynamo_statement *a, const struct pl_dynamo_statement *b)
{
    return a->table == b->table && agree_in(a->target.item, b->target.item, a->keys.partition[0].name) &&
           (a->keys.sort_count == 0 || agree_in(a->target.item, b->target.item, a->keys.sort[0].name));
}

static bool read_and_write(const struct pl_dynamo_statement *a, const struct pl_dynamo_statement *b)
{
    return pl_dynamo_statement_reads(a) != pl_dynamo_statement_reads(b);
}

/* Statements that could not be read are left out: they get their own errors. */
static bool any_two(const struct batch *batch,
                    bool (*test)(const struct pl_dynamo_statement *a, const struct pl_dynamo_statement *b))
{
    for (const struct entry *a = batch->entries; a < batch->entries + batch->count; a++)
        for (const struct entry *b = batch->entries; b < a; b++)
            if (a->rc == 0 && b->rc == 0 && test(&a->statement, &b->statement))
                return true;
    return false;
}

static int read_all(struct pl_dynamo_request *request, const struct pl_dynamo_node *list, struct batch *batch)
{
    for (const struct pl_dynamo_node *at = list->first; at != NULL; at = at->next) {
        int rc = read_entry(request, at, &batch->entries[batch->count++]);

        if (rc != 0)
            return rc;
    }
    if (any_two(batch, read_and_write))
        return pl_dynamo_invalid(request,
                                 "Read and write requests together in the same batch is not supported.");
    if (any_two(batch, name_one_item))
        return pl_dynamo_invalid(request, "Provided list of item keys contains duplicates");
    return 0;
}

/* ---- running them ----------------------------------------------------------------------------------- */

/* Continue with the next statement that can be run. Wrong ones before it get their error. */
static int go_on(struct pl_dynamo_request *request)
{
    struct batch *batch = request->state;
    struct pl_operation *op = &request->op;

    for (; batch->index < batch->count; batch->index++) {
        const struct entry *entry = &batch->entries[batch->index];

        pl_dynamo_operation(request, PL_OP_GET);
        if (entry->rc == 0) {
            pl_dynamo_statement_operation(request, &entry->statement, op);
            op->asked.consistent = pl_dynamo_get_bool(entry->statement.structure, "ConsistentRead");
            return PL_DYNAMO_GO_ON;
        }
        op->reply.rc = pl_operation_refuse(op, entry->rc, "%s", entry->sentence);
        write_response(request);
    }
    return end_answer(request);
}

static int begin(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *list = pl_dynamo_get(request->input, "Statements");
    struct batch *batch = pl_arena_zalloc(&request->arena, 1, sizeof *batch);
    int rc = batch == NULL ? PL_ENOMEM : read_all(request, list, batch);

    if (rc != 0)
        return rc;
    request->state = batch;
    pl_buf_append_bytes(&request->body, pl_str("{\"Responses\":["));
    return go_on(request);
}

/* Also after a failure: a write that was refused at its item is charged too. */
static int finish(struct pl_dynamo_request *request)
{
    struct batch *batch = request->state;
    const struct pl_reply *reply = &request->op.reply;
    int rc = reply->capacity.table_halves > 0 ? note_used(request) : 0;

    if (rc != 0)
        return rc;
    batch->any_succeeded |= reply->rc == 0;
    write_response(request);
    batch->index++;
    return go_on(request);
}

const struct pl_dynamo_call pl_dynamo_batch_execute_statement = {
    .name = "BatchExecuteStatement", .input = &input, .begin = begin, .finish = finish, .failed = finish
};
