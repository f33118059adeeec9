/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_PARTIQL_PLAN_H
#define PL_MODEL_PARTIQL_PLAN_H

#include "model/expr/tree.h"
#include "model/partiql/partiql.h"

/** A statement beside the keys of its table or index. Each function returns as those of partiql.h do. */
struct pl_partiql_planner {
    const struct pl_partiql *statement;
    const struct pl_key_schema *keys; /* one partition key attribute, and at most one of the sort key */
    struct pl_arena *arena;
    struct pl_reason *why;
};

/* --- keys.c --- */

/** The first key attribute that a path under `node` begins with; NULL: none. With `into`, of longer paths only. */
const struct pl_key_attribute *pl_partiql_key_under(const struct pl_expr_node *node,
                                                    const struct pl_key_schema *keys, bool into);
/** The path of `path = value`, `value < path` and their like, and the value. NULL for all other conditions. */
const struct pl_path *pl_partiql_compared(const struct pl_expr_node *node, const struct pl_value **value);
/** A path leads into `key`. `label` is "Key" or "Key:", as DynamoDB has it in that case. */
int pl_partiql_refuse_key_path(const struct pl_partiql_planner *planner, const char *label,
                               const struct pl_key_attribute *key);
/** In a transaction any of S, N and B passes. */
int pl_partiql_check_key_type(const struct pl_partiql_planner *planner, const struct pl_key_attribute *key,
                              enum pl_type type);

/* --- order.c --- */

/** Check the terms of ORDER BY, if there are any. */
int pl_partiql_check_order(const struct pl_partiql_planner *planner);
/** Put the walk's reads into their order and set its direction. Refuses reads that overlap. */
int pl_partiql_order_reads(const struct pl_partiql_planner *planner, struct pl_partiql_walk *walk);

#endif
