/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_EXPR_MISTAKES_H
#define PL_MODEL_EXPR_MISTAKES_H

#include "base/bytes.h"
#include "base/error.h"

/**
 * Looks for a condition that is valid, but does not mean what it seems to: in `Closed <> nil` and `Done = True`, the right side is
 * the name of an attribute. With `is_strict`, any bare name in the place of a value counts, and so does `<> null`.
 *
 * `text` may have literals. Returns 1 with a message in `out` that shows the cure, or else 0 or PL_ENOMEM. A text with a syntax
 * error gives 0.
 */
int pl_condition_find_mistake(struct pl_bytes text, bool is_strict, struct pl_reason *out);

#endif
