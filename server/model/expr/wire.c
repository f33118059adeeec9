/* SPDX-License-Identifier: MIT */
#include "model/expr/wire.h"

#include "model/expr/tree.h"
#include "model/expr/update.h"
#include "model/partiql/partiql.h"

/* No statement is long enough for a deeper tree: a NOT takes four characters, and an AND or OR more. */
enum { DEPTH_MAX = PL_PARTIQL_TEXT_MAX / 4 };

#define MISPLACED "an expression has an operand of the wrong kind"

/* ---- paths ------------------------------------------------------------------------------------------ */

static void put_path(struct pl_buf *out, const struct pl_path *path)
{
    pl_wire_put_number(out, path->step_count);
    for (uint32_t i = 0; i < path->step_count; i++) {
        const struct pl_path_step *step = &path->steps[i];

        if (i > 0)
            pl_wire_put_number(out, step->is_index ? 1 + (uint64_t)step->index : 0);
        if (!step->is_index)
            pl_wire_put_bytes(out, step->name);
    }
}

static struct pl_path *take_path(struct pl_wire_reader *r)
{
    uint32_t count = (uint32_t)pl_wire_take_number(r, PL_EXPR_PATH_MAX);
    struct pl_path *path = pl_wire_alloc(r, 1, sizeof *path);
    struct pl_path_step *steps = pl_wire_alloc(r, count, sizeof *steps);

    if (!pl_wire_require(r, count > 0, "a path is empty") || path == NULL || steps == NULL)
        return NULL;
    for (uint32_t i = 0; i < count; i++) {
        uint64_t index = i > 0 ? pl_wire_take_number(r, 1 + (uint64_t)PL_EXPR_INDEX_MAX) : 0;

        if (index > 0)
            steps[i] = (struct pl_path_step){ .is_index = true, .index = (uint32_t)(index - 1) };
        else
            steps[i].name = pl_wire_take_text(r);
    }
    *path = (struct pl_path){ .steps = steps, .step_count = count };
    return r->rc == 0 ? path : NULL;
}

/* ---- nodes ------------------------------------------------------------------------------------------ */

/* Where a node stands: it is tested, compared, or computed by an update. */
enum role { CONDITION = 1, OPERAND = 2, ASSIGNED = 4 };

enum { COUNTED = UINT8_MAX };

/* The nodes that the evaluator knows. A shape's position is its number on the wire. */
static const struct shape {
    enum pl_expr_node_kind kind;
    enum pl_expr_function function;
    uint8_t roles;
    uint8_t operand_count; /* COUNTED: two or more, and their number comes first */
    enum role operand_role;
} shapes[] = {
    { PL_EXPR_NODE_PATH, 0, OPERAND | ASSIGNED, 0, 0 },
    { PL_EXPR_NODE_VALUE, 0, OPERAND | ASSIGNED, 0, 0 },
    { PL_EXPR_NODE_AND, 0, CONDITION, COUNTED, CONDITION },
    { PL_EXPR_NODE_OR, 0, CONDITION, COUNTED, CONDITION },
    { PL_EXPR_NODE_NOT, 0, CONDITION, 1, CONDITION },
    { PL_EXPR_NODE_EQ, 0, CONDITION, 2, OPERAND },
    { PL_EXPR_NODE_NE, 0, CONDITION, 2, OPERAND },
    { PL_EXPR_NODE_LT, 0, CONDITION, 2, OPERAND },
    { PL_EXPR_NODE_LE, 0, CONDITION, 2, OPERAND },
    { PL_EXPR_NODE_GT, 0, CONDITION, 2, OPERAND },
    { PL_EXPR_NODE_GE, 0, CONDITION, 2, OPERAND },
    { PL_EXPR_NODE_BETWEEN, 0, CONDITION, 3, OPERAND },
    { PL_EXPR_NODE_IN, 0, CONDITION, COUNTED, OPERAND },
    { PL_EXPR_NODE_CALL, PL_EXPR_FUNCTION_ATTRIBUTE_EXISTS, CONDITION, 1, OPERAND },
    { PL_EXPR_NODE_CALL, PL_EXPR_FUNCTION_ATTRIBUTE_NOT_EXISTS, CONDITION, 1, OPERAND },
    { PL_EXPR_NODE_CALL, PL_EXPR_FUNCTION_ATTRIBUTE_TYPE, CONDITION, 1, OPERAND }, /* and then `wanted` */
    { PL_EXPR_NODE_CALL, PL_EXPR_FUNCTION_BEGINS_WITH, CONDITION, 2, OPERAND },
    { PL_EXPR_NODE_CALL, PL_EXPR_FUNCTION_CONTAINS, CONDITION, 2, OPERAND },
    { PL_EXPR_NODE_CALL, PL_EXPR_FUNCTION_SIZE, OPERAND, 1, OPERAND },
    { PL_EXPR_NODE_ADD, 0, ASSIGNED, 2, ASSIGNED },
    { PL_EXPR_NODE_SUBTRACT, 0, ASSIGNED, 2, ASSIGNED },
    { PL_EXPR_NODE_CALL, PL_EXPR_FUNCTION_IF_NOT_EXISTS, ASSIGNED, 2, ASSIGNED },
    { PL_EXPR_NODE_CALL, PL_EXPR_FUNCTION_LIST_APPEND, ASSIGNED, 2, ASSIGNED },
};
enum { SHAPE_COUNT = sizeof shapes / sizeof shapes[0] };

