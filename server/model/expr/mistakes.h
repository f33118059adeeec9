/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_EXPR_MISTAKES_H
#define PL_MODEL_EXPR_MISTAKES_H

#include "model/expr/expr.h"

enum {
    PL_CONDITION_MISTAKE = 1,
    PL_CONDITION_CONSTANT, /* a comparison names no attribute. It may be intended, as in `:role = "admin"` */
};

/** Says whether a bare name in the place of a value is an attribute, or may still turn out to be one. */
struct pl_bare_name_test {
    bool (*passes)(void *state, struct pl_bytes name);
    void *state;
};

/** True if the table declares the attribute, or has it in one of its keys or indexes. */
bool pl_table_knows_attribute(const struct pl_table *table, struct pl_bytes name);

/**
 * Looks for a condition that is valid in DynamoDB's grammar, but does not mean what it seems to: a bare name in the place of a
 * value, as in `Closed <> nil`, a name in quotes, as in `"Status" <> :s`, and `<> null`. pl_condition_parse() and
 * pl_condition_check_bare_names() refuse these wherever a text may have literals. This function is for callers that know the line of the text.
 *
 * Returns one of the kinds above with a message in `out` that shows the cure, or else 0 or PL_ENOMEM. A text with a syntax error
 * gives 0.
 */
int pl_condition_find_mistake(struct pl_bytes text, struct pl_bare_name_test bare, struct pl_reason *out);

/** PL_EINVALID if a parsed condition has a bare name in the place of a value, and the table does not know it. */
[[nodiscard]] int pl_condition_check_bare_names(const struct pl_condition *condition,
                                                const struct pl_table *table, struct pl_reason *why);

#endif
