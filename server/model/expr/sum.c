/* SPDX-License-Identifier: MIT */
#include "model/expr/sum.h"

#include "model/expr/update.h"

bool pl_update_only_adds(const struct pl_update *update)
{
    for (uint32_t i = 0; update != NULL && i < update->action_count; i++)
        if (update->actions[i].kind != PL_ACTION_ADD || update->actions[i].value->value.type != PL_TYPE_N)
            return false;
    return update != NULL;
}

/* Whether `path` is an operand of a sum, a difference or a list_append. `is_operand`: `node` is within one. */
static bool builds_on(const struct pl_expr_node *node, const struct pl_path *path, bool is_operand)
{
    if (node->kind == PL_EXPR_NODE_PATH)
        return is_operand && pl_path_equal(node->path, path);
    is_operand =
        is_operand || node->kind != PL_EXPR_NODE_CALL || node->function == PL_EXPR_FUNCTION_LIST_APPEND;
    for (uint32_t i = 0; i < node->child_count; i++)
        if (builds_on(node->children[i], path, is_operand))
            return true;
    return false;
}

static bool accumulates(const struct pl_action *action)
{
    return (action->kind == PL_ACTION_ADD && action->value->value.type == PL_TYPE_N) ||
           (action->kind == PL_ACTION_SET && builds_on(action->value, action->path, false));
}

bool pl_update_accumulates(const struct pl_update *update)
{
    for (uint32_t i = 0; update != NULL && i < update->action_count; i++)
        if (accumulates(&update->actions[i]))
            return true;
    return false;
}

/* Whether `node` reads the value at `path`, a part of it, or a map or list that contains it. */
static bool reads_path(const struct pl_expr_node *node, const struct pl_path *path)
{
    if (node->kind == PL_EXPR_NODE_PATH) {
        struct pl_path a = *node->path, b = *path;

        a.step_count = b.step_count = a.step_count < b.step_count ? a.step_count : b.step_count;
        return pl_path_equal(&a, &b);
    }
    for (uint32_t i = 0; i < node->child_count; i++)
        if (reads_path(node->children[i], path))
            return true;
    return false;
}

/* Whether `action` is likely to give this comparison or function the result `wanted`. */
static bool action_decides(const struct pl_action *action, const struct pl_expr_node *test, bool wanted)
{
    bool removes = action->kind == PL_ACTION_REMOVE || action->kind == PL_ACTION_DELETE;
    enum pl_expr_function function =
        test->kind == PL_EXPR_NODE_CALL ? test->function : PL_EXPR_FUNCTION_UNKNOWN;

    if (!reads_path(test, action->path))
        return false;
    if (function == PL_EXPR_FUNCTION_ATTRIBUTE_EXISTS)
        return wanted != removes;
    if (function == PL_EXPR_FUNCTION_ATTRIBUTE_NOT_EXISTS)
        return wanted == removes;
    if (!accumulates(action))
        return true;
    return wanted ? function == PL_EXPR_FUNCTION_CONTAINS || test->kind == PL_EXPR_NODE_NE
                  : test->kind == PL_EXPR_NODE_EQ;
}

/* The same for a whole update and any condition. An item exists after an update, and so do the attributes of its `key`. */
static bool update_decides(const struct pl_update *update, const struct pl_item *key,
                           const struct pl_expr_node *node, bool wanted)
{
    struct pl_value unused;
    uint32_t count = 0;

    if (node->kind == PL_EXPR_NODE_NOT)
        return update_decides(update, key, node->children[0], !wanted);
    if (node->kind == PL_EXPR_NODE_AND || node->kind == PL_EXPR_NODE_OR) {
        for (uint32_t i = 0; i < node->child_count; i++)
            count += update_decides(update, key, node->children[i], wanted);
        return (node->kind == PL_EXPR_NODE_AND) == wanted ? count == node->child_count : count > 0;
    }
    if (node->kind == PL_EXPR_NODE_CALL &&
        node->function ==
            (wanted ? PL_EXPR_FUNCTION_ATTRIBUTE_EXISTS : PL_EXPR_FUNCTION_ATTRIBUTE_NOT_EXISTS) &&
        pl_path_find(node->children[0]->path, key, &unused))
        return true;
    for (uint32_t i = 0; update != NULL && i < update->action_count; i++)
        count += action_decides(&update->actions[i], node, wanted);
    return count > 0;
}

bool pl_update_is_guarded(const struct pl_update *update, const struct pl_item *key,
                          const struct pl_condition *condition)
{
    return update_decides(update, key, pl_condition_root(condition), false);
}

/* In the order of the paths. */
static struct pl_value *amount_at(const struct pl_update *update, uint32_t i)
{
    return &update->actions[update->targets[i].order].value->value;
}

static bool append_sum(struct pl_buf *out, struct pl_value a, struct pl_value b, struct pl_arena *arena)
{
    struct pl_number left, right, sum;
    struct pl_builder builder;
    struct pl_value unused;

    pl_value_number(a, &left);
    pl_value_number(b, &right);
    if (pl_number_add(&left, &right, &sum, NULL) != 0)
        return false;
    pl_builder_init(&builder, out, arena);
    pl_builder_number(&builder, &sum);
    return pl_builder_finish_value(&builder, &unused, NULL) == 0;
}

bool pl_update_add_amounts(struct pl_update *update, const struct pl_update *other, struct pl_arena *arena)
{
    bool fits = update->action_count == other->action_count;
    struct pl_buf built = { 0 };
    struct pl_bytes sums = { 0 };

    for (uint32_t i = 0; i < update->action_count && fits; i++)
        fits = pl_path_equal(update->targets[i].path, other->targets[i].path) &&
               append_sum(&built, *amount_at(update, i), *amount_at(other, i), arena);
    if (fits)
        sums = pl_arena_copy(arena, pl_buf_view(&built));
    pl_buf_deinit(&built);
    if (sums.data == NULL)
        return false;
    for (uint32_t i = 0; i < update->action_count; i++)
        pl_value_take(&sums, amount_at(update, i));
    return true;
}