static const struct shape *shape_of(const struct pl_expr_node *node)
{
    size_t i = 0;

    while (i < SHAPE_COUNT && (shapes[i].kind != node->kind || shapes[i].function != node->function))
        i++;
    PL_ASSERT(i < SHAPE_COUNT);
    return &shapes[i];
}

/*
 * Legacy parameters join any number of conditions with AND or OR. Such a chain travels as the list of its operands, the
 * last one first, and is read into a balanced tree.
 */
static bool is_chain(enum pl_expr_node_kind kind)
{
    return kind == PL_EXPR_NODE_AND || kind == PL_EXPR_NODE_OR;
}

static uint32_t chain_length(const struct pl_expr_node *node, enum pl_expr_node_kind kind)
{
    uint32_t count = 1;

    for (; node->kind == kind; node = node->children[0])
        count += chain_length(node->children[1], kind);
    return count;
}

static void put_node(struct pl_buf *out, const struct pl_expr_node *node);

static void put_chain(struct pl_buf *out, const struct pl_expr_node *node, enum pl_expr_node_kind kind)
{
    for (; node->kind == kind; node = node->children[0])
        put_chain(out, node->children[1], kind);
    put_node(out, node);
}

static void put_operands(struct pl_buf *out, const struct pl_expr_node *node, const struct shape *shape)
{
    uint32_t count = shape->operand_count == COUNTED ? node->child_count : shape->operand_count;

    if (shape->operand_count == COUNTED)
        pl_wire_put_number(out, count);
    for (uint32_t i = 0; i < count; i++)
        put_node(out, node->children[i]);
    if (node->function == PL_EXPR_FUNCTION_ATTRIBUTE_TYPE)
        pl_wire_put_number(out, node->wanted);
}

static void put_node(struct pl_buf *out, const struct pl_expr_node *node)
{
    const struct shape *shape = shape_of(node);

    pl_wire_put_number(out, (uint64_t)(shape - shapes));
    if (node->kind == PL_EXPR_NODE_PATH) {
        put_path(out, node->path);
    } else if (node->kind == PL_EXPR_NODE_VALUE) {
        pl_wire_put_value(out, node->value);
    } else if (is_chain(node->kind)) {
        pl_wire_put_number(out, chain_length(node, node->kind));
        put_chain(out, node, node->kind);
    } else {
        put_operands(out, node, shape);
    }
}

/* A parameter of PartiQL may nest one level deeper than an attribute, so a list or a map is checked by its parts. */
static struct pl_value take_constant(struct pl_wire_reader *r)
{
    struct pl_value value = pl_wire_take_unchecked_value(r), element = { 0 };
    struct pl_bytes rest = value.payload;

    if (value.type == PL_TYPE_M)
        pl_wire_check_item(r, value.payload);
    else if (value.type != PL_TYPE_L)
        pl_wire_check_value(r, value);
    else
        while (rest.len > 0 && pl_wire_require(r, pl_value_step(&rest, &element), "a list is malformed"))
            pl_wire_check_value(r, element);
    return value;
}

static struct pl_expr_node *take_node(struct pl_wire_reader *r, enum role role, uint32_t depth);

