/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/transact.h"
#include "model/json/json.h"
#include "model/transaction.h"
#include "protocol/dynamo/call.h"
#include "protocol/dynamo/consumed.h"
#include "protocol/dynamo/failure.h"
#include "protocol/dynamo/params.h"
#include "protocol/dynamo/settings.h"
#include "protocol/dynamo/statement.h"

/* TransactWriteItems and TransactGetItems: one operation with a child for each action. */

/* ---- members ---------------------------------------------------------------------------------------- */

#define GUARD_MEMBERS                                                                                        \
    { "ReturnValuesOnConditionCheckFailure", &pl_dynamo_on_failure, false },                                 \
        { "ExpressionAttributeNames", &pl_dynamo_names, false },                                             \
    {                                                                                                        \
        "ExpressionAttributeValues", &pl_dynamo_values, false                                                \
    }

static const struct pl_dynamo_member check_members[] = {
    { "TableName", &pl_dynamo_table_name, true },
    { "Key", &pl_dynamo_item, true },
    { "ConditionExpression", &pl_dynamo_string, true },
    GUARD_MEMBERS,
};
static const struct pl_dynamo_shape condition_check = PL_DYNAMO_STRUCTURE_OF("ConditionCheck", check_members);
static const struct pl_dynamo_member put_members[] = {
    { "TableName", &pl_dynamo_table_name, true },
    { "Item", &pl_dynamo_item, true },
    { "ConditionExpression", &pl_dynamo_string, false },
    GUARD_MEMBERS,
};
static const struct pl_dynamo_shape put = PL_DYNAMO_STRUCTURE_OF("Put", put_members);
static const struct pl_dynamo_member delete_members[] = {
    { "TableName", &pl_dynamo_table_name, true },
    { "Key", &pl_dynamo_item, true },
    { "ConditionExpression", &pl_dynamo_string, false },
    GUARD_MEMBERS,
};
static const struct pl_dynamo_shape delete = PL_DYNAMO_STRUCTURE_OF("Delete", delete_members);
static const struct pl_dynamo_member update_members[] = {
    { "TableName", &pl_dynamo_table_name, true },
    { "Key", &pl_dynamo_item, true },
    { "UpdateExpression", &pl_dynamo_string, true },
    { "ConditionExpression", &pl_dynamo_string, false },
    GUARD_MEMBERS,
};
static const struct pl_dynamo_shape update = PL_DYNAMO_STRUCTURE_OF("Update", update_members);
static const struct pl_dynamo_member write_members[] = {
    { "ConditionCheck", &condition_check, false },
    { "Put", &put, false },
    { "Delete", &delete, false },
    { "Update", &update, false },
};
static const struct pl_dynamo_shape write_action = PL_DYNAMO_STRUCTURE_OF("TransactWriteItem", write_members);
static const struct pl_dynamo_shape write_actions = { .kind = PL_DYNAMO_LIST,
                                                      .has_min = true,
                                                      .min = 1,
                                                      .max = PL_TRANSACTION_CHILDREN_MAX,
                                                      .newer_min = true,
                                                      .newer_max = true,
                                                      .element = &write_action };
static const struct pl_dynamo_shape token = {
    .kind = PL_DYNAMO_STRING, .has_min = true, .min = 1, .max = PL_TRANSACTION_TOKEN_MAX, .newer_max = true
};
static const struct pl_dynamo_member write_input_members[] = {
    { "TransactItems", &write_actions, true },
    { "ReturnConsumedCapacity", &pl_dynamo_report, false },
    { "ReturnItemCollectionMetrics", &pl_dynamo_metrics, false },
    { "ClientRequestToken", &token, false },
};
static const struct pl_dynamo_shape write_input =
    PL_DYNAMO_STRUCTURE_OF("TransactWriteItemsInput", write_input_members);

static const struct pl_dynamo_member get_members[] = {
    { "TableName", &pl_dynamo_table_name, true },
    { "Key", &pl_dynamo_item, true },
    { "ProjectionExpression", &pl_dynamo_string, false },
    { "ExpressionAttributeNames", &pl_dynamo_names, false },
};
static const struct pl_dynamo_shape get = PL_DYNAMO_STRUCTURE_OF("Get", get_members);
static const struct pl_dynamo_member get_item_members[] = { { "Get", &get, true } };
static const struct pl_dynamo_shape get_action = PL_DYNAMO_STRUCTURE_OF("TransactGetItem", get_item_members);
static const struct pl_dynamo_shape get_actions = { .kind = PL_DYNAMO_LIST,
                                                    .has_min = true,
                                                    .min = 1,
                                                    .max = PL_TRANSACTION_CHILDREN_MAX,
                                                    .newer_min = true,
                                                    .newer_max = true,
                                                    .element = &get_action };
