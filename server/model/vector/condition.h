/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_VECTOR_CONDITION_H
#define PL_MODEL_VECTOR_CONDITION_H

#include "model/expr/expr.h"

/**
 * The condition of a search is a filter with fewer forms, about the tenant and the filter attributes of its index. Both functions
 * return 0, or PL_EINVALID with DynamoDB's message.
 */

/** What can be checked without the index. */
int pl_search_condition_check(const struct pl_condition *condition, struct pl_reason *why);

/** Check it against the index. `condition` may be NULL. If the index has a tenant, `*tenant` receives the value that it must have. */
int pl_search_condition_fit(const struct pl_condition *condition, const struct pl_index *index,
                            struct pl_value *tenant, struct pl_reason *why);

#endif
