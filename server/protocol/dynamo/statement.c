/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/statement.h"

#include "model/json/json.h"
#include "protocol/dynamo/params.h"

const struct pl_dynamo_shape pl_dynamo_statement_text = {
    .kind = PL_DYNAMO_STRING, .has_min = true, .min = 1, .max = PL_PARTIQL_TEXT_MAX
};
static const struct pl_dynamo_shape parameter = { .kind = PL_DYNAMO_VALUE,
                                                  .name = "AttributeValue",
                                                  .one_level_more = true };
const struct pl_dynamo_shape pl_dynamo_statement_parameters = {
    .kind = PL_DYNAMO_LIST, .has_min = true, .min = 1, .is_parameters = true, .element = &parameter
};

/* ---- reading ---------------------------------------------------------------------------------------- */

int pl_dynamo_statement_check_parameters(struct pl_dynamo_request *request,
                                         const struct pl_dynamo_node *structure)
{
    const struct pl_dynamo_node *list = pl_dynamo_get(structure, "Parameters");
    const struct pl_dynamo_node *at = list != NULL ? list->first : NULL;

    while (at != NULL && at->rc == 0)
        at = at->next;
    return pl_dynamo_check_value(request, at);
}

static int take_parameters(struct pl_dynamo_request *request, const struct pl_dynamo_node *structure,
                           struct pl_partiql_source *out)
{
    const struct pl_dynamo_node *list = pl_dynamo_get(structure, "Parameters");
    struct pl_value *values;
    int rc = pl_dynamo_statement_check_parameters(request, structure);

    if (rc != 0 || list == NULL || list->count == 0)
        return rc;
    values = pl_arena_zalloc(&request->arena, list->count, sizeof *values);
    if (values == NULL)
        return PL_ENOMEM;
    for (const struct pl_dynamo_node *at = list->first; at != NULL; at = at->next)
        values[out->parameter_count++] = pl_dynamo_node_value(at, &request->bytes);
    out->parameters = values;
    return 0;
}

/* Why the statement cannot use the index that it names; NULL: it can. */
static const char *index_refusal(const struct pl_dynamo_statement *s)
{
    if (s->index == NULL)
        return "The table does not have the specified index";
    if (s->partiql.verb == PL_PARTIQL_EXISTS)
        return "Operations on indices are not supported in transactions";
    if (s->partiql.verb != PL_PARTIQL_SELECT)
        return "This operation is not supported on an index";
    if (s->partiql.source.call == PL_PARTIQL_IN_TRANSACTION)
        return "Reads on indices are not supported within transactions.";
    return NULL;
}

/* `parsed` is 0 or PL_EINVALID: an index with several attributes in a key is refused before most other mistakes. */
static int find_table(struct pl_dynamo_request *request, struct pl_dynamo_statement *s, int parsed)
{
    const char *refusal;

    if (s->partiql.table.len > 0)
        s->table = pl_tables_find(request->context->tables, s->partiql.table);
    if (s->table != NULL && s->partiql.index.len > 0)
        s->index = pl_table_index(s->table, s->partiql.index);
    if (s->index != NULL && (s->index->keys.partition_count > 1 || s->index->keys.sort_count > 1))
        return pl_dynamo_invalid(request, "PartiQL statements cannot be executed on tables with "
                                          "multi-attribute HASH keys or multi-attribute RANGE keys.");
    if (parsed != 0)
        return parsed;
    if (s->table == NULL)
        return PL_ENOTABLE;
    refusal = s->partiql.index.len > 0 ? index_refusal(s) : NULL;
    if (refusal == NULL && s->index != NULL && s->index->vector != NULL)
        refusal = "Scan operation not supported on this index type";
    return refusal == NULL ? 0 : pl_dynamo_invalid(request, "%s", refusal);
}

/* A plan names key attributes and may be used in a later step, when the table is no longer this one. */
static int keep_keys(struct pl_dynamo_request *request, struct pl_dynamo_statement *s)
{
    s->keys = s->index != NULL ? s->index->keys : s->table->keys;
    s->keys.partition[0].name = pl_arena_copy(&request->arena, s->keys.partition[0].name);
    s->keys.sort[0].name =
        pl_arena_copy(&request->arena, s->keys.sort_count > 0 ? s->keys.sort[0].name : pl_str(""));
    return s->keys.partition[0].name.data != NULL && s->keys.sort[0].name.data != NULL ? 0 : PL_ENOMEM;
}

/* Statements are parsed in their order, but some more than once. */
static int note_name(struct pl_dynamo_request *request, const struct pl_dynamo_node *structure,
                     const struct pl_partiql *partiql)
{
    struct pl_dynamo_named *last = request->last_named, *named;

    if (last != NULL && last->structure->next != structure)
        return 0;
    named = pl_arena_zalloc(&request->arena, 1, sizeof *named);
    if (named == NULL)
        return PL_ENOMEM;
    named->structure = structure;
    named->is_procedure = partiql->verb == PL_PARTIQL_CALL;
    named->name = named->is_procedure ? partiql->procedure : partiql->table;
    *(last == NULL ? &request->first_named : &last->next) = request->last_named = named;
    return 0;
}

static int parse(struct pl_dynamo_request *request, const struct pl_dynamo_node *structure,
                 enum pl_partiql_call call, struct pl_partiql *out)
{
    struct pl_partiql_source source = { .text = pl_dynamo_get_text(structure, "Statement"), .call = call };
    int rc = take_parameters(request, structure, &source);

