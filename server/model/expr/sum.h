/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_EXPR_SUM_H
#define PL_MODEL_EXPR_SUM_H

#include "model/expr/expr.h"

/** True if the update only has ADDs of numbers. The order of such updates does not change their result. `update` may be NULL. */
bool pl_update_only_adds(const struct pl_update *update);

/**
 * Add the amounts of `other` to those of `update`. Both must only add. The new amounts are in `arena`. False, and nothing
 * changes, if the two have different paths, a sum is no valid number, or there is no memory.
 */
bool pl_update_add_amounts(struct pl_update *update, const struct pl_update *other, struct pl_arena *arena);

#endif
