/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/authorize.h"

#include "protocol/access/forwarded_key.h"
#include "protocol/dynamo/arn.h"
#include "protocol/dynamo/statement.h"
#include "protocol/dynamo/stream_names.h"

/* A malformed ARN is taken as a name. If a pattern matches that, the call itself rejects it. */
static struct pl_bytes name_of(struct pl_bytes table)
{
    if (pl_dynamo_arn_is(table))
        (void)pl_dynamo_arn_table(table, &table);
    return table;
}

static int require(struct pl_dynamo_request *request, enum pl_permission permission, struct pl_bytes table)
{
    return pl_access_require(&request->access, permission, name_of(table));
}

static bool asks_for(const struct pl_dynamo_node *structure, const char *member)
{
    struct pl_bytes text = pl_dynamo_get_text(structure, member);

    return text.data != NULL && !pl_bytes_equal(text, pl_str("NONE"));
}

static const char ON_FAILURE[] = "ReturnValuesOnConditionCheckFailure";

/* --- where a call names its tables --- */

static int no_table(struct pl_dynamo_request *request, enum pl_permission permission)
{
    (void)request;
    (void)permission;
    return 0;
}

static int all_tables(struct pl_dynamo_request *request, enum pl_permission permission)
{
    return require(request, permission, PL_EVERYTHING);
}

static int table_name(struct pl_dynamo_request *request, enum pl_permission permission)
{
    return require(request, permission, pl_dynamo_get_text(request->input, "TableName"));
}

static int optional_table(struct pl_dynamo_request *request, enum pl_permission permission)
{
    return pl_dynamo_has(request->input, "TableName") ? table_name(request, permission) : 0;
}

static int listed_tables(struct pl_dynamo_request *request, enum pl_permission permission)
{
    if (pl_dynamo_has(request->input, "TableName"))
        return table_name(request, permission);
    request->needs_filter = !pl_key_may(request->access.key, permission, PL_EVERYTHING);
    return 0;
}

/* Looking up the two members costs more than asking whether the key may read anyway. */
static int written_item(struct pl_dynamo_request *request, enum pl_permission permission)
{
    struct pl_bytes table = name_of(pl_dynamo_get_text(request->input, "TableName"));
    int rc = pl_access_require(&request->access, permission, table);

    if (rc == 0 && request->call != &pl_dynamo_delete_item)
        rc = pl_access_require_put(&request->access, table);
    if (rc == 0 && !pl_key_may(request->access.key, PL_PERMISSION_READ, table) &&
        (asks_for(request->input, "ReturnValues") || asks_for(request->input, ON_FAILURE)))
        rc = pl_access_require(&request->access, PL_PERMISSION_READ, table);
    return rc;
}

static int resource_arn(struct pl_dynamo_request *request, enum pl_permission permission)
{
    struct pl_bytes arn = pl_dynamo_get_text(request->input, "ResourceArn"), table, label;

    return require(request, permission, pl_dynamo_stream_arn_split(arn, &table, &label) ? table : arn);
}

/* The call refuses a malformed ARN, and one whose backup is of another table. */
static int backup_arn(struct pl_dynamo_request *request, enum pl_permission permission)
{
    struct pl_dynamo_backup_arn arn;
    bool is_valid = pl_dynamo_arn_backup(pl_dynamo_get_text(request->input, "BackupArn"), &arn);

    return require(request, permission, is_valid ? arn.table : PL_EVERYTHING);
}

/* `permission` is for the source, whose items the new table shows. */
static int restored_table(struct pl_dynamo_request *request, enum pl_permission permission)
{
    const struct pl_dynamo_node *in = request->input;
    const char *source = pl_dynamo_has(in, "SourceTableArn") ? "SourceTableArn" : "SourceTableName";
    int rc = pl_dynamo_has(in, "BackupArn") ? backup_arn(request, permission)
                                            : require(request, permission, pl_dynamo_get_text(in, source));

    return rc != 0 ? rc : require(request, PL_PERMISSION_ADMIN, pl_dynamo_get_text(in, "TargetTableName"));
}

static int require_stream(struct pl_dynamo_request *request, enum pl_permission permission,
                          struct pl_bytes arn)
{
    struct pl_bytes table, label;

    return require(request, permission,
                   pl_dynamo_stream_arn_split(arn, &table, &label) ? table : PL_EVERYTHING);
}

static int stream_arn(struct pl_dynamo_request *request, enum pl_permission permission)
{
    return require_stream(request, permission, pl_dynamo_get_text(request->input, "StreamArn"));
}

static int shard_iterator(struct pl_dynamo_request *request, enum pl_permission permission)
{
    struct pl_dynamo_iterator iterator;

    return pl_dynamo_iterator_read(pl_dynamo_get_text(request->input, "ShardIterator"), &iterator)
               ? require_stream(request, permission, iterator.stream_arn)
               : all_tables(request, permission);
}

static bool has_put(const struct pl_dynamo_node *writes)
{
    const struct pl_dynamo_node *at = writes->first;

    while (at != NULL && !pl_dynamo_has(at, "PutRequest"))
        at = at->next;
    return at != NULL;
}

