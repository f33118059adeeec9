/* SPDX-License-Identifier: MIT */
#include "model/transaction.h"
#include "protocol/dynamo/consumed.h"
#include "protocol/dynamo/params.h"
#include "protocol/dynamo/statement.h"
#include "protocol/dynamo/transact.h"

/* ExecuteTransaction: one transaction with a child for each statement, or one CALL with the token. */

static const struct pl_dynamo_member statement_members[] = {
    { "Statement", &pl_dynamo_statement_text, true },
    { "Parameters", &pl_dynamo_statement_parameters, false },
    { "ReturnValuesOnConditionCheckFailure", &pl_dynamo_on_failure, false },
};
static const struct pl_dynamo_shape statement =
    PL_DYNAMO_STRUCTURE_OF("ParameterizedStatement", statement_members);
static const struct pl_dynamo_shape statements = { .kind = PL_DYNAMO_LIST,
                                                   .has_min = true,
                                                   .min = 1,
                                                   .max = PL_TRANSACTION_CHILDREN_MAX,
                                                   .element = &statement };
static const struct pl_dynamo_shape token = {
    .kind = PL_DYNAMO_STRING, .has_min = true, .min = 1, .max = PL_TRANSACTION_TOKEN_MAX
};
static const struct pl_dynamo_member members[] = {
    { "TransactStatements", &statements, true },
    { "ClientRequestToken", &token, false },
    { "ReturnConsumedCapacity", &pl_dynamo_report, false },
};
static const struct pl_dynamo_shape input = PL_DYNAMO_STRUCTURE_OF("ExecuteTransactionInput", members);

/* ---- the operation ---------------------------------------------------------------------------------- */

/* Say which statement the operation's sentence is about. */
static int refuse_statement(struct pl_dynamo_request *request)
{
    struct pl_reason why;

    pl_reason_set(&why, PL_EINVALID, "%s", pl_reason_text(request->op.reply.why, PL_EINVALID));
    return pl_dynamo_invalid(request, "Validation failed in TransactStatements[%u]: %s",
                             request->op.child_count, why.text);
}

/* A missing table is noted in the child's reply: it cancels the transaction if all statements can be read. */
static int add_child(struct pl_dynamo_request *request, const struct pl_dynamo_node *structure)
{
    struct pl_operation *op = &request->op, *child = &op->children[op->child_count];
    struct pl_dynamo_statement s;
    int rc = pl_dynamo_statement_read(request, structure, PL_PARTIQL_IN_TRANSACTION, &s);

    if (rc != 0 && rc != PL_ENOTABLE)
        return rc == PL_EINVALID ? refuse_statement(request) : rc;
    if (s.partiql.verb == PL_PARTIQL_CALL) {
        if (op->child_count > 0 || structure->next != NULL)
            return pl_dynamo_invalid(request, "CALL must be the only statement of a transaction");
        pl_dynamo_statement_operation(request, &s, op);
        return PL_DYNAMO_GO_ON;
    }
    pl_operation_init(child, PL_OP_GET);
    op->child_count++;
    child->parent = op;
    child->asked.params.arena = &child->arena;
    child->reply.rc = rc;
    pl_dynamo_statement_operation(request, &s, child);
    return 0;
}

static int run_or_cancel(struct pl_dynamo_request *request)
{
    struct pl_operation *op = &request->op;
    uint32_t reads = 0;
    bool cancelled = false;

    for (uint32_t i = 0; i < op->child_count; i++) {
        reads += op->children[i].name == PL_OP_GET;
        cancelled = cancelled || op->children[i].reply.rc != 0;
    }
    if (reads > 0 && reads < op->child_count)
        return pl_dynamo_invalid(request, "ExecuteTransaction API does not support both read and write "
                                          "operations in the same request.");
    op->name = reads > 0 ? PL_OP_TRANSACT_GET : PL_OP_TRANSACT_WRITE;
    if (!cancelled)
        return PL_DYNAMO_GO_ON;
    op->reply.rc = PL_ECANCELLED;
    return pl_dynamo_cancelled(request);
}

static int begin(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *list = pl_dynamo_get(request->input, "TransactStatements");
    struct pl_operation *op = &request->op;
    int rc = 0;

    pl_dynamo_operation(request, PL_OP_TRANSACT_WRITE);
    op->asked.report = pl_dynamo_report_asked(request->input);
    pl_dynamo_take_token(request);
    op->asked.statements = list->text;
    op->children = pl_arena_zalloc(&op->arena, list->count, sizeof *op->children);
    if (op->children == NULL)
        return PL_ENOMEM;
    for (const struct pl_dynamo_node *at = list->first; rc == 0 && at != NULL; at = at->next)
        rc = pl_dynamo_statement_check_parameters(request, at);
    for (const struct pl_dynamo_node *at = list->first; rc == 0 && at != NULL; at = at->next)
        rc = add_child(request, at);
    return rc != 0 ? rc : run_or_cancel(request);
}

/* ---- answering -------------------------------------------------------------------------------------- */

static void write_consumed(struct pl_dynamo_request *request)
{
    struct pl_operation *op = &request->op;
    struct pl_buf *out = &request->body;
    struct pl_index_capacity indexes[PL_CAPACITY_INDEXES_MAX];
    struct pl_capacity capacity;
    bool first = true;

    if (op->asked.report == PL_CAPACITY_NONE)
        return;
    pl_buf_append_bytes(out, pl_str(",\"ConsumedCapacity\":["));
    for (uint32_t i = 0; i < op->child_count; i++) {
        if (!pl_transaction_capacity(op, i, indexes, &capacity))
            continue;
        pl_buf_append(out, ",", !first);
        pl_dynamo_consumed_write_transaction(out, op->children[i].asked.table_name, &capacity,
                                             op->asked.report);
        first = false;
    }
    pl_buf_append_byte(out, ']');
}

static void write_result(struct pl_buf *out, const struct pl_value *result)
{
    pl_buf_append_bytes(out, pl_str("\"Responses\":[{"));
    pl_dynamo_statement_write_result(out, "\"Item\":", result);
    pl_buf_append_bytes(out, pl_str("}]"));
}

static int finish(struct pl_dynamo_request *request)
{
    pl_buf_append_byte(&request->body, '{');
    if (request->op.name == PL_OP_TRANSACT_GET)
        pl_dynamo_responses_write(request);
    else if (request->op.name == PL_OP_CALL)
        write_result(&request->body, request->op.reply.result);
    else
        pl_buf_append_bytes(&request->body, pl_str("\"Responses\":[]"));
    write_consumed(request);
    pl_buf_append_byte(&request->body, '}');
    return 0;
}

const struct pl_dynamo_call pl_dynamo_execute_transaction = { .name = "ExecuteTransaction",
                                                              .input = &input,
                                                              .begin = begin,
                                                              .finish = finish,
                                                              .failed = pl_dynamo_cancelled };
