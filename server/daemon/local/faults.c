/* SPDX-License-Identifier: MIT */
#include "daemon/local/faults.h"

#include "protocol/dynamo/arn.h"
#include "protocol/dynamo/call.h"

#include <stdlib.h>

struct pl_fault_entry {
    struct pl_fault_entry *next;
    const struct pl_node *node;
    struct pl_fault_rule rule;
};

const struct pl_reason pl_fault_reason = { "Internal server error, which a test has asked for" };

/* ---- the list --------------------------------------------------------------------------------------- */

void pl_faults_init(struct pl_faults *faults)
{
    faults->first = NULL;
    pthread_mutex_init(&faults->lock, NULL);
}

void pl_faults_deinit(struct pl_faults *faults)
{
    pl_faults_clear(faults, NULL);
    pthread_mutex_destroy(&faults->lock);
}

int pl_faults_add(struct pl_faults *faults, const struct pl_node *node, const struct pl_fault_rule *rule,
                  struct pl_reason *why)
{
    struct pl_fault_entry *entry = malloc(sizeof *entry), **end;
    uint32_t count = 0;

    if (entry == NULL)
        return PL_ENOMEM;
    *entry = (struct pl_fault_entry){ .node = node, .rule = *rule };
    pthread_mutex_lock(&faults->lock);
    for (end = &faults->first; *end != NULL; end = &(*end)->next)
        count += (*end)->node == node;
    if (count < PL_FAULT_RULES_MAX)
        *end = entry;
    pthread_mutex_unlock(&faults->lock);
    if (count < PL_FAULT_RULES_MAX)
        return 0;
    free(entry);
    return pl_reason_set(why, PL_EINVALID, "%u failures are waiting already: use \"times\", or a reset",
                         count);
}

static void remove_entry(struct pl_fault_entry **at)
{
    struct pl_fault_entry *entry = *at;

    *at = entry->next;
    free(entry);
}

void pl_faults_clear(struct pl_faults *faults, const struct pl_node *node)
{
    pthread_mutex_lock(&faults->lock);
    for (struct pl_fault_entry **at = &faults->first; *at != NULL;) {
        if (node == NULL || (*at)->node == node)
            remove_entry(at);
        else
            at = &(*at)->next;
    }
    pthread_mutex_unlock(&faults->lock);
}

/* ---- matching --------------------------------------------------------------------------------------- */

static bool is_batch(const struct pl_operation *op)
{
    return op->name == PL_OP_BATCH_GET || op->name == PL_OP_BATCH_WRITE;
}

static bool is_transaction(const struct pl_operation *op)
{
    return op->name == PL_OP_TRANSACT_GET || op->name == PL_OP_TRANSACT_WRITE;
}

/* A call that has its status already needed no operation. */
static bool uses_items(const struct pl_dynamo_request *request)
{
    return request->status == 0 &&
           (request->op.name <= PL_OP_TRANSACT_WRITE || request->op.name == PL_OP_CALL);
}

static bool can_have(const struct pl_dynamo_request *request, enum pl_fault_kind kind)
{
    const struct pl_operation *op = &request->op;
    bool writes = pl_operation_kind(op->name) != PL_OPERATION_READ;

    switch (kind) {
    case PL_FAULT_UNPROCESSED:
        return is_batch(op);
    case PL_FAULT_CONFLICT:
        return is_transaction(op) || (writes && !is_batch(op));
    case PL_FAULT_ERROR_AFTER_WRITE:
        return writes || !uses_items(request);
    default:
        return true;
    }
}

/* The ARN of a stream or a backup begins with that of its table. */
static struct pl_bytes table_in_arn(struct pl_bytes arn)
{
    struct pl_bytes resource = pl_dynamo_arn_field(arn, PL_DYNAMO_ARN_RESOURCE), kind = pl_str("table/");
    size_t end = kind.len;

    if (!pl_bytes_has_prefix(resource, kind))
        return pl_str("");
    while (end < resource.len && resource.data[end] != '/')
        end++;
    return pl_bytes(resource.data + kind.len, end - kind.len);
}

static bool covers(const struct pl_fault_rule *rule, struct pl_bytes table)
{
    return rule->table[0] == '\0' ||
           pl_bytes_equal(pl_dynamo_arn_is(table) ? table_in_arn(table) : table, pl_str(rule->table));
}

