/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_EXPR_TREE_H
#define PL_MODEL_EXPR_TREE_H

#include "model/expr/internal.h"

/**
 * Nodes for trees that do not come from an expression's text: legacy parameters, PartiQL. Everything lives in
 * the arena. Each function returns NULL when there is no memory, or when a part that it is given is NULL.
 */

/** A path of one step, even if the name has dots. */
struct pl_path *pl_tree_attribute(struct pl_arena *arena, struct pl_bytes attribute);

struct pl_expr_node *pl_tree_node(struct pl_arena *arena, enum pl_expr_node_kind kind, uint32_t child_count);
struct pl_expr_node *pl_tree_path(struct pl_arena *arena, struct pl_path *path);
struct pl_expr_node *pl_tree_value(struct pl_arena *arena, struct pl_value value);
struct pl_expr_node *pl_tree_pair(struct pl_arena *arena, enum pl_expr_node_kind kind,
                                  struct pl_expr_node *left, struct pl_expr_node *right);
struct pl_expr_node *pl_tree_not(struct pl_arena *arena, struct pl_expr_node *inside);
/** `function(first)`. */
struct pl_expr_node *pl_tree_call(struct pl_arena *arena, enum pl_expr_function function,
                                  struct pl_expr_node *first);

/**
 * The same checks as for an expression's text, with the same sentences. The first is of an operator, whose
 * `text` is how it was written, and its operands. The second is of sorted paths, which must neither overlap
 * nor conflict. PL_EINVALID with a sentence, or PL_ENOMEM.
 */
int pl_tree_check(struct pl_arena *arena, struct pl_expr_node *node, struct pl_reason *why);
int pl_tree_targets(struct pl_arena *arena, const struct pl_path *const *paths, uint32_t count,
                    struct pl_target **out, struct pl_reason *why);

/** A condition of `root`, with every path in it. 0 or PL_ENOMEM. */
int pl_tree_condition(struct pl_arena *arena, struct pl_expr_node *root, struct pl_condition **out);

#endif
