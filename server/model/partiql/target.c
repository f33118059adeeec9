/* SPDX-License-Identifier: MIT */
#include "model/partiql/plan.h"
#include "model/partiql/syntax.h"

/* The one item that a statement names. Its WHERE is split at the outermost ANDs: into the key, and the rest. */
struct target {
    struct pl_partiql_planner planner;
    const struct pl_key_attribute *keys[2]; /* the partition key, the sort key */
    const struct pl_value *values[2];       /* NULL: no equality gives one */
    uint32_t key_count, value_count;
    const struct pl_key_attribute *ambiguous; /* the first key with two values */
    struct pl_expr_node *rest;
};

static bool in_transaction(const struct target *t)
{
    return t->planner.statement->source.call == PL_PARTIQL_IN_TRANSACTION;
}

static int refuse(const struct target *t, const char *sentence)
{
    return pl_reason_set(t->planner.why, PL_EINVALID, "%s", sentence);
}

/* ---- the WHERE -------------------------------------------------------------------------------------- */

static void take_value(struct target *t, const struct pl_key_attribute *key, const struct pl_value *value)
{
    const struct pl_value **slot = &t->values[key == t->keys[0] ? 0 : 1];

    if (*slot == NULL)
        t->value_count++;
    else if (t->ambiguous == NULL && !pl_value_equal(**slot, *value))
        t->ambiguous = key;
    *slot = value;
}

static int split(struct target *t, struct pl_expr_node *node)
{
    const struct pl_value *value;
    const struct pl_path *path = pl_partiql_compared(node, &value);
    const struct pl_key_attribute *key =
        path != NULL ? pl_key_schema_find(t->planner.keys, path->steps[0].name) : NULL;

    if (node->kind == PL_EXPR_NODE_AND) {
        int rc = split(t, node->children[0]);

        return rc != 0 ? rc : split(t, node->children[1]);
    }
    if (key != NULL && path->step_count > 1)
        return pl_partiql_refuse_key_path(&t->planner, "Key", key);
    if (key != NULL && node->kind == PL_EXPR_NODE_EQ) {
        take_value(t, key, value);
        return 0;
    }
    t->rest = t->rest == NULL ? node : pl_tree_pair(t->planner.arena, PL_EXPR_NODE_AND, t->rest, node);
    return t->rest != NULL ? 0 : PL_ENOMEM;
}

static bool has_key(const struct target *t)
{
    return t->value_count == t->key_count || (in_transaction(t) && t->value_count > 0);
}

static int check_select(const struct target *t)
{
    if (has_key(t) && t->ambiguous == NULL && t->rest == NULL && t->planner.statement->index.len == 0)
        return 0;
    return pl_reason_set(t->planner.why, PL_EINVALID,
                         "Select statements within %s must specify the primary key in the where clause.",
                         in_transaction(t) ? "ExecuteTransaction" : "BatchExecuteStatement");
}

static int check_exists(const struct target *t)
{
    if (has_key(t) && t->ambiguous == NULL && t->rest != NULL)
        return 0;
    return refuse(t, "EXISTS() must contain a single item read with additional condition");
}

static int check_write(const struct target *t)
{
    if (t->ambiguous != NULL)
        return pl_reason_set(
            t->planner.why, PL_EINVALID,
            "Multiple conditions on same key %.*s. Only single item Update/Insert/Delete are supported",
            PL_PARTIQL_SHOWN(t->ambiguous->name));
    return has_key(t) ? 0
                      : refuse(t, "Where clause does not contain a mandatory equality on all key attributes");
}

/* Of paths into both keys, the one into the sort key is reported. */
static int check_rest(const struct target *t)
{
    for (uint32_t i = t->key_count; t->rest != NULL && i-- > 0;) {
        struct pl_key_schema alone = { .partition = { *t->keys[i] }, .partition_count = 1 };

        if (pl_partiql_key_under(t->rest, &alone, true) != NULL)
            return pl_partiql_refuse_key_path(&t->planner, "Key:", t->keys[i]);
    }
    return 0;
}

