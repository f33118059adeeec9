/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/wording.h"

#include "model/numeral.h"
#include "protocol/dynamo/rules.h"

#define P             "One or more parameter values were invalid: "
#define ONE_CONDITION "KeyConditionExpressions must only contain one condition per key"
#define NO_EXPRESSION "ExpressionAttributeValues can only be specified when using expressions"
#define WRONG_KEY     "The provided key element does not match the schema"
#define MISMATCH      "The request has a different payload"
#define OTHER_REQUEST                                                                                        \
    "Specified idempotent token was used with different request parameters within the idempotency window"

#define WRONG_OPERAND "Invalid UpdateExpression: Incorrect operand type for operator or function; operator: "
#define OPERAND(action, ours, theirs)                                                                        \
    { NULL, WRONG_OPERAND action ", operand type: " ours,                                                    \
      WRONG_OPERAND action ", operand type: " theirs ", typeSet: ALLOWED_FOR_" action "_OPERAND" }

/* A sentence of the engine that begins like this is replaced as a whole. */
static const struct {
    const struct pl_dynamo_call *call; /* NULL: any */
    const char *beginning;
    const char *replacement; /* NULL: the beginning alone */
} replacements[] = {
    { NULL, "Invalid UpdateExpression: Expression size has exceeded the maximum allowed size;", NULL },
    { NULL, NO_EXPRESSION ": ConditionExpression", NO_EXPRESSION },
    { NULL, NO_EXPRESSION ": UpdateExpression", NO_EXPRESSION },
    OPERAND("ADD", "BINARY", "Binary"),
    OPERAND("ADD", "BOOLEAN", "BOOL"),
    OPERAND("DELETE", "BINARY", "Binary"),
    OPERAND("DELETE", "BOOLEAN", "BOOL"),
    OPERAND("DELETE", "STRING", "STRING"),
    OPERAND("DELETE", "NUMBER", "NUMBER"),
    OPERAND("DELETE", "NULL", "NULL"),
    OPERAND("DELETE", "LIST", "LIST"),
    OPERAND("DELETE", "MAP", "MAP"),
    { &pl_dynamo_update_item, PL_NESTING_EXCEEDED, PL_DYNAMO_TOO_DEEP },
    { &pl_dynamo_query, ONE_CONDITION, "Invalid KeyConditionExpression: " ONE_CONDITION },
    { &pl_dynamo_query, WRONG_KEY, PL_DYNAMO_BAD_START },
    { &pl_dynamo_query, PL_DYNAMO_BAD_START ": " WRONG_KEY, PL_DYNAMO_BAD_START },
    { &pl_dynamo_scan, WRONG_KEY, PL_DYNAMO_BAD_START },
    { &pl_dynamo_scan, PL_DYNAMO_BAD_START ": " WRONG_KEY, PL_DYNAMO_BAD_START },
    { &pl_dynamo_scan, "The Segment parameter is zero-based and must be less than parameter TotalSegments",
      NULL },
    { &pl_dynamo_transact_get_items, P "Empty attribute name", "Empty attribute name" },
    { &pl_dynamo_transact_write_items, P "Empty attribute name", "Empty attribute name" },
    { &pl_dynamo_transact_write_items, MISMATCH, OTHER_REQUEST },
    { &pl_dynamo_execute_transaction, MISMATCH, OTHER_REQUEST },
};

/* The beginnings of the sentences that a call with `counts_mistakes` counts. */
static const char *const counted[] = {
    /* values */
    PL_NUMERAL_INVALID,
    PL_NUMERAL_OVERFLOW,
    PL_NUMERAL_UNDERFLOW,
    "Attempting to store more than 38",
    P "Input collection",
    P "An string set",
    P "An number set",
    P "Binary sets",
    P "Null attribute value",
    PL_DYNAMO_TOO_DEEP,
    /* expressions and their placeholders */
    "Invalid UpdateExpression",
    "Invalid ConditionExpression",
    "ExpressionAttribute",
    "Value provided in ExpressionAttribute",
    "Can not use both expression and non-expression",
    /* Expected */
    P "Value ",
    P "Exists and ComparisonOperator",
    P "AttributeValue",
    P "ComparisonOperator",
    P "Invalid number of argument(s)",
    "The BETWEEN condition",
    /* other members */
    "ReturnValues can only be",
};

static const char *replaced(const struct pl_dynamo_call *call, const char *sentence)
{
    for (size_t i = 0; i < sizeof replacements / sizeof replacements[0]; i++)
        if ((replacements[i].call == NULL || replacements[i].call == call) &&
            pl_bytes_has_prefix(pl_str(sentence), pl_str(replacements[i].beginning)))
            return replacements[i].replacement != NULL ? replacements[i].replacement
                                                       : replacements[i].beginning;
    return sentence;
}

/* Only mistakes of the request itself are counted: a sum that overflows is found after the table. The older validator counts none. */
static bool is_counted(const struct pl_dynamo_request *request, const char *sentence)
{
    if (request->op.plan.table != NULL || !pl_dynamo_rules_of(request->call)->counts_mistakes ||
        (request->input != NULL && request->input->very_deep))
        return false;
    for (size_t i = 0; i < sizeof counted / sizeof counted[0]; i++)
        if (pl_bytes_has_prefix(pl_str(sentence), pl_str(counted[i])))
            return true;
    return false;
}

const char *pl_dynamo_wording(const struct pl_dynamo_request *request, int rc, struct pl_reason *room)
{
    const char *sentence = pl_reason_text(request->op.reply.why, rc);

    if ((rc != PL_EINVALID && rc != PL_EMISMATCH) || request->context == NULL ||
        pl_dynamo_is_native_table(request))
        return sentence;
    if (!is_counted(request, sentence))
        return replaced(request->call, sentence);
    pl_reason_set(room, rc, PL_DYNAMO_ONE_ERROR "%s", replaced(request->call, sentence));
    return room->text;
}
