/* SPDX-License-Identifier: MIT */
#include "model/expr/update.h"
#include "model/partiql/translate.h"

/* SET and REMOVE clauses as the actions of an update expression. */

static struct pl_expr_node *assigned(struct pl_partiql_parser *p, const struct pl_partiql_term *term)
{
    enum pl_expr_function function = pl_partiql_function(term);
    bool is_infix = term->kind == PL_TERM_OPERATOR && term->child_count == 2;

    if (is_infix && pl_partiql_is(term->text, "+"))
        return pl_partiql_apply(p, term, PL_EXPR_NODE_ADD, assigned);
    if (is_infix && pl_partiql_is(term->text, "-"))
        return pl_partiql_apply(p, term, PL_EXPR_NODE_SUBTRACT, assigned);
    if (pl_partiql_is_update_function(function))
        return pl_partiql_apply(p, term, PL_EXPR_NODE_CALL, assigned);
    if (function != PL_EXPR_FUNCTION_UNKNOWN)
        return pl_partiql_fail(p, "The function is not allowed in an update expression; function: %s",
                               pl_expr_function_name(function));
    if (term->kind == PL_TERM_IS)
        return pl_partiql_fail(p, "IS operator is not supported in update expressions");
    if (term->kind == PL_TERM_CALL || (term->kind == PL_TERM_OPERATOR && !pl_partiql_is_value(term)))
        return pl_partiql_refuse_name(p, term, "Update");
    return pl_partiql_operand(p, term);
}

/* The set of `path = set_add(path, set)` or `set_delete`. */
static struct pl_expr_node *set_argument(struct pl_partiql_parser *p, const struct pl_partiql_term *call,
                                         const char *name, const struct pl_path *path)
{
    struct pl_expr_node *first, *set;

    if (call->child_count != 2)
        return pl_partiql_fail_at(p, call->token, "%s must have exactly two arguments", name);
    first = call->first->kind != PL_TERM_CALL ? pl_partiql_operand(p, call->first) : NULL;
    if (first == NULL || first->kind != PL_EXPR_NODE_PATH || !pl_path_equal(first->path, path))
        return pl_partiql_fail_at(p, call->token, "The first argument to %s must equal the assignment value",
                                  name);
    set = pl_partiql_is_value(call->last) ? pl_partiql_value(p, call->last) : NULL;
    /* DynamoDB gives the position of the first argument. */
    if (set == NULL || set->value.type < PL_TYPE_SS)
        return pl_partiql_fail_at(p, call->first->token,
                                  "The second argument to %s must be a value with type SET", name);
    return set;
}

static struct pl_action action_of(struct pl_partiql_parser *p, const struct pl_partiql_term *change)
{
    const struct pl_partiql_term *value = change->first->next;
    struct pl_path *path = pl_partiql_path(p, change->first);

    if (path == NULL || value == NULL)
        return (struct pl_action){ PL_ACTION_REMOVE, path, NULL };
    if (value->kind == PL_TERM_CALL && pl_partiql_is(value->text, "SET_ADD"))
        return (struct pl_action){ PL_ACTION_ADD, path, set_argument(p, value, "SET_ADD", path) };
    if (value->kind == PL_TERM_CALL && pl_partiql_is(value->text, "SET_DELETE"))
        return (struct pl_action){ PL_ACTION_DELETE, path, set_argument(p, value, "SET_DELETE", path) };
    return (struct pl_action){ PL_ACTION_SET, path, assigned(p, value) };
}

struct pl_update *pl_partiql_update(struct pl_partiql_parser *p, const struct pl_partiql_term *changes)
{
    uint32_t count = changes->child_count;
    struct pl_update *update = pl_partiql_allocated(p, pl_arena_alloc(p->arena, sizeof *update));
    struct pl_action *actions = pl_partiql_allocated(p, pl_arena_zalloc(p->arena, count, sizeof *actions));
    const struct pl_path **paths = pl_partiql_allocated(p, pl_arena_zalloc(p->arena, count, sizeof *paths));
    const struct pl_partiql_term *at = changes->first;

    for (uint32_t i = 0; i < count && p->rc == 0; i++, at = at->next) {
        actions[i] = action_of(p, at);
        paths[i] = actions[i].path;
    }
    if (p->rc != 0)
        return NULL;
    *update = (struct pl_update){ .actions = actions, .action_count = count, .paths = paths };
    p->rc = pl_tree_targets(p->arena, paths, count, &update->targets, p->why);
    return p->rc == 0 ? update : NULL;
}