static int check_where(const struct target *t)
{
    enum pl_partiql_verb verb = t->planner.statement->verb;
    int rc = verb == PL_PARTIQL_SELECT   ? check_select(t)
             : verb == PL_PARTIQL_EXISTS ? check_exists(t)
                                         : check_write(t);

    if (rc == 0)
        rc = pl_partiql_check_order(&t->planner);
    for (uint32_t i = 0; i < t->key_count && rc == 0; i++)
        if (t->values[i] != NULL)
            rc = pl_partiql_check_key_type(&t->planner, t->keys[i], t->values[i]->type);
    return rc != 0 ? rc : check_rest(t);
}

static int build_key(const struct target *t, struct pl_item *out)
{
    struct pl_buf bytes = { 0 };
    struct pl_builder b;
    int rc;

    pl_builder_init(&b, &bytes, t->planner.arena);
    pl_builder_begin_item(&b);
    for (uint32_t i = 0; i < t->key_count; i++) {
        if (t->values[i] == NULL)
            continue;
        pl_builder_name(&b, t->keys[i]->name);
        pl_builder_value(&b, *t->values[i]);
    }
    pl_builder_end(&b);
    rc = pl_builder_finish_item(&b, out, t->planner.why);
    if (rc == 0)
        out->bytes = pl_arena_copy(t->planner.arena, out->bytes);
    pl_buf_deinit(&bytes);
    return rc == 0 && out->bytes.data == NULL ? PL_ENOMEM : rc;
}

static int take_key(struct target *t, struct pl_item *out)
{
    struct pl_expr_node *where = t->planner.statement->where;
    int rc = where != NULL ? split(t, where) : 0;

    if (rc == 0)
        rc = check_where(t);
    return rc != 0 ? rc : build_key(t, out);
}

/* ---- the item of an INSERT -------------------------------------------------------------------------- */

static int take_item(const struct target *t, struct pl_item *out)
{
    struct pl_value value;
    int rc = 0;

    *out = t->planner.statement->item;
    for (uint32_t i = 0; i < t->key_count && rc == 0; i++)
        if (pl_item_find(*out, t->keys[i]->name, &value))
            rc = pl_partiql_check_key_type(&t->planner, t->keys[i], value.type);
        else if (!in_transaction(t))
            rc = pl_reason_set(t->planner.why, PL_EINVALID,
                               "Key attribute should be present in the item: Key %.*s",
                               PL_PARTIQL_SHOWN(t->keys[i]->name));
    return rc;
}

/* ---- the condition ---------------------------------------------------------------------------------- */

/*
 *     INSERT           there is no item
 *     UPDATE, EXISTS   there is one, and the rest holds
 *     DELETE           there is none, or the rest holds
 */
static int make_condition(const struct target *t, struct pl_condition **out)
{
    enum pl_partiql_verb verb = t->planner.statement->verb;
    bool exists = verb == PL_PARTIQL_UPDATE || verb == PL_PARTIQL_EXISTS;
    struct pl_arena *arena = t->planner.arena;
    struct pl_expr_node *root;

    *out = NULL;
    if (verb == PL_PARTIQL_SELECT || (verb == PL_PARTIQL_DELETE && t->rest == NULL))
        return 0;
    root = pl_tree_call(arena,
                        exists ? PL_EXPR_FUNCTION_ATTRIBUTE_EXISTS : PL_EXPR_FUNCTION_ATTRIBUTE_NOT_EXISTS,
                        pl_tree_path(arena, pl_tree_attribute(arena, t->keys[0]->name)));
    if (t->rest != NULL)
        root = pl_tree_pair(arena, exists ? PL_EXPR_NODE_AND : PL_EXPR_NODE_OR, root, t->rest);
    return root == NULL ? PL_ENOMEM : pl_tree_condition(arena, root, out);
}

int pl_partiql_target(const struct pl_partiql *statement, const struct pl_key_schema *keys,
                      struct pl_arena *arena, struct pl_partiql_target *out, struct pl_reason *why)
{
    struct target t = { .planner = { statement, keys, arena, why },
                        .keys = { keys->partition, keys->sort },
                        .key_count = keys->sort_count > 0 ? 2 : 1 };
    int rc = statement->verb == PL_PARTIQL_INSERT ? take_item(&t, &out->item) : take_key(&t, &out->item);

    return rc != 0 ? rc : make_condition(&t, &out->condition);
}
