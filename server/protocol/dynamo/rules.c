/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/rules.h"

#include "protocol/dynamo/arn.h"

#define CAPACITY   "ReturnConsumedCapacity"
#define METRICS    "ReturnItemCollectionMetrics"
#define ON_FAILURE "ReturnValuesOnConditionCheckFailure"
#define OPERATOR   "ConditionalOperator"
#define RETURNS    "ReturnValues"
#define TABLE      "TableName"

/* clang-format off */
static const char *const very_deep_put[]    = { RETURNS, OPERATOR, "Item", ON_FAILURE, CAPACITY, METRICS, TABLE, NULL };
static const char *const very_deep_update[] = { CAPACITY, TABLE, RETURNS, OPERATOR, ON_FAILURE, METRICS, "Key", NULL };
static const char *const very_deep_delete[] = { RETURNS, OPERATOR, ON_FAILURE, CAPACITY, METRICS, "Key", TABLE, NULL };
static const char *const keyless_update[]   = { CAPACITY, TABLE, RETURNS, OPERATOR, "Key", NULL };

#define ITEMS        .is_for_items = true
#define DATA_NAME    ITEMS, .table_name = { .length_first = true, .first_alone = true, .empty_is_newer = true }
#define CONTROL_NAME .table_name = { .length_first = true, .in_utf16 = true, .absence_alone = true }
#define WRITE        .counts_mistakes = true, .conditional_operator = PL_DYNAMO_OPERATOR_OWN_TEXT

static const struct pl_dynamo_rules rules[] = {
    { &pl_dynamo_get_item,                DATA_NAME },
    { &pl_dynamo_put_item,                DATA_NAME, WRITE, .very_deep_order = very_deep_put },
    { &pl_dynamo_delete_item,             DATA_NAME, WRITE, .very_deep_order = very_deep_delete },
    { &pl_dynamo_update_item,             ITEMS, .table_name.empty_is_newer = true, WRITE, .first_member_alone = true,
                                          .very_deep_order = very_deep_update, .keyless_order = keyless_update },
    { &pl_dynamo_query,                   DATA_NAME, .conditional_operator = PL_DYNAMO_OPERATOR_ALONE },
    { &pl_dynamo_scan,                    DATA_NAME },
    { &pl_dynamo_search_vectors,          DATA_NAME },
    { &pl_dynamo_batch_get_item,          ITEMS },
    { &pl_dynamo_batch_write_item,        ITEMS, .older_values = true, .table_keys_last = true },
    { &pl_dynamo_transact_get_items,      ITEMS },
    { &pl_dynamo_transact_write_items,    ITEMS, .names_deep_placeholder = true },
    { &pl_dynamo_execute_statement,       .older_values = true },
    { &pl_dynamo_batch_execute_statement, .older_values = true },
    { &pl_dynamo_execute_transaction,     .older_values = true },
    { &pl_dynamo_create_table,            CONTROL_NAME },
    { &pl_dynamo_describe_table,          CONTROL_NAME },
    { &pl_dynamo_update_table,            CONTROL_NAME },
    { &pl_dynamo_delete_table,            CONTROL_NAME },
    { &pl_dynamo_list_streams,            .table_name.refuses_arn = true },
    { .call = NULL },
};
/* clang-format on */

const struct pl_dynamo_rules *pl_dynamo_rules_of(const struct pl_dynamo_call *call)
{
    const struct pl_dynamo_rules *at = rules;

    while (at->call != NULL && at->call != call)
        at++;
    return at;
}

/* Empty when there is none under `node`, which may be NULL. */
static struct pl_bytes first_table(const struct pl_dynamo_node *node)
{
    struct pl_bytes name = { 0 };

    if (node == NULL)
        return name;
    if (node->shape->table_name)
        return node->text;
    if (node->first != NULL)
        return node->shape->table_keys ? node->first->name : first_table(node->first);
    for (uint32_t i = 0; node->members != NULL && i < node->shape->member_count && name.len == 0; i++)
        name = first_table(node->members[i]);
    return name;
}

bool pl_dynamo_is_native_table(const struct pl_dynamo_request *request)
{
    struct pl_bytes name = first_table(request->input);
    const struct pl_table *table;

    if (name.len == 0 || (pl_dynamo_arn_is(name) && !pl_dynamo_arn_table(name, &name)))
        return false;
    table = pl_tables_find(request->context->tables, name);
    return table != NULL && (pl_table_is_defined_by_module(table) || table->dynamodb.len == 0);
}
