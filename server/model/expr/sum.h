/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_EXPR_SUM_H
#define PL_MODEL_EXPR_SUM_H

#include "model/expr/expr.h"

/** True if the update only has ADDs of numbers. The order of such updates does not change their result. `update` may be NULL. */
bool pl_update_only_adds(const struct pl_update *update);

/** True if the update adds to a number or appends to a list, so that applying it twice has twice the effect. `update` may be NULL. */
bool pl_update_accumulates(const struct pl_update *update);

/**
 * True if the update changes what `condition` tests, so that it is likely to be refused the second time. A bound on a sum, such as
 * `Stock > 0`, does not count. `key` is that of the updated item. `update` may be NULL.
 */
bool pl_update_is_guarded(const struct pl_update *update, const struct pl_item *key,
                          const struct pl_condition *condition);

/**
 * Add the amounts of `other` to those of `update`. Both must only add. The new amounts are in `arena`. False, and nothing
 * changes, if the two have different paths, a sum is no valid number, or there is no memory.
 */
bool pl_update_add_amounts(struct pl_update *update, const struct pl_update *other, struct pl_arena *arena);

#endif