static const struct pl_dynamo_member get_input_members[] = {
    { "TransactItems", &get_actions, true },
    { "ReturnConsumedCapacity", &pl_dynamo_report, false },
};
static const struct pl_dynamo_shape get_input =
    PL_DYNAMO_STRUCTURE_OF("TransactGetItemsInput", get_input_members);

/* ---- what each action is ---------------------------------------------------------------------------- */

static const char *const no_legacy[] = { NULL };
static const char *const condition_only[] = { "ConditionExpression", NULL };
static const char *const update_and_condition[] = { "UpdateExpression", "ConditionExpression", NULL };
static const char *const projection_only[] = { "ProjectionExpression", NULL };

static const struct pl_dynamo_params guarded = { .expressions = condition_only,
                                                 .legacy = no_legacy,
                                                 .with_values = condition_only,
                                                 .values_missing = "ConditionExpression is null" };
static const struct pl_dynamo_params updating = { .expressions = update_and_condition,
                                                  .legacy = no_legacy,
                                                  .with_values = update_and_condition,
                                                  .values_missing =
                                                      "UpdateExpression and ConditionExpression are null" };
static const struct pl_dynamo_params projecting = { .expressions = projection_only, .legacy = no_legacy };

static const struct kind {
    const char *member;
    enum pl_operation_name name;
    const char *item;
    const struct pl_dynamo_params *params;
} write_kinds[] = {
    { "ConditionCheck", PL_OP_CONDITION_CHECK, "Key", &guarded },
    { "Put", PL_OP_PUT, "Item", &guarded },
    { "Delete", PL_OP_DELETE, "Key", &guarded },
    { "Update", PL_OP_UPDATE, "Key", &updating },
    { NULL },
};
static const struct kind get_kinds[] = { { "Get", PL_OP_GET, "Key", &projecting }, { NULL } };

/* The single kind of `action`; NULL: it has none, or more than one. */
static const struct kind *kind_of(const struct kind *kinds, const struct pl_dynamo_node *action)
{
    const struct kind *found = NULL;

    for (; kinds->member != NULL; kinds++) {
        if (pl_dynamo_get(action, kinds->member) == NULL)
            continue;
        if (found != NULL)
            return NULL;
        found = kinds;
    }
    return found;
}

/* ---- the operation ---------------------------------------------------------------------------------- */

static void take_expressions(struct pl_operation *child, const struct kind *kind,
                             const struct pl_dynamo_node *in)
{
    if (kind->name == PL_OP_GET) {
        child->asked.projection_text = pl_dynamo_get_text(in, "ProjectionExpression");
        return;
    }
    child->asked.condition_text = pl_dynamo_get_text(in, "ConditionExpression");
    child->asked.return_old_on_failure =
        pl_bytes_equal(pl_dynamo_get_text(in, "ReturnValuesOnConditionCheckFailure"), pl_str("ALL_OLD"));
    if (kind->name == PL_OP_UPDATE)
        child->asked.update_text = pl_dynamo_get_text(in, "UpdateExpression");
}

static int take_action(struct pl_dynamo_request *request, const struct kind *kinds,
                       const struct pl_dynamo_node *action)
{
    struct pl_operation *op = &request->op, *child = &op->children[op->child_count];
    const struct kind *kind = kind_of(kinds, action);
    const struct pl_dynamo_node *in;
    int rc;

    if (kind == NULL)
        return pl_dynamo_invalid(
            request,
            pl_dynamo_has_members(action)
                ? "TransactItems can only contain one of Check, Put, Update or Delete"
                : "Invalid Request: TransactWriteRequest should contain Delete or Put or Update request");
    in = pl_dynamo_get(action, kind->member);
    rc = pl_dynamo_params_check(request, in, kind->params);
    if (rc != 0)
        return rc;
    pl_operation_init(child, kind->name);
    op->child_count++;
    child->parent = op;
    child->asked.report = op->asked.report;
    child->asked.item = pl_dynamo_node_item(pl_dynamo_get(in, kind->item), &request->bytes);
    take_expressions(child, kind, in);
    rc = pl_dynamo_params_take(request, in, &op->arena, &child->asked.params);
    child->asked.params.arena = &child->arena;
    child->asked.table_name = pl_dynamo_table_named(request, pl_dynamo_get_text(in, "TableName"));
    return rc != 0 ? rc : pl_dynamo_check_value(request, pl_dynamo_get(in, kind->item));
}

/* An action is invalid. The expressions that were taken so far stand before that, and may have an earlier mistake. */
static int first_mistake(struct pl_operation *op)
{
    for (uint32_t i = 0; i < op->child_count; i++) {
        int rc = pl_operation_parse(&op->children[i]);

        if (rc != 0)
            return pl_operation_refuse(op, rc, "%s", pl_reason_text(op->children[i].reply.why, rc));
    }
    return PL_EINVALID;
}