static struct pl_expr_node *take_chain(struct pl_wire_reader *r, enum pl_expr_node_kind kind, uint32_t count,
                                       uint32_t depth)
{
    struct pl_expr_node *left, *right;

    if (count == 1) {
        left = take_node(r, CONDITION, depth);
        return left != NULL && pl_wire_require(r, left->kind != kind, MISPLACED) ? left : NULL;
    }
    right = take_chain(r, kind, count / 2, depth + 1);
    left = right != NULL ? take_chain(r, kind, count - count / 2, depth + 1) : NULL;
    return pl_wire_allocated(r, pl_tree_pair(r->arena, kind, left, right));
}

static struct pl_expr_node *take_operator(struct pl_wire_reader *r, const struct shape *shape, uint32_t count,
                                          uint32_t depth)
{
    struct pl_expr_node *node = pl_wire_allocated(r, pl_tree_node(r->arena, shape->kind, count));

    for (uint32_t i = 0; node != NULL && i < count; i++) {
        node->children[i] = take_node(r, shape->operand_role, depth + 1);
        if (node->children[i] == NULL)
            return NULL;
    }
    if (node == NULL)
        return NULL;
    node->function = shape->function;
    if (node->function == PL_EXPR_FUNCTION_ATTRIBUTE_TYPE)
        node->wanted = (enum pl_type)pl_wire_take_number(r, PL_TYPE_BS);
    if (node->function == PL_EXPR_FUNCTION_IF_NOT_EXISTS)
        pl_wire_require(r, node->children[0]->kind == PL_EXPR_NODE_PATH, MISPLACED);
    return r->rc == 0 ? node : NULL;
}

/* NULL when the reader has failed. */
static struct pl_expr_node *take_node(struct pl_wire_reader *r, enum role role, uint32_t depth)
{
    const struct shape *shape = &shapes[pl_wire_take_number(r, SHAPE_COUNT - 1)];
    uint32_t count = shape->operand_count == COUNTED ? pl_wire_take_count(r) : shape->operand_count;

    if (!pl_wire_require(r, (shape->roles & role) != 0, MISPLACED) ||
        !pl_wire_require(r, shape->operand_count != COUNTED || count >= 2, "an operator lacks an operand") ||
        !pl_wire_require(r, depth < DEPTH_MAX, "an expression is nested too deeply"))
        return NULL;
    if (shape->kind == PL_EXPR_NODE_PATH)
        return pl_wire_allocated(r, pl_tree_path(r->arena, take_path(r)));
    if (shape->kind == PL_EXPR_NODE_VALUE)
        return pl_wire_allocated(r, pl_tree_value(r->arena, take_constant(r)));
    return is_chain(shape->kind) ? take_chain(r, shape->kind, count, depth)
                                 : take_operator(r, shape, count, depth);
}

/* ---- conditions ------------------------------------------------------------------------------------- */

void pl_wire_put_condition(struct pl_buf *out, const struct pl_condition *condition)
{
    put_node(out, pl_condition_root(condition));
}

struct pl_condition *pl_wire_take_condition(struct pl_wire_reader *r)
{
    struct pl_expr_node *root = take_node(r, CONDITION, 0);
    struct pl_condition *condition = NULL;

    if (root != NULL)
        pl_wire_require_ok(r, pl_tree_condition(r->arena, root, &condition), NULL);
    return condition;
}

/* ---- updates ---------------------------------------------------------------------------------------- */

enum { CREATES = 1, LEGACY = 2 };

void pl_wire_put_update(struct pl_buf *out, const struct pl_update *update)
{
    pl_wire_put_number(out, (update->creates ? CREATES : 0) | (update->legacy ? LEGACY : 0));
    pl_wire_put_number(out, update->action_count);
    for (uint32_t i = 0; i < update->action_count; i++) {
        const struct pl_action *action = &update->actions[i];

        pl_wire_put_number(out, action->kind);
        put_path(out, action->path);
        if (action->kind != PL_ACTION_REMOVE)
            put_node(out, action->value);
    }
}

/* The names of a target become names in the stored item. */
static bool can_be_stored(const struct pl_path *path)
{
    for (uint32_t i = 0; i < path->step_count; i++) {
        const struct pl_path_step *step = &path->steps[i];

        if (!step->is_index && (step->name.len == 0 || step->name.len > PL_ATTRIBUTE_NAME_MAX))
            return false;
    }
    return true;
}