static int batch(struct pl_dynamo_request *request, enum pl_permission permission)
{
    const struct pl_dynamo_node *at = pl_dynamo_get(request->input, "RequestItems")->first;
    int rc = 0;

    for (; at != NULL && rc == 0; at = at->next) {
        rc = require(request, permission, at->name);
        if (rc == 0 && permission == PL_PERMISSION_WRITE &&
            pl_access_is_guarded(request->access.tables, name_of(at->name)) && has_put(at))
            rc = pl_access_require_put(&request->access, name_of(at->name));
    }
    return rc;
}

/* `kind` is the member's name in the transaction's item, such as "Put". */
static int require_action(struct pl_dynamo_request *request, const char *kind,
                          const struct pl_dynamo_node *action)
{
    struct pl_bytes table = pl_dynamo_get_text(action, "TableName");
    bool writes = strcmp(kind, "Get") != 0 && strcmp(kind, "ConditionCheck") != 0;
    int rc = writes ? require(request, PL_PERMISSION_WRITE, table) : 0;

    if (rc == 0 && writes && strcmp(kind, "Delete") != 0)
        rc = pl_access_require_put(&request->access, name_of(table));
    if (rc == 0 && (!writes || asks_for(action, ON_FAILURE)))
        rc = require(request, PL_PERMISSION_READ, table);
    return rc;
}

static int transaction(struct pl_dynamo_request *request, enum pl_permission permission)
{
    const struct pl_dynamo_node *at = pl_dynamo_get(request->input, "TransactItems")->first;
    int rc = 0;

    (void)permission;
    for (; at != NULL; at = at->next)
        for (uint32_t i = 0; at->members != NULL && i < at->shape->member_count && rc == 0; i++)
            if (at->members[i] != NULL)
                rc = require_action(request, at->shape->members[i].name, at->members[i]);
    return rc;
}

/* --- PartiQL --- */

static int require_statement(struct pl_dynamo_request *request, const struct pl_dynamo_parsed *parsed)
{
    const struct pl_partiql *s = &parsed->partiql;
    bool writes = s->verb != PL_PARTIQL_SELECT && s->verb != PL_PARTIQL_EXISTS;
    int rc;

    if (s->verb == PL_PARTIQL_CALL)
        return pl_access_require(&request->access, PL_PERMISSION_CALL, s->procedure);
    rc = writes ? pl_access_require(&request->access, PL_PERMISSION_WRITE, s->table) : 0;
    if (rc == 0 && writes && s->verb != PL_PARTIQL_DELETE)
        rc = pl_access_require_put(&request->access, s->table);
    if (rc == 0 && (!writes || s->returns != PL_RETURN_NONE || asks_for(parsed->structure, ON_FAILURE)))
        rc = pl_access_require(&request->access, PL_PERMISSION_READ, s->table);
    return rc;
}

/* A statement that cannot be parsed fails the whole call, because a leader of another release might accept it. */
static int require_statements(struct pl_dynamo_request *request, const struct pl_dynamo_node *first,
                              enum pl_partiql_call call)
{
    int rc;

    if (!request->access.lacks_admin && pl_key_may(request->access.key, PL_PERMISSION_ADMIN, PL_EVERYTHING))
        return 0;
    rc = pl_dynamo_statements_parse(request, first, call);
    for (const struct pl_dynamo_parsed *at = request->parsed; at != NULL && rc == 0; at = at->next)
        rc = require_statement(request, at);
    return rc;
}

static int statement(struct pl_dynamo_request *request, enum pl_permission permission)
{
    (void)permission;
    return require_statements(request, request->input, PL_PARTIQL_ALONE);
}

static int statement_batch(struct pl_dynamo_request *request, enum pl_permission permission)
{
    (void)permission;
    return require_statements(request, pl_dynamo_get(request->input, "Statements")->first,
                              PL_PARTIQL_IN_BATCH);
}

static int statement_transaction(struct pl_dynamo_request *request, enum pl_permission permission)
{
    (void)permission;
    return require_statements(request, pl_dynamo_get(request->input, "TransactStatements")->first,
                              PL_PARTIQL_IN_TRANSACTION);
}

/* --- the rules --- */

/* The functions of such rows ignore the permission. */
#define PL_PERMISSION_NONE PL_PERMISSION_UNKNOWN
#define PL_PERMISSION_EACH PL_PERMISSION_UNKNOWN

static const struct rule {
    int (*require)(struct pl_dynamo_request *request, enum pl_permission permission);
    enum pl_permission permission;
} rules[] = {
#define RULE(call, tables, permission, effect) { tables, PL_PERMISSION_##permission },
    PL_DYNAMO_CALLS(RULE)
#undef RULE
};

int pl_dynamo_authorize(struct pl_dynamo_request *request)
{
    const struct rule *rule = &rules[request->call_index];
    int rc;

    request->access.tables = request->context->tables;
    rc = rule->require(request, rule->permission);
    request->verdict = rc == 0            ? PL_DYNAMO_ALLOWED
                       : rc == PL_EDENIED ? PL_DYNAMO_DENIED
                                          : PL_DYNAMO_UNDECIDED;
    if (rc != PL_EDENIED)
        return rc;
    return pl_access_explain(&request->access, request->call->name, pl_operation_why(&request->op));
}
