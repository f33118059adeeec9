/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_PARTIQL_TRANSLATE_H
#define PL_MODEL_PARTIQL_TRANSLATE_H

#include "model/expr/tree.h"
#include "model/partiql/syntax.h"

/**
 * Terms of the syntax tree as values, paths and expression trees. What DynamoDB does not support is refused
 * here, in the order of the text. A failure is in `p->rc`; what returns a pointer then returns NULL.
 */

/* --- literal.c --- */

/** True for a literal, a number with signs before it, and a question mark. */
bool pl_partiql_is_value(const struct pl_partiql_term *term);
struct pl_expr_node *pl_partiql_value(struct pl_partiql_parser *p, const struct pl_partiql_term *term);
/** `term` is a struct. */
void pl_partiql_item(struct pl_partiql_parser *p, const struct pl_partiql_term *term, struct pl_item *out);

/* --- operand.c --- */

struct pl_path *pl_partiql_path(struct pl_partiql_parser *p, const struct pl_partiql_term *term);
/** A path or a value. */
struct pl_expr_node *pl_partiql_operand(struct pl_partiql_parser *p, const struct pl_partiql_term *term);

typedef struct pl_expr_node *(*pl_partiql_operand_fn)(struct pl_partiql_parser *p,
                                                      const struct pl_partiql_term *term);
/** The checked node of an operator or a call, whose operands `operand` translates. */
struct pl_expr_node *pl_partiql_apply(struct pl_partiql_parser *p, const struct pl_partiql_term *term,
                                      enum pl_expr_node_kind kind, pl_partiql_operand_fn operand);
/** The function that a call names; PL_EXPR_FUNCTION_UNKNOWN for other names and other terms. */
enum pl_expr_function pl_partiql_function(const struct pl_partiql_term *term);
/** True for the functions of SET, which no condition has. */
bool pl_partiql_is_update_function(enum pl_expr_function function);
/** Refuse a call or an operator by its name. `expression` is "Condition" or "Update". */
void *pl_partiql_refuse_name(struct pl_partiql_parser *p, const struct pl_partiql_term *term,
                             const char *expression);

/* --- condition.c, update.c --- */

struct pl_expr_node *pl_partiql_where(struct pl_partiql_parser *p, const struct pl_partiql_term *term);
struct pl_update *pl_partiql_update(struct pl_partiql_parser *p, const struct pl_partiql_term *changes);

#endif
