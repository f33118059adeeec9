/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/subjects.h"

#include "protocol/dynamo/arn.h"
#include "protocol/dynamo/statement.h"
#include "protocol/dynamo/stream_names.h"

/* `text` is a name, or the ARN of a table or of its stream. */
static void visit_table(struct pl_dynamo_subject_visitor *visitor, struct pl_bytes text)
{
    struct pl_bytes table = text, label;

    if (text.len == 0)
        return;
    if (pl_dynamo_arn_is(text) && !pl_dynamo_stream_arn_split(text, &table, &label) &&
        !pl_dynamo_arn_table(text, &table))
        return;
    if (table.len > 0)
        visitor->visit(visitor, table, false);
}

/* --- the members of an input that name subjects --- */

static void visit_text(struct pl_dynamo_subject_visitor *visitor, const struct pl_dynamo_node *member)
{
    visit_table(visitor, member->text);
}

static void visit_batch(struct pl_dynamo_subject_visitor *visitor, const struct pl_dynamo_node *member)
{
    for (const struct pl_dynamo_node *at = member->first; at != NULL; at = at->next)
        visit_table(visitor, at->name);
}

static void visit_transaction(struct pl_dynamo_subject_visitor *visitor, const struct pl_dynamo_node *member)
{
    for (const struct pl_dynamo_node *at = member->first; at != NULL; at = at->next)
        for (uint32_t i = 0; at->members != NULL && i < at->shape->member_count; i++)
            if (at->members[i] != NULL)
                visit_table(visitor, pl_dynamo_get_text(at->members[i], "TableName"));
}

static void visit_iterator(struct pl_dynamo_subject_visitor *visitor, const struct pl_dynamo_node *member)
{
    struct pl_dynamo_iterator iterator;

    if (pl_dynamo_iterator_read(member->text, &iterator))
        visit_table(visitor, iterator.stream_arn);
}

/* No call has more than one of them. */
static const struct {
    const char *name;
    void (*visit)(struct pl_dynamo_subject_visitor *visitor, const struct pl_dynamo_node *member);
} members[] = {
    { "TableName", visit_text },   { "RequestItems", visit_batch }, { "TransactItems", visit_transaction },
    { "ResourceArn", visit_text }, { "StreamArn", visit_text },     { "ShardIterator", visit_iterator },
};

/* --- calls --- */

/* A success shows that the input is valid, so the statements that were left to another node can be parsed. */
static void visit_statements(struct pl_dynamo_request *request, struct pl_dynamo_subject_visitor *visitor)
{
    if (request->status == 200)
        pl_dynamo_statements_name_rest(request);
    for (const struct pl_dynamo_named *at = request->first_named; at != NULL; at = at->next)
        if (at->name.len > 0)
            visitor->visit(visitor, at->name, at->is_procedure);
}

void pl_dynamo_subjects_visit(struct pl_dynamo_request *request, struct pl_dynamo_subject_visitor *visitor)
{
    if (request->input == NULL)
        return;
    if (pl_dynamo_effect_of(request) == PL_DYNAMO_STATEMENTS) {
        visit_statements(request, visitor);
        return;
    }
    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++)
        if (pl_dynamo_has(request->input, members[i].name)) {
            members[i].visit(visitor, pl_dynamo_get(request->input, members[i].name));
            return;
        }
}

/* The statements of a batch fail one by one. A list takes a table as a filter, and a stream outlives its table. */
bool pl_dynamo_subjects_are_needed(const struct pl_dynamo_request *request)
{
    static const char failure[] = "\"Error\":{\"Code\"";
    const struct pl_dynamo_call *call = request->call;

    if (call == &pl_dynamo_batch_execute_statement)
        return request->body.len > 0 &&
               memmem(request->body.data, request->body.len, failure, strlen(failure)) == NULL;
    return call != NULL && !call->streams && call != &pl_dynamo_list_backups &&
           call != &pl_dynamo_list_contributor_insights && call != &pl_dynamo_delete_table;
}