static int begin_transaction(struct pl_dynamo_request *request, enum pl_operation_name name,
                             const struct kind *kinds)
{
    const struct pl_dynamo_node *actions = pl_dynamo_get(request->input, "TransactItems");
    struct pl_operation *op = &request->op;
    int rc = 0;

    pl_dynamo_operation(request, name);
    op->asked.report = pl_dynamo_report_asked(request->input);
    op->children = pl_arena_zalloc(&op->arena, actions->count, sizeof *op->children);
    if (op->children == NULL)
        return PL_ENOMEM;
    for (const struct pl_dynamo_node *at = actions->first; rc == 0 && at != NULL; at = at->next)
        rc = take_action(request, kinds, at);
    if (rc == PL_EINVALID)
        return first_mistake(op);
    return rc != 0 ? rc : PL_DYNAMO_GO_ON;
}

static bool asks_for_metrics(const struct pl_dynamo_node *input)
{
    return pl_dynamo_has(input, "ReturnItemCollectionMetrics") &&
           pl_bytes_equal(pl_dynamo_get_text(input, "ReturnItemCollectionMetrics"), pl_str("SIZE"));
}

void pl_dynamo_take_token(struct pl_dynamo_request *request)
{
    static const char *const forms[][2] = { [PL_CAPACITY_NONE] = { "NONE", "NONE SIZE" },
                                            [PL_CAPACITY_TOTAL] = { "TOTAL", "TOTAL SIZE" },
                                            [PL_CAPACITY_INDEXES] = { "INDEXES", "INDEXES SIZE" } };
    struct pl_asked *asked = &request->op.asked;

    asked->token = pl_dynamo_get_text(request->input, "ClientRequestToken");
    if (asked->token.data != NULL)
        asked->answer_form = pl_str(forms[asked->report][asks_for_metrics(request->input)]);
}

static int begin_write(struct pl_dynamo_request *request)
{
    int rc = begin_transaction(request, PL_OP_TRANSACT_WRITE, write_kinds);

    pl_dynamo_take_token(request);
    return rc;
}

static int begin_get(struct pl_dynamo_request *request)
{
    return begin_transaction(request, PL_OP_TRANSACT_GET, get_kinds);
}

/* ---- answering -------------------------------------------------------------------------------------- */

/* The table of child `i` as the client named it. */
static struct pl_bytes named_table(struct pl_dynamo_request *request, uint32_t i)
{
    const struct pl_dynamo_node *at = pl_dynamo_get(request->input, "TransactItems")->first;
    const struct kind *kinds = request->op.name == PL_OP_TRANSACT_GET ? get_kinds : write_kinds;

    while (i-- > 0)
        at = at->next;
    return pl_dynamo_get_text(pl_dynamo_get(at, kind_of(kinds, at)->member), "TableName");
}

static void write_consumed(struct pl_dynamo_request *request, bool first_member)
{
    struct pl_operation *op = &request->op;
    struct pl_buf *out = &request->body;
    struct pl_index_capacity indexes[PL_CAPACITY_INDEXES_MAX];
    struct pl_capacity capacity;
    bool first = true;

    if (op->asked.report == PL_CAPACITY_NONE)
        return;
    pl_buf_append_bytes(out,
                        first_member ? pl_str("\"ConsumedCapacity\":[") : pl_str(",\"ConsumedCapacity\":["));
    for (uint32_t i = 0; i < op->child_count; i++) {
        if (!pl_transaction_capacity(op, i, indexes, &capacity))
            continue;
        pl_buf_append(out, ",", !first);
        pl_dynamo_consumed_write_transaction(out, named_table(request, i), &capacity, op->asked.report);
        first = false;
    }
    pl_buf_append_byte(out, ']');
}

void pl_dynamo_responses_write(struct pl_dynamo_request *request)
{
    struct pl_buf *out = &request->body;

    pl_buf_append_bytes(out, pl_str("\"Responses\":["));
    for (uint32_t i = 0; i < request->op.child_count; i++) {
        const struct pl_reply *reply = &request->op.children[i].reply;

        pl_buf_append_bytes(out, i > 0 ? pl_str(",{") : pl_str("{"));
        /* In TransactGetItems alone, an item of which nothing is projected counts as missing. */
        if (reply->has_item &&
            (reply->item.size_bytes > 0 || request->call != &pl_dynamo_transact_get_items)) {
            pl_buf_append_bytes(out, pl_str("\"Item\":"));
            pl_json_write_item(out, PL_JSON_TYPED, reply->item);
        }
        pl_buf_append_byte(out, '}');
    }
    pl_buf_append_byte(out, ']');
}

static int finish_get(struct pl_dynamo_request *request)
{
    pl_buf_append_byte(&request->body, '{');
    pl_dynamo_responses_write(request);
    write_consumed(request, false);
    pl_buf_append_byte(&request->body, '}');
    return 0;
}

