/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_RULES_H
#define PL_PROTOCOL_DYNAMO_RULES_H

#include "protocol/dynamo/call.h"

/**
 * How a call reports mistakes. DynamoDB is replacing its validator call by call, so calls word the same
 * mistake differently. These differences are data: rules.c has them by call, the shapes by member, and
 * wording.c by sentence.
 */
struct pl_dynamo_name_rules {
    bool in_utf16;       /* the length counts UTF-16 units, not characters */
    bool length_first;   /* before the pattern */
    bool first_alone;    /* only the first broken rule is reported */
    bool empty_is_newer; /* an empty name is reported in the newer form */
    bool absence_alone;  /* a missing TableName has a message of its own, whatever else is wrong */
    bool only_presence;  /* only a missing or empty name is wrong */
    bool refuses_arn;
};

/** How a wrong ConditionalOperator is reported. */
enum pl_dynamo_operator_rule {
    PL_DYNAMO_OPERATOR_AS_ENUM,
    PL_DYNAMO_OPERATOR_OWN_TEXT,
    PL_DYNAMO_OPERATOR_ALONE, /* it is the whole sentence, and is not counted */
};

struct pl_dynamo_rules {
    const struct pl_dynamo_call *call;
    struct pl_dynamo_name_rules table_name;
    enum pl_dynamo_operator_rule conditional_operator;
    bool is_for_items; /* it words a wrong ARN briefly, and denies another account late (dynamo.c) */
    bool names_deep_placeholder; /* the sentence about a value that is nested too deeply */
    bool first_member_alone;     /* of several wrong members */
    bool table_keys_last;        /* table names that are keys of a map count only when all else is right */
    bool counts_mistakes;        /* PL_DYNAMO_ONE_ERROR stands before mistakes in values and expressions */
    bool older_values;           /* wrong values have the older validator's sentences */

    /*
     * The older validator reads a request with a very deep value, or without a Key. It reports all wrong
     * members in the older form, these first. Ended by NULL. NULL: the call has no such case.
     */
    const char *const *very_deep_order, *const *keyless_order;
};

#define PL_DYNAMO_ONE_ERROR "1 validation error detected: "

/** Never NULL. A call that is not listed has rules that are all zero. */
const struct pl_dynamo_rules *pl_dynamo_rules_of(const struct pl_dynamo_call *call);

/**
 * True when the first table of the request was defined by a module or by CREATE. Such a table has the same
 * sentences and the same pages here as in the line protocol and in Lua.
 */
bool pl_dynamo_is_native_table(const struct pl_dynamo_request *request);

#endif