static bool operand_fits(const struct pl_action *action)
{
    enum pl_type type = action->value->kind == PL_EXPR_NODE_VALUE ? action->value->value.type : 0;

    return action->kind == PL_ACTION_SET || type >= PL_TYPE_SS ||
           (action->kind == PL_ACTION_ADD && type == PL_TYPE_N);
}

static void take_action(struct pl_wire_reader *r, bool legacy, struct pl_action *action)
{
    action->kind = (enum pl_action_kind)pl_wire_take_number(r, PL_ACTION_DELETE);
    action->path = take_path(r);
    if (action->path != NULL)
        pl_wire_require(r, can_be_stored(action->path) && (!legacy || action->path->step_count == 1),
                        "an update has a path that it cannot write");
    if (action->kind != PL_ACTION_REMOVE)
        action->value = take_node(r, ASSIGNED, 0);
    if (action->value != NULL)
        pl_wire_require(r, operand_fits(action), MISPLACED);
}

static struct pl_target *make_targets(struct pl_wire_reader *r, const struct pl_path *const *paths,
                                      uint32_t count)
{
    struct pl_target *targets = NULL;
    struct pl_reason ignored;

    if (r->rc == 0)
        pl_wire_require_ok(r, pl_tree_targets(r->arena, paths, count, &targets, &ignored),
                           "two paths of an expression overlap");
    return targets;
}

struct pl_update *pl_wire_take_update(struct pl_wire_reader *r)
{
    uint64_t flags = pl_wire_take_number(r, CREATES | LEGACY);
    uint32_t count = pl_wire_take_count(r);
    struct pl_update *update = pl_wire_alloc(r, 1, sizeof *update);
    struct pl_action *actions = pl_wire_alloc(r, count, sizeof *actions);
    const struct pl_path **paths = pl_wire_alloc(r, count, sizeof *paths);

    if (update == NULL || actions == NULL || paths == NULL)
        return NULL;
    *update = (struct pl_update){ .actions = actions,
                                  .action_count = count,
                                  .paths = paths,
                                  .creates = (flags & CREATES) != 0,
                                  .legacy = (flags & LEGACY) != 0 };
    for (uint32_t i = 0; i < count && r->rc == 0; i++) {
        take_action(r, update->legacy, &actions[i]);
        paths[i] = actions[i].path;
    }
    /* AttributeUpdates may name an attribute twice. The first action is applied. */
    if (!update->legacy)
        update->targets = make_targets(r, paths, count);
    else if (r->rc == 0)
        pl_wire_require_ok(r, pl_targets_sort(r->arena, paths, count, &update->targets), NULL);
    return r->rc == 0 ? update : NULL;
}

/* ---- projections ------------------------------------------------------------------------------------ */

void pl_wire_put_projection(struct pl_buf *out, const struct pl_projection *projection)
{
    struct pl_path_list list = pl_projection_paths(projection);

    pl_wire_put_number(out, pl_projection_has_columns(projection));
    pl_wire_put_number(out, list.count);
    for (uint32_t i = 0; i < list.count; i++)
        put_path(out, list.paths[i]);
}

struct pl_projection *pl_wire_take_projection(struct pl_wire_reader *r)
{
    bool has_columns = pl_wire_take_number(r, 1) != 0;
    uint32_t count = pl_wire_take_count(r);
    const struct pl_path **paths = pl_wire_alloc(r, count, sizeof *paths);
    struct pl_projection *projection = NULL;
    struct pl_target *targets;

    /* Naming the columns takes quadratic time. */
    pl_wire_require(r, count <= PL_PARTIQL_TEXT_MAX / 2, "a projection has too many paths");
    for (uint32_t i = 0; paths != NULL && i < count && r->rc == 0; i++)
        paths[i] = take_path(r);
    targets = make_targets(r, paths, count);
    if (targets != NULL)
        pl_wire_require_ok(r, pl_projection_from_targets(r->arena, targets, paths, count, &projection), NULL);
    if (projection != NULL && has_columns)
        pl_wire_require_ok(r, pl_projection_name_columns(projection, r->arena, NULL),
                           "two columns of a projection have the same name");
    return r->rc == 0 ? projection : NULL;
}
