/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_VECTOR_CONDITION_H
#define PL_MODEL_VECTOR_CONDITION_H

#include "model/expr/expr.h"

/**
 * The condition of a search is a filter with fewer forms, about the tenant and the filter attributes of its index. These functions
 * return 0, or PL_EINVALID with DynamoDB's message.
 */

/** What can be checked without the index. */
int pl_search_condition_check(const struct pl_condition *condition, struct pl_reason *why);

/** Find the value that the tenant, the attribute `name`, must have. `condition` may be NULL. */
int pl_search_condition_tenant(const struct pl_condition *condition, struct pl_bytes name,
                               struct pl_value *out, struct pl_reason *why);

/** Check its attributes and their types against the index. `condition` may be NULL. */
int pl_search_condition_fit(const struct pl_condition *condition, const struct pl_index *index,
                            struct pl_reason *why);

/** A hash that ignores placeholders and the order within AND and OR, which a Lua table does not keep. `condition` may be NULL. */
uint64_t pl_search_condition_hash(const struct pl_condition *condition);

#endif
