/* SPDX-License-Identifier: MIT */
#include "model/partiql/translate.h"

#include <ctype.h>

/* What conditions and updates have in common: paths, values, and operators or functions applied to them. */

#define UNEXPECTED_STEP "Unexpected path component"

/* ---- paths ------------------------------------------------------------------------------------------ */

/* False unless it is digits alone. A number beyond the largest index stays beyond it. */
static bool read_index(const struct pl_partiql_term *term, uint64_t *out)
{
    *out = 0;
    for (size_t i = 0; i < term->text.len; i++) {
        if (!isdigit((unsigned char)term->text.data[i]))
            return false;
        if (*out <= PL_EXPR_INDEX_MAX)
            *out = *out * 10 + (uint64_t)(term->text.data[i] - '0');
    }
    return term->kind == PL_TERM_NUMBER;
}

static struct pl_path_step index_step(struct pl_partiql_parser *p, const struct pl_partiql_term *term)
{
    bool negative =
        term->kind == PL_TERM_OPERATOR && term->child_count == 1 && pl_partiql_is(term->text, "-");
    const struct pl_partiql_term *digits = negative ? term->first : term;
    uint64_t index;

    if (!read_index(digits, &index))
        pl_partiql_fail_at(p, term->token, UNEXPECTED_STEP);
    else if (index > (negative ? 0 : PL_EXPR_INDEX_MAX))
        pl_partiql_fail_at(p, digits->token, "List index is not within the allowable range; index: [%s%.*s]",
                           negative ? "-" : "", PL_PARTIQL_SHOWN(digits->text));
    return (struct pl_path_step){ .is_index = true, .index = (uint32_t)index };
}

/* m['k'], m["k"] and m[k] are m.k. */
static struct pl_path_step step_of(struct pl_partiql_parser *p, const struct pl_partiql_term *term)
{
    if (term->kind != PL_TERM_NAME && term->kind != PL_TERM_STRING)
        return index_step(p, term);
    if (term->text.len == 0)
        pl_partiql_fail(p, "Path component cannot be an empty string");
    return (struct pl_path_step){ .name = term->text };
}

struct pl_path *pl_partiql_path(struct pl_partiql_parser *p, const struct pl_partiql_term *term)
{
    const struct pl_partiql_term *at = term->kind == PL_TERM_PATH ? term->first : term;
    uint32_t count = term->kind == PL_TERM_PATH ? term->child_count : 1;
    struct pl_path *path = pl_partiql_allocated(p, pl_arena_alloc(p->arena, sizeof *path));
    struct pl_path_step *steps = pl_partiql_allocated(p, pl_arena_zalloc(p->arena, count, sizeof *steps));

    if (at->kind != PL_TERM_NAME)
        return pl_partiql_fail_at(p, at->token, UNEXPECTED_STEP);
    if (count > PL_EXPR_PATH_MAX)
        return pl_partiql_fail(p, "The document path has too many nesting levels; nesting levels: %u", count);
    for (uint32_t i = 0; i < count && p->rc == 0; i++, at = at->next)
        steps[i] = step_of(p, at);
    if (p->rc != 0)
        return NULL;
    *path = (struct pl_path){ .steps = steps, .step_count = count };
    return path;
}

struct pl_expr_node *pl_partiql_operand(struct pl_partiql_parser *p, const struct pl_partiql_term *term)
{
    if (term->kind != PL_TERM_NAME && term->kind != PL_TERM_PATH)
        return pl_partiql_value(p, term);
    return pl_partiql_allocated(p, pl_tree_path(p->arena, pl_partiql_path(p, term)));
}

/* ---- operators and functions ------------------------------------------------------------------------ */

enum pl_expr_function pl_partiql_function(const struct pl_partiql_term *term)
{
    for (enum pl_expr_function f = PL_EXPR_FUNCTION_ATTRIBUTE_EXISTS;
         term->kind == PL_TERM_CALL && f <= PL_EXPR_FUNCTION_LIST_APPEND; f++)
        if (pl_partiql_is(term->text, pl_expr_function_name(f)))
            return f;
    return PL_EXPR_FUNCTION_UNKNOWN;
}

bool pl_partiql_is_update_function(enum pl_expr_function function)
{
    return function == PL_EXPR_FUNCTION_LIST_APPEND || function == PL_EXPR_FUNCTION_IF_NOT_EXISTS;
}

void *pl_partiql_refuse_name(struct pl_partiql_parser *p, const struct pl_partiql_term *term,
                             const char *expression)
{
    char name[PL_KEY_ATTRIBUTE_NAME_MAX + 1] = "";
    struct pl_bytes text = pl_bytes_shortened(term->text, sizeof name - 1);

    for (size_t i = 0; i < text.len; i++)
        name[i] =
            text.data[i] >= 'A' && text.data[i] <= 'Z' ? (char)(text.data[i] - 'A' + 'a') : text.data[i];
    if (term->kind == PL_TERM_CALL)
        return pl_partiql_fail_at(p, term->token, "Unrecognized function: %s", name);
    return pl_partiql_fail(p, "Unsupported operator in %s Expression. Operator: %s", expression, name);
}

struct pl_expr_node *pl_partiql_apply(struct pl_partiql_parser *p, const struct pl_partiql_term *term,
                                      enum pl_expr_node_kind kind, pl_partiql_operand_fn operand)
{
    bool listed = kind == PL_EXPR_NODE_IN; /* the elements of its list are operands */
    uint32_t count = listed ? 1 + term->last->child_count : term->child_count;
    struct pl_expr_node *node = pl_partiql_allocated(p, pl_tree_node(p->arena, kind, count));
    const struct pl_partiql_term *at = term->first;

    for (uint32_t i = 0; i < count && p->rc == 0; i++) {
        node->children[i] = operand(p, at);
        at = listed && i == 0 ? term->last->first : at->next;
    }
    if (p->rc != 0)
        return NULL;
    node->function = pl_partiql_function(term);
    node->text = term->text;
    p->rc = pl_tree_check(p->arena, node, p->why);
    return p->rc == 0 ? node : NULL;
}
