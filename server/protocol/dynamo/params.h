/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_PARAMS_H
#define PL_PROTOCOL_DYNAMO_PARAMS_H

#include "protocol/dynamo/call.h"

/**
 * Expressions and their placeholders. A call lists which of its members are expressions, and which are the
 * older parameters. A request may use only one kind.
 */
struct pl_dynamo_params {
    const char *const *expressions; /* NULL-ended, in the order in which sentences name them */
    const char *const *legacy;
    const char *values_missing;     /* the sentence for values without an expression */
    const char *const *with_values; /* the expressions that may use them */
};

/** `structure` holds the members: the input itself, or a part of it that has its own placeholders. */
int pl_dynamo_params_check(struct pl_dynamo_request *request, const struct pl_dynamo_node *structure,
                           const struct pl_dynamo_params *params);

/** Both kinds are used: each text lists the members of one. Returns PL_EINVALID. */
int pl_dynamo_refuse_mixed(struct pl_dynamo_request *request, const char *legacy, const char *expressions);

/**
 * The structure's placeholders, in `arena`. Call it after everything was read: values are views into
 * request->bytes.
 */
int pl_dynamo_params_take(struct pl_dynamo_request *request, const struct pl_dynamo_node *structure,
                          struct pl_arena *arena, struct pl_expr_params *out);

/** The failure of an AttributeValue or item that is invalid in itself. `node` may be NULL. */
int pl_dynamo_check_value(struct pl_dynamo_request *request, const struct pl_dynamo_node *node);

/** The place of a word in `words`, which must have it. */
uint32_t pl_dynamo_word(struct pl_bytes text, const char *const *words);

/** ReturnConsumedCapacity. */
enum pl_capacity_report pl_dynamo_report_asked(const struct pl_dynamo_node *structure);

/**
 * The name in a member that has met its constraints, and may be an ARN. The ARN of another account is returned as it is, so no
 * table is found.
 */
struct pl_bytes pl_dynamo_table_named(const struct pl_dynamo_request *request, struct pl_bytes given);

#endif
