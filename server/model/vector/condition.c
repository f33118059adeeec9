/* SPDX-License-Identifier: MIT */
#include "model/vector/condition.h"

#include "model/expr/internal.h"

#include <xxhash.h>

#define INVALID     "Invalid SearchConditionExpression: "
#define NAME(bytes) (int)(bytes).len, (bytes).data

enum { COMPARISONS_MAX = 50 };

static bool is_logical(const struct pl_expr_node *node)
{
    return node->kind == PL_EXPR_NODE_AND || node->kind == PL_EXPR_NODE_OR || node->kind == PL_EXPR_NODE_NOT;
}

/* ---- the form --------------------------------------------------------------------------------------- */

static int check_function(const struct pl_expr_node *node, struct pl_reason *why)
{
    if (node->kind != PL_EXPR_NODE_CALL || node->function == PL_EXPR_FUNCTION_ATTRIBUTE_EXISTS ||
        node->function == PL_EXPR_FUNCTION_ATTRIBUTE_NOT_EXISTS)
        return 0;
    return pl_reason_set(why, PL_EINVALID,
                         INVALID "The function is not allowed in a search condition; function: %s",
                         pl_expr_function_name(node->function));
}

static int check_comparison(const struct pl_expr_node *node, struct pl_reason *why)
{
    uint32_t path_count = 0;

    if (check_function(node, why) != 0)
        return PL_EINVALID;
    for (uint32_t i = 0; i < node->child_count; i++) {
        const struct pl_expr_node *operand = node->children[i];

        if (check_function(operand, why) != 0)
            return PL_EINVALID;
        if (operand->kind == PL_EXPR_NODE_PATH && operand->path->step_count > 1)
            return pl_reason_set(why, PL_EINVALID,
                                 INVALID
                                 "SearchConditionExpression cannot have conditions on nested attributes");
        path_count += operand->kind == PL_EXPR_NODE_PATH;
    }
    if (path_count == 1)
        return 0;
    return pl_reason_set(why, PL_EINVALID, INVALID "Invalid condition in SearchConditionExpression: %s",
                         path_count == 0 ? "No attribute name used in a condition"
                                         : "Multiple attribute names used in one condition");
}

static int check_form(const struct pl_expr_node *node, struct pl_reason *why)
{
    int rc = is_logical(node) ? 0 : check_comparison(node, why);

    for (uint32_t i = 0; is_logical(node) && i < node->child_count && rc == 0; i++)
        rc = check_form(node->children[i], why);
    return rc;
}

int pl_search_condition_check(const struct pl_condition *condition, struct pl_reason *why)
{
    uint32_t count = pl_condition_paths(condition).count; /* each comparison has one */
    int rc = check_form(pl_condition_root(condition), why);

    if (rc != 0 || count <= COMPARISONS_MAX)
        return rc;
    return pl_reason_set(why, PL_EINVALID,
                         INVALID
                         "The expression contains too many conditions; number of conditions: %u, maximum: %d",
                         count, COMPARISONS_MAX);
}

/* ---- against the index ------------------------------------------------------------------------------ */

static struct pl_bytes attribute_of(const struct pl_expr_node *comparison)
{
    uint32_t i = 0;

    while (comparison->children[i]->kind != PL_EXPR_NODE_PATH)
        i++;
    return comparison->children[i]->path->steps[0].name;
}

/* The value of an equality that the whole condition depends on. NULL: there is none. */
static const struct pl_value *find_required(const struct pl_expr_node *node, struct pl_bytes name)
{
    const struct pl_value *found = NULL;

    if (node->kind == PL_EXPR_NODE_EQ && pl_bytes_equal(attribute_of(node), name))
        return &node->children[node->children[0]->kind == PL_EXPR_NODE_PATH]->value;
    for (uint32_t i = 0; node->kind == PL_EXPR_NODE_AND && i < node->child_count && found == NULL; i++)
        found = find_required(node->children[i], name);
    return found;
}

int pl_search_condition_tenant(const struct pl_condition *condition, struct pl_bytes name,
                               struct pl_value *out, struct pl_reason *why)
{
    const struct pl_value *value;
    struct pl_path_list paths;
    uint32_t mentions = 0;