/* The children of child `first`'s table; false when an earlier child has it. */
static bool write_table_metrics(struct pl_dynamo_request *request, uint32_t first, bool first_table)
{
    struct pl_operation *children = request->op.children;
    struct pl_buf *out = &request->body;

    if (children[first].plan.table == NULL || !pl_dynamo_has_collections(children[first].plan.table))
        return false;
    for (uint32_t i = 0; i < first; i++)
        if (pl_bytes_equal(children[i].asked.table_name, children[first].asked.table_name))
            return false;
    pl_buf_append(out, ",", !first_table);
    pl_dynamo_collections_write(out, named_table(request, first), children + first,
                                request->op.child_count - first);
    return true;
}

static int finish_write(struct pl_dynamo_request *request)
{
    bool metrics = asks_for_metrics(request->input);
    struct pl_buf *out = &request->body;
    bool first = true;

    pl_buf_append_byte(out, '{');
    if (metrics) {
        pl_buf_append_bytes(out, pl_str("\"ItemCollectionMetrics\":{"));
        for (uint32_t i = 0; i < request->op.child_count; i++)
            if (write_table_metrics(request, i, first))
                first = false;
        pl_buf_append_byte(out, '}');
    }
    write_consumed(request, !metrics);
    pl_buf_append_byte(out, '}');
    return 0;
}

/* ---- cancelled -------------------------------------------------------------------------------------- */

static bool is_duplicate(const struct pl_dynamo_request *request, const struct pl_operation *op)
{
    return request->call != &pl_dynamo_transact_write_items && pl_dynamo_statement_is_duplicate(op);
}

static struct pl_bytes code_of(const struct pl_dynamo_request *request, const struct pl_operation *op)
{
    return is_duplicate(request, op) ? pl_str("DuplicateItem") : pl_transaction_reason_code(op->reply.rc);
}

void pl_dynamo_reason_write(struct pl_buf *out, const struct pl_dynamo_request *request,
                            const struct pl_operation *op)
{
    const struct pl_reply *reply = &op->reply;

    pl_buf_append_bytes(out, pl_str("{\"Code\":"));
    pl_json_write_string(out, code_of(request, op));
    if (reply->rc != 0) {
        pl_buf_append_bytes(out, pl_str(",\"Message\":"));
        pl_json_write_string(
            out, pl_str(is_duplicate(request, op) ? PL_DYNAMO_DUPLICATE_ITEM : pl_reply_sentence(reply)));
    }
    if (reply->rc != 0 && reply->has_item) {
        pl_buf_append_bytes(out, pl_str(",\"Item\":"));
        pl_json_write_item(out, PL_JSON_TYPED, reply->item);
    }
    pl_dynamo_refusal_write(out, op);
    pl_buf_append_byte(out, '}');
}

int pl_dynamo_cancelled(struct pl_dynamo_request *request)
{
    struct pl_operation *op = &request->op;
    struct pl_buf text = { 0 }, reasons = { 0 };

    if (op->reply.rc != PL_ECANCELLED)
        return op->reply.rc;
    pl_buf_append_bytes(&text, pl_str(pl_error_sentence(PL_ECANCELLED)));
    pl_buf_append_bytes(&reasons, pl_str(",\"CancellationReasons\":["));
    for (uint32_t i = 0; i < op->child_count; i++) {
        pl_buf_append(&reasons, ",", i > 0);
        pl_dynamo_reason_write(&reasons, request, &op->children[i]);
        pl_buf_append_bytes(&text, pl_str(i > 0 ? ", " : " ["));
        pl_buf_append_bytes(&text, code_of(request, &op->children[i]));
    }
    pl_buf_append_byte(&text, ']');
    pl_buf_append_byte(&reasons, ']');
    if (pl_buf_status(&text) == 0 && pl_buf_status(&reasons) == 0) {
        request->sentence = pl_arena_copy(&request->arena, pl_buf_view(&text));
        request->more = pl_arena_copy(&request->arena, pl_buf_view(&reasons));
    }
    pl_buf_deinit(&text);
    pl_buf_deinit(&reasons);
    return request->sentence.data != NULL && request->more.data != NULL ? PL_ECANCELLED : PL_ENOMEM;
}

const struct pl_dynamo_call pl_dynamo_transact_write_items = { .name = "TransactWriteItems",
                                                               .input = &write_input,
                                                               .begin = begin_write,
                                                               .finish = finish_write,
                                                               .failed = pl_dynamo_cancelled };
const struct pl_dynamo_call pl_dynamo_transact_get_items = { .name = "TransactGetItems",
                                                             .input = &get_input,
                                                             .begin = begin_get,
                                                             .finish = finish_get,
                                                             .failed = pl_dynamo_cancelled };
