/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_EXPR_MISTAKES_H
#define PL_MODEL_EXPR_MISTAKES_H

#include "base/bytes.h"
#include "base/error.h"

enum {
    PL_CONDITION_MISTAKE = 1,
    PL_CONDITION_CONSTANT, /* a comparison names no attribute. It may be intended, as in `:role = "admin"` */
};

/**
 * Looks for a condition that is valid in DynamoDB's grammar, but does not mean what it seems to: a bare name in the place of a
 * value, as in `Closed <> nil`, a name in quotes, as in `"Status" <> :s`, and `<> null`. pl_condition_parse() refuses these
 * wherever a text may have literals. This function is for callers that know the line of the text.
 *
 * Returns one of the kinds above with a message in `out` that shows the cure, or else 0 or PL_ENOMEM. A text with a syntax error
 * gives 0.
 */
int pl_condition_find_mistake(struct pl_bytes text, struct pl_reason *out);

#endif