    if (condition == NULL)
        return pl_reason_set(why, PL_EINVALID,
                             "SearchConditionExpression must be provided when SearchSchema has a HASH key");
    paths = pl_condition_paths(condition);
    for (uint32_t i = 0; i < paths.count; i++)
        mentions += pl_bytes_equal(paths.paths[i]->steps[0].name, name);
    if (mentions == 0)
        return pl_reason_set(
            why, PL_EINVALID,
            "SearchConditionExpression must have all HASH attributes in configured SearchSchema");
    value = mentions == 1 ? find_required(pl_condition_root(condition), name) : NULL;
    if (value == NULL)
        return pl_reason_set(why, PL_EINVALID,
                             "SearchConditionExpression must use = on the HASH attribute, not inside OR or "
                             "NOT; HASH attribute: %.*s",
                             NAME(name));
    *out = *value;
    return 0;
}

/* NULL unless the comparison depends on the order of values. */
static const char *ordering_operator(enum pl_expr_node_kind kind)
{
    static const char *const names[PL_EXPR_NODE_IN + 1] = {
        [PL_EXPR_NODE_LT] = "<",  [PL_EXPR_NODE_LE] = "<=",           [PL_EXPR_NODE_GT] = ">",
        [PL_EXPR_NODE_GE] = ">=", [PL_EXPR_NODE_BETWEEN] = "BETWEEN",
    };

    return names[kind];
}

static int fit_comparison(const struct pl_expr_node *node, const struct pl_index *index,
                          struct pl_reason *why)
{
    struct pl_bytes name = attribute_of(node);
    const struct pl_key_attribute *attribute = pl_index_find_attribute(index, name);

    if (attribute == NULL)
        return pl_reason_set(why, PL_EINVALID,
                             "SearchConditionExpression must not contain any attributes that is not in "
                             "SearchSchema. Invalid attribute: %.*s",
                             NAME(pl_bytes_shortened(name, PL_KEY_ATTRIBUTE_NAME_MAX)));
    if (attribute->type != PL_TYPE_N && ordering_operator(node->kind) != NULL)
        return pl_reason_set(why, PL_EINVALID,
                             "SearchConditionExpression allows this operator only on Number (N) attributes; "
                             "operator: %s, attribute: %.*s, attribute type: %s",
                             ordering_operator(node->kind), NAME(name), pl_type_name(attribute->type));
    for (uint32_t i = 0; i < node->child_count; i++) {
        const struct pl_expr_node *operand = node->children[i];

        if (operand->kind == PL_EXPR_NODE_VALUE && operand->value.type != attribute->type)
            return pl_reason_set(why, PL_EINVALID,
                                 "Type of '%.*s' attribute in SearchConditionExpression (%s) does not match "
                                 "type in search schema (%s)",
                                 NAME(name), pl_type_name(operand->value.type),
                                 pl_type_name(attribute->type));
    }
    return 0;
}

static int fit(const struct pl_expr_node *node, const struct pl_index *index, struct pl_reason *why)
{
    int rc = is_logical(node) ? 0 : fit_comparison(node, index, why);

    for (uint32_t i = 0; is_logical(node) && i < node->child_count && rc == 0; i++)
        rc = fit(node->children[i], index, why);
    return rc;
}

int pl_search_condition_fit(const struct pl_condition *condition, const struct pl_index *index,
                            struct pl_reason *why)
{
    return condition == NULL ? 0 : fit(pl_condition_root(condition), index, why);
}

/* ---- the hash --------------------------------------------------------------------------------------- */

/* Within a parent of the same kind, an AND or OR only adds its terms to the parent's. */
static uint64_t hash_node(const struct pl_expr_node *node, enum pl_expr_node_kind parent)
{
    bool is_unordered = node->kind == PL_EXPR_NODE_AND || node->kind == PL_EXPR_NODE_OR;
    uint64_t hash = node->kind == PL_EXPR_NODE_CALL ? node->function : 0;

    if (node->kind == PL_EXPR_NODE_PATH)
        return XXH3_64bits(node->path->steps[0].name.data, node->path->steps[0].name.len);
    if (node->kind == PL_EXPR_NODE_VALUE)
        return XXH3_64bits_withSeed(node->value.payload.data, node->value.payload.len, node->value.type);
    for (uint32_t i = 0; i < node->child_count; i++)
        hash = hash * (is_unordered ? 1 : 3) + hash_node(node->children[i], node->kind);
    return is_unordered && node->kind == parent ? hash : XXH3_64bits_withSeed(&hash, sizeof hash, node->kind);
}

uint64_t pl_search_condition_hash(const struct pl_condition *condition)
{
    return condition == NULL ? 0 : hash_node(pl_condition_root(condition), PL_EXPR_NODE_NOT);
}