static uint32_t count_covered_children(const struct pl_fault_rule *rule, const struct pl_operation *op)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < op->child_count; i++)
        count += covers(rule, op->children[i].asked.table_name);
    return count;
}

static bool matches(const struct pl_fault_rule *rule, const struct pl_dynamo_request *request)
{
    static const char *const members[] = { "TableName",   "SourceTableName", "SourceTableArn",
                                           "ResourceArn", "StreamArn",       "BackupArn" };
    const struct pl_operation *op = &request->op;

    if (rule->call != NULL ? rule->call != request->call : !uses_items(request))
        return false;
    if ((rule->is_for_procedures && op->name != PL_OP_CALL) || !can_have(request, rule->fault.kind))
        return false;
    for (size_t i = 0; request->input != NULL && i < sizeof members / sizeof members[0]; i++)
        if (pl_dynamo_has(request->input, members[i]))
            return covers(rule, pl_dynamo_get_text(request->input, members[i]));
    return covers(rule, op->asked.table_name) || count_covered_children(rule, op) > 0;
}

static bool take_rule(struct pl_faults *faults, const struct pl_node *node,
                      const struct pl_dynamo_request *request, struct pl_fault_rule *out)
{
    struct pl_fault_entry **at = &faults->first;
    bool found;

    pthread_mutex_lock(&faults->lock);
    while (*at != NULL && ((*at)->node != node || !matches(&(*at)->rule, request)))
        at = &(*at)->next;
    found = *at != NULL;
    if (found) {
        *out = (*at)->rule;
        if (--(*at)->rule.times == 0)
            remove_entry(at);
    }
    pthread_mutex_unlock(&faults->lock);
    return found;
}

/* ---- failing: each function returns the operation's error, or 0 if it is to run --------------------- */

/* In a batch or a transaction, the first item in the rule's table gets `rc`. That cancels a transaction. */
static int refuse_item(const struct pl_fault_rule *rule, struct pl_operation *op, int rc)
{
    for (uint32_t i = 0; i < op->child_count; i++) {
        if (covers(rule, op->children[i].asked.table_name)) {
            op->children[i].reply.rc = rc;
            return is_transaction(op) ? PL_ECANCELLED : rc;
        }
    }
    return rc;
}

/* As in DynamoDB, a batch of which nothing is processed fails. Otherwise the router skips the children that are marked. */
static int leave_unprocessed(const struct pl_fault_rule *rule, struct pl_operation *batch)
{
    uint32_t covered = count_covered_children(rule, batch);
    uint32_t left = rule->items == 0 ? (covered + 1) / 2 : rule->items < covered ? rule->items : covered;

    if (left == batch->child_count)
        return PL_ETHROUGHPUT;
    for (uint32_t i = batch->child_count; left > 0; i--) {
        if (covers(rule, batch->children[i - 1].asked.table_name)) {
            batch->children[i - 1].reply = (struct pl_reply){ .rc = PL_ETHROUGHPUT, .unprocessed = 1 };
            left--;
        }
    }
    return 0;
}

static int apply(const struct pl_fault_rule *rule, struct pl_dynamo_request *request)
{
    switch (rule->fault.kind) {
    case PL_FAULT_THROTTLING:
        if (uses_items(request))
            return refuse_item(rule, &request->op, PL_ETHROUGHPUT);
        return pl_dynamo_error(request, "ThrottlingException",
                               "Rate of requests exceeds the allowed throughput.");
    case PL_FAULT_UNPROCESSED:
        return leave_unprocessed(rule, &request->op);
    case PL_FAULT_CONFLICT:
        return refuse_item(rule, &request->op, PL_ECONFLICT);
    case PL_FAULT_ERROR:
        return pl_operation_fail(&request->op, PL_EIO, &pl_fault_reason);
    default:
        return 0;
    }
}

bool pl_faults_inject(struct pl_faults *faults, const struct pl_node *node, struct pl_dynamo_request *request,
                      struct pl_fault *out)
{
    struct pl_fault_rule rule = { 0 };

    if (!take_rule(faults, node, request, &rule))
        return false;
    *out = rule.fault;
    request->op.reply.rc = apply(&rule, request);
    return request->op.reply.rc != 0;
}
