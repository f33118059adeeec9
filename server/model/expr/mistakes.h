/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_EXPR_MISTAKES_H
#define PL_MODEL_EXPR_MISTAKES_H

#include "base/bytes.h"
#include "base/error.h"

enum {
    PL_CONDITION_NAME_AS_VALUE = 1,
    PL_CONDITION_CONSTANT, /* a comparison names no attribute, as in `"Status" <> "open"`. It may be intended, as in `1 = 1` */
};

/**
 * Looks for a condition that is valid, but does not mean what it seems to: in `Closed <> nil` and `Done = True`, the right side is
 * the name of an attribute. With `is_strict`, any bare name in the place of a value counts, and so does `<> null`.
 *
 * `text` may have literals. Returns one of the kinds above with a message in `out` that shows the cure, or else 0 or PL_ENOMEM. A
 * text with a syntax error gives 0.
 */
int pl_condition_find_mistake(struct pl_bytes text, bool is_strict, struct pl_reason *out);

#endif
