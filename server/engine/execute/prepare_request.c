/* SPDX-License-Identifier: MIT */
#include "engine/execute/prepare_internal.h"

#include "model/exceeded.h"

/* The checks that need no table. */

static int check_returns(struct pl_operation *op)
{
    if ((op->name == PL_OP_PUT || op->name == PL_OP_DELETE) && op->asked.returns != PL_RETURN_NONE &&
        op->asked.returns != PL_RETURN_ALL_OLD)
        return pl_prepare_refuse(op, "ReturnValues can only be ALL_OLD or NONE");
    return 0;
}

static int check_has_condition(struct pl_operation *op)
{
    if (op->name == PL_OP_CONDITION_CHECK && op->asked.condition_text.data == NULL &&
        op->plan.condition == NULL && op->asked.condition_name.len == 0)
        return pl_prepare_refuse(
            op, "1 validation error detected: Value null at 'conditionCheck.conditionExpression' failed "
                "to satisfy constraint: Member must not be null");
    return 0;
}

int pl_prepare_check_size(struct pl_operation *op)
{
    if (op->name == PL_OP_PUT && op->asked.item.size_bytes > PL_ITEM_SIZE_MAX)
        return pl_prepare_refuse(op, PL_ITEM_SIZE_EXCEEDED);
    /* DynamoDB measures every update. The text of a single one is not parsed yet, and is measured with its key. */
    if (op->name == PL_OP_UPDATE && op->plan.update != NULL && !pl_prepare_names_causes(op) &&
        pl_update_carried_bytes(op->plan.update) > PL_ITEM_SIZE_MAX)
        return pl_prepare_refuse(op, PL_UPDATED_SIZE_EXCEEDED);
    return 0;
}

static int check_select_words(struct pl_operation *op)
{
    bool projects = op->asked.projection_text.data != NULL || op->plan.projection != NULL;
    enum pl_select select = op->asked.walk.select;

    if (projects && select != PL_SELECT_DEFAULT && select != PL_SELECT_SPECIFIC)
        return pl_prepare_refuse(
            op, op->plan.projection != NULL
                    ? "Cannot specify the AttributesToGet when choosing to get anything other than "
                      "SPECIFIC_ATTRIBUTES"
                    : "Cannot specify the ProjectionExpression when choosing to get anything other "
                      "than SPECIFIC_ATTRIBUTES");
    if (select == PL_SELECT_SPECIFIC && !projects)
        return pl_prepare_refuse(
            op, "Must specify the ProjectionExpression or AttributesToGet when choosing to get "
                "SPECIFIC_ATTRIBUTES");
    if (select == PL_SELECT_ALL_PROJECTED && op->asked.walk.index_name.len == 0)
        return pl_prepare_refuse(
            op, "ALL_PROJECTED_ATTRIBUTES can be used only when Querying using an IndexName");
    return 0;
}

static int check_segment(struct pl_operation *op)
{
    const struct pl_asked_walk *walk = &op->asked.walk;

    if (!walk->has_segment || walk->segment < walk->segment_count)
        return 0;
    return pl_operation_refuse(
        op, PL_EINVALID,
        "The Segment parameter is zero-based and must be less than parameter TotalSegments: "
        "Segment: %u is not less than TotalSegments: %u",
        walk->segment, walk->segment_count);
}

static int check_key_condition_given(struct pl_operation *op)
{
    if (op->name == PL_OP_QUERY && op->asked.key_condition_text.data == NULL &&
        op->asked.walk.key_conditions == NULL)
        return pl_prepare_refuse(
            op, "Either the KeyConditions or KeyConditionExpression parameter must be specified in "
                "the request.");
    return 0;
}

/* Expressions in which a value may stand; all but the projection. */
static bool takes_values(const struct pl_operation *op)
{
    return op->asked.condition_text.data != NULL || op->asked.update_text.data != NULL ||
           op->asked.filter_text.data != NULL || op->asked.key_condition_text.data != NULL;
}

static const char *missing_for_values(const struct pl_operation *op)
{
    switch (op->name) {
    case PL_OP_UPDATE:
        return "UpdateExpression and ConditionExpression are null";
    case PL_OP_QUERY:
        return "FilterExpression and KeyConditionExpression are null";
    case PL_OP_SCAN:
        return "FilterExpression is null";
    case PL_OP_SEARCH:
        return "SearchConditionExpression is null";
    default:
        return "ConditionExpression is null";
    }
}

static int check_placeholders(struct pl_operation *op)
{
    const struct pl_expr_params *params = &op->asked.params;
    int rc = 0;

    if (params->name_count > 0 && !takes_values(op) && op->asked.projection_text.data == NULL)
        return pl_prepare_refuse(op, "ExpressionAttributeNames can only be specified when using expressions");
    if (params->name_count > 0)
        rc = pl_expr_check_names(params, pl_operation_why(op));
    if (rc != 0 || params->value_count == 0)
        return rc;
    if (!takes_values(op))
        return pl_operation_refuse(
            op, PL_EINVALID, "ExpressionAttributeValues can only be specified when using expressions: %s",
            missing_for_values(op));
    return pl_expr_check_values(params, pl_operation_why(op));
}

static int check_item(struct pl_operation *op)
{
    int rc = check_returns(op);

    if (rc == 0)
        rc = check_has_condition(op);
    /* A transaction measures its items after it has found their tables. */
    if (rc != 0 || (op->parent != NULL && op->parent->name == PL_OP_TRANSACT_WRITE))
        return rc;
    return pl_prepare_check_size(op);
}

static int check_walk(struct pl_operation *op)
{
    int rc = check_select_words(op);

    if (rc == 0)
        rc = check_segment(op);
    return rc != 0 ? rc : check_key_condition_given(op);
}

/* Mistakes that do not depend on the table are reported before a missing table. */
int pl_prepare_request(struct pl_operation *op)
{
    int rc = check_placeholders(op);

    if (rc == 0 && op->name == PL_OP_SEARCH)
        return pl_prepare_search_request(op);
    if (rc == 0)
        rc = op->name == PL_OP_QUERY || op->name == PL_OP_SCAN ? check_walk(op) : check_item(op);
    if (rc != 0 || (!takes_values(op) && op->asked.projection_text.data == NULL))
        return rc;
    return pl_operation_parse(op);
}