    if (rc == 0)
        rc = pl_partiql_parse(&source, &request->arena, out, pl_operation_why(&request->op));
    return note_name(request, structure, out) != 0 ? PL_ENOMEM : rc;
}

void pl_dynamo_statements_name_rest(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *at =
        request->last_named == NULL ? NULL : request->last_named->structure->next;
    bool is_batch = request->call == &pl_dynamo_batch_execute_statement;

    for (; at != NULL; at = at->next)
        (void)parse(request, at, is_batch ? PL_PARTIQL_IN_BATCH : PL_PARTIQL_IN_TRANSACTION,
                    &(struct pl_partiql){ 0 });
}

int pl_dynamo_statements_parse(struct pl_dynamo_request *request, const struct pl_dynamo_node *first,
                               enum pl_partiql_call call)
{
    const struct pl_dynamo_parsed **end = &request->parsed;
    int rc = 0;

    for (const struct pl_dynamo_node *at = first; at != NULL && rc == 0; at = at->next) {
        struct pl_dynamo_parsed *parsed = pl_arena_zalloc(&request->arena, 1, sizeof *parsed);

        if (parsed == NULL)
            return PL_ENOMEM;
        parsed->structure = at;
        *end = parsed;
        end = &parsed->next;
        rc = parse(request, at, call, &parsed->partiql);
    }
    return rc;
}

int pl_dynamo_statement_read(struct pl_dynamo_request *request, const struct pl_dynamo_node *structure,
                             enum pl_partiql_call call, struct pl_dynamo_statement *out)
{
    struct pl_reason *why = pl_operation_why(&request->op);
    int rc = 0;

    *out = (struct pl_dynamo_statement){ .structure = structure };
    if (request->parsed == NULL) {
        rc = parse(request, structure, call, &out->partiql);
    } else {
        PL_ASSERT(request->parsed->structure == structure);
        out->partiql = request->parsed->partiql;
        request->parsed = request->parsed->next;
    }
    if (out->partiql.verb == PL_PARTIQL_CALL)
        return rc;
    if (rc != PL_ENOMEM)
        rc = find_table(request, out, rc);
    if (rc == 0)
        rc = keep_keys(request, out);
    if (rc != 0 || (call == PL_PARTIQL_ALONE && pl_dynamo_statement_reads(out)))
        return rc;
    return pl_partiql_target(&out->partiql, &out->keys, &request->arena, &out->target, why);
}

bool pl_dynamo_statement_reads(const struct pl_dynamo_statement *statement)
{
    return statement->partiql.verb == PL_PARTIQL_SELECT;
}

/* ---- the operation ---------------------------------------------------------------------------------- */

void pl_dynamo_statement_operation(const struct pl_dynamo_request *request,
                                   const struct pl_dynamo_statement *s, struct pl_operation *op)
{
    static const enum pl_operation_name names[] = {
        [PL_PARTIQL_SELECT] = PL_OP_GET,
        [PL_PARTIQL_INSERT] = PL_OP_PUT,
        [PL_PARTIQL_UPDATE] = PL_OP_UPDATE,
        [PL_PARTIQL_DELETE] = PL_OP_DELETE,
        [PL_PARTIQL_EXISTS] = PL_OP_CONDITION_CHECK,
    };
    struct pl_bytes on_failure = pl_dynamo_get_text(s->structure, "ReturnValuesOnConditionCheckFailure");

    if (s->partiql.verb == PL_PARTIQL_CALL) {
        op->name = PL_OP_CALL;
        op->asked.shows_duplicate = true;
        op->asked.procedure = s->partiql.procedure;
        op->asked.item = s->partiql.item;
        op->asked.report = PL_CAPACITY_NONE;
        op->asked.answer_form = pl_bytes(NULL, 0);
        return;
    }
    op->name = names[s->partiql.verb];
    op->asked.failure_costs_old = true;
    op->asked.shows_duplicate = op->name == PL_OP_PUT || op->name == PL_OP_UPDATE;
    op->asked.table_name = s->partiql.table;
    op->asked.item = s->target.item;
    op->asked.returns = s->partiql.returns;
    op->asked.return_old_on_failure = (op->name == PL_OP_UPDATE || op->name == PL_OP_DELETE) &&
                                      pl_bytes_equal(on_failure, pl_str("ALL_OLD"));
    op->asked.report = pl_dynamo_report_asked(request->input);
    op->plan.condition = s->target.condition;
    op->plan.update = s->partiql.update;
    op->plan.projection = op->name == PL_OP_GET ? s->partiql.projection : NULL;
}

bool pl_dynamo_statement_is_duplicate(const struct pl_operation *op)
{
    return op->name == PL_OP_PUT && op->reply.rc == PL_ECONDITION;
}

void pl_dynamo_statement_write_result(struct pl_buf *out, const char *before, const struct pl_value *result)
{
    if (result == NULL || result->type == PL_TYPE_NULL)
        return;
    pl_buf_append_bytes(out, pl_str(before));
    if (result->type == PL_TYPE_M) {
        pl_json_write_item(out, PL_JSON_TYPED, (struct pl_item){ .bytes = result->payload });
        return;
    }
    pl_buf_append_bytes(out, pl_str("{\"result\":"));
    pl_json_write_value(out, PL_JSON_TYPED, *result);
    pl_buf_append_byte(out, '}');
}
