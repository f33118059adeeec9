/* SPDX-License-Identifier: MIT */
#include "model/partiql/plan.h"
#include "model/partiql/syntax.h"

/* Key attributes in a WHERE, for reads and for writes. */

const struct pl_key_attribute *pl_partiql_key_under(const struct pl_expr_node *node,
                                                    const struct pl_key_schema *keys, bool into)
{
    const struct pl_key_attribute *key = NULL;

    if (node->kind == PL_EXPR_NODE_PATH && (!into || node->path->step_count > 1))
        return pl_key_schema_find(keys, node->path->steps[0].name);
    for (uint32_t i = 0; i < node->child_count && key == NULL; i++)
        key = pl_partiql_key_under(node->children[i], keys, into);
    return key;
}

const struct pl_path *pl_partiql_compared(const struct pl_expr_node *node, const struct pl_value **value)
{
    for (int i = 0; node->kind >= PL_EXPR_NODE_EQ && node->kind <= PL_EXPR_NODE_GE && i < 2; i++) {
        if (node->children[i]->kind != PL_EXPR_NODE_PATH || node->children[1 - i]->kind != PL_EXPR_NODE_VALUE)
            continue;
        *value = &node->children[1 - i]->value;
        return node->children[i]->path;
    }
    return NULL;
}

int pl_partiql_refuse_key_path(const struct pl_partiql_planner *planner, const char *label,
                               const struct pl_key_attribute *key)
{
    return pl_reason_set(planner->why, PL_EINVALID,
                         "Key attributes must be scalars; list random access '[]' and map lookup '.' are not "
                         "allowed: %s %.*s",
                         label, PL_PARTIQL_SHOWN(key->name));
}

int pl_partiql_check_key_type(const struct pl_partiql_planner *planner, const struct pl_key_attribute *key,
                              enum pl_type type)
{
    if (type != PL_TYPE_S && type != PL_TYPE_N && type != PL_TYPE_B)
        return pl_reason_set(planner->why, PL_EINVALID,
                             "Key value must be of type S, N, or B. Key name: %.*s, Key type: %s",
                             PL_PARTIQL_SHOWN(key->name), pl_type_name(type));
    if (type == key->type || planner->statement->source.call == PL_PARTIQL_IN_TRANSACTION)
        return 0;
    return pl_reason_set(planner->why, PL_EINVALID,
                         "Key attribute's data type should match its data type in table's schema: Key %.*s",
                         PL_PARTIQL_SHOWN(key->name));
}
