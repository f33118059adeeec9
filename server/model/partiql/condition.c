/* SPDX-License-Identifier: MIT */
#include "model/partiql/translate.h"

/* A WHERE clause as the tree of a condition expression. */

static struct pl_expr_node *condition(struct pl_partiql_parser *p, const struct pl_partiql_term *term);

/* False unless it is an operator that gives a truth value. */
static bool find_operator(const struct pl_partiql_term *term, enum pl_expr_node_kind *out)
{
    static const struct {
        const char *word;
        enum pl_expr_node_kind kind;
    } operators[] = {
        { "=", PL_EXPR_NODE_EQ },    { "AND", PL_EXPR_NODE_AND }, { "OR", PL_EXPR_NODE_OR },
        { "NOT", PL_EXPR_NODE_NOT }, { "<>", PL_EXPR_NODE_NE },   { "!=", PL_EXPR_NODE_NE },
        { "<", PL_EXPR_NODE_LT },    { "<=", PL_EXPR_NODE_LE },   { ">", PL_EXPR_NODE_GT },
        { ">=", PL_EXPR_NODE_GE },   { "IN", PL_EXPR_NODE_IN },   { "BETWEEN", PL_EXPR_NODE_BETWEEN },
    };

    for (size_t i = 0; term->kind == PL_TERM_OPERATOR && i < sizeof operators / sizeof operators[0]; i++) {
        if (!pl_partiql_is(term->text, operators[i].word))
            continue;
        *out = operators[i].kind;
        return true;
    }
    return false;
}

static bool is_condition(const struct pl_partiql_term *term)
{
    enum pl_expr_function function = pl_partiql_function(term);
    enum pl_expr_node_kind kind;

    if (function != PL_EXPR_FUNCTION_UNKNOWN)
        return function != PL_EXPR_FUNCTION_SIZE && !pl_partiql_is_update_function(function);
    return term->kind == PL_TERM_IS || find_operator(term, &kind);
}

/* A condition compares paths, values and sizes. */
static struct pl_expr_node *operand(struct pl_partiql_parser *p, const struct pl_partiql_term *term)
{
    if (pl_partiql_function(term) == PL_EXPR_FUNCTION_SIZE)
        return pl_partiql_apply(p, term, PL_EXPR_NODE_CALL, operand);
    if (is_condition(term))
        return pl_partiql_fail_at(p, term->token, "A condition can only be compared with true or false");
    if (term->kind == PL_TERM_CALL || (term->kind == PL_TERM_OPERATOR && !pl_partiql_is_value(term)))
        return pl_partiql_refuse_name(p, term, "Condition");
    return pl_partiql_operand(p, term);
}

/* An operand in the place of a condition gets `error`, unless it has a mistake of its own. */
static struct pl_expr_node *expect_condition(struct pl_partiql_parser *p, const struct pl_partiql_term *term,
                                             const char *error)
{
    if (is_condition(term))
        return condition(p, term);
    operand(p, term);
    return pl_partiql_fail(p, "%s", error);
}

static struct pl_expr_node *joined(struct pl_partiql_parser *p, const struct pl_partiql_term *term)
{
    return expect_condition(p, term, "The arguments to AND/OR must be Expressions");
}

static struct pl_expr_node *negated(struct pl_partiql_parser *p, const struct pl_partiql_term *term)
{
    return expect_condition(p, term, "The argument to NOT must be a Type or Expression");
}

static struct pl_expr_node *negate_if(struct pl_partiql_parser *p, bool negates, struct pl_expr_node *node)
{
    return negates ? pl_partiql_allocated(p, pl_tree_not(p->arena, node)) : node;
}

static struct pl_expr_node *type_test(struct pl_partiql_parser *p, const struct pl_partiql_term *term)
{
    const struct pl_partiql_type *type = pl_partiql_type_find(term->text);
    const struct pl_partiql_term *subject = term->first;
    bool is_literal = pl_partiql_is_value(subject) && subject->kind != PL_TERM_PARAMETER;
    struct pl_expr_node *call;

    if (!is_literal && subject->kind != PL_TERM_NAME && subject->kind != PL_TERM_PATH)
        return pl_partiql_fail(
            p, "The left hand side argument to IS must be a Variable Reference, Literal, or Path");
    if (type->unsupported != NULL)
        return pl_partiql_fail_at(p, subject->token,
                                  "Unsupported data type for IS operator: %s. Supported data types are "
                                  "[MISSING, NULL, BOOLEAN, BLOB, STRING, NUMERIC, STRUCT, TUPLE, LIST]",
                                  type->unsupported);
    call = pl_tree_call(
        p->arena, type->type != 0 ? PL_EXPR_FUNCTION_ATTRIBUTE_TYPE : PL_EXPR_FUNCTION_ATTRIBUTE_NOT_EXISTS,
        pl_partiql_operand(p, subject));
    if (call != NULL)
        call->wanted = type->type;
    return pl_partiql_allocated(p, call);
}

/* False unless it is true or false, written or as a parameter. */
static bool find_truth(const struct pl_partiql_parser *p, const struct pl_partiql_term *term, bool *out)
{
    if (term->kind == PL_TERM_BOOLEAN)
        *out = pl_partiql_is(term->text, "TRUE");
    else if (term->kind == PL_TERM_PARAMETER && p->source->parameters[term->parameter].type == PL_TYPE_BOOL)
        *out = pl_value_bool(p->source->parameters[term->parameter]);
    else
        return false;
    return true;
}

/* `condition = true` is the condition, and `condition = false` its negation. */
static struct pl_expr_node *equality(struct pl_partiql_parser *p, const struct pl_partiql_term *term,
                                     enum pl_expr_node_kind kind)
{
    const struct pl_partiql_term *inner = is_condition(term->first) ? term->first : term->last;
    bool truth;

    if (!is_condition(inner) || !find_truth(p, inner == term->first ? term->last : term->first, &truth))
        return pl_partiql_apply(p, term, kind, operand);
    return negate_if(p, truth != (kind == PL_EXPR_NODE_EQ), condition(p, inner));
}

static struct pl_expr_node *operation(struct pl_partiql_parser *p, const struct pl_partiql_term *term,
                                      enum pl_expr_node_kind kind)
{
    if (kind == PL_EXPR_NODE_AND || kind == PL_EXPR_NODE_OR)
        return pl_partiql_apply(p, term, kind, joined);
    if (kind == PL_EXPR_NODE_NOT)
        return pl_partiql_apply(p, term, kind, negated);
    if (kind == PL_EXPR_NODE_EQ || kind == PL_EXPR_NODE_NE)
        return equality(p, term, kind);
    if (kind == PL_EXPR_NODE_IN && (term->last->kind != PL_TERM_LIST || term->last->child_count == 0))
        return pl_partiql_fail_at(p, term->last->token,
                                  PL_PARTIQL_MALFORMED "Expected a list of values after IN");
    return pl_partiql_apply(p, term, kind, operand);
}

static struct pl_expr_node *condition(struct pl_partiql_parser *p, const struct pl_partiql_term *term)
{
    enum pl_expr_node_kind kind;

    if (find_operator(term, &kind))
        return negate_if(p, term->negated, operation(p, term, kind));
    if (term->kind == PL_TERM_IS)
        return negate_if(p, term->negated, type_test(p, term));
    return pl_partiql_apply(p, term, PL_EXPR_NODE_CALL, operand);
}

struct pl_expr_node *pl_partiql_where(struct pl_partiql_parser *p, const struct pl_partiql_term *term)
{
    return expect_condition(p, term, "WHERE clause must contain an expression that resolves to a boolean");
}
