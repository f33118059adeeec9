/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_WRITE_COST_H
#define PL_ENGINE_EXECUTE_WRITE_COST_H

#include "model/operation.h"

/** The capacity of one evaluated write, which these functions put into its reply. `before` and `after` are its item, or NULL. */

/** It follows the larger image. `of_indexes` is what the entries of indexes have cost, and `features` are the database's. PL_ENOMEM. */
[[nodiscard]] int pl_write_cost_of_success(struct pl_operation *op, const struct pl_table *table,
                                           const struct pl_item *before, const struct pl_item *after,
                                           const struct pl_capacity *of_indexes, pl_feature_set features);

/** It follows the stored item, and the one that would have replaced it, if that is known. Without a stored item it is one unit. */
void pl_write_cost_of_refusal(struct pl_operation *op, const struct pl_table *table,
                              const struct pl_item *before, const struct pl_item *after);

#endif
