/* SPDX-License-Identifier: MIT */
#include "model/partiql/plan.h"
#include "model/partiql/syntax.h"

/*
 * What a SELECT reads. Its WHERE is taken apart into alternatives: an OR or an IN on key attributes is split,
 * and AND distributes over the parts.
 *
 *     pk = 'a' AND sk IN [1, 2] AND x > 5      ─▸      pk = 'a', sk = 1, x > 5      pk = 'a', sk = 2, x > 5
 *
 * An alternative is a key read when it has an equality on the partition key, and all its conditions on key
 * attributes are in `rules`. If one alternative is no key read, the statement is a scan.
 *
 * Key reads must not overlap, so a row of one of them meets that alternative exactly when it meets the whole
 * WHERE. Therefore the WHERE itself is the filter of all reads.
 */
enum { LOWER = 1, UPPER = 2 };

static const struct rule {
    enum pl_expr_node_kind written;  /* `key operator value`; the only call is begins_with() */
    enum pl_expr_node_kind mirrored; /* `value operator key` */
    bool on_partition_key;           /* all may be on the sort key */
    unsigned ends;                   /* of the range that it sets; a key read sets each at most once */
    enum pl_range_kind range;
    enum pl_legacy_operator comparison;
} rules[] = {
    { PL_EXPR_NODE_EQ, PL_EXPR_NODE_EQ, true, LOWER | UPPER, PL_RANGE_BETWEEN, PL_LEGACY_EQ },
    { PL_EXPR_NODE_IN, PL_EXPR_NODE_IN, true, LOWER | UPPER, PL_RANGE_BETWEEN, PL_LEGACY_EQ },
    { PL_EXPR_NODE_LT, PL_EXPR_NODE_GT, false, UPPER, PL_RANGE_LT, PL_LEGACY_LT },
    { PL_EXPR_NODE_LE, PL_EXPR_NODE_GE, false, UPPER, PL_RANGE_LE, PL_LEGACY_LE },
    { PL_EXPR_NODE_GT, PL_EXPR_NODE_LT, false, LOWER, PL_RANGE_GT, PL_LEGACY_GT },
    { PL_EXPR_NODE_GE, PL_EXPR_NODE_LE, false, LOWER, PL_RANGE_GE, PL_LEGACY_GE },
    { PL_EXPR_NODE_BETWEEN, PL_EXPR_NODE_BETWEEN, false, LOWER | UPPER, PL_RANGE_BETWEEN, PL_LEGACY_BETWEEN },
    { PL_EXPR_NODE_CALL, PL_EXPR_NODE_CALL, false, LOWER | UPPER, PL_RANGE_BEGINS_WITH,
      PL_LEGACY_BEGINS_WITH },
};

/* A condition that follows a rule. Only BETWEEN has two different values. */
struct bound {
    const struct rule *rule; /* NULL: there is none */
    const struct pl_value *low, *high;
};

struct alternative {
    struct bound partition, sort, other_end;
    bool has_impossible_filter;
};

/* The conditions that an alternative has not taken yet. Alternatives share the tail of this list. */
struct pending {
    const struct pl_expr_node *node;
    const struct pending *next;
};

struct plan {
    struct pl_partiql_planner planner;
    struct pl_partiql_walk *walk;
    const struct pl_table *table;
    const struct pl_index *index; /* NULL: the table is read */
    uint32_t read_capacity;
    bool filters;
    const struct pl_key_attribute
        *filtered_key; /* the first key attribute that would be left to the filter */
};

enum { SCAN = 1 }; /* returned in place of 0: an alternative is no key read */

/* ---- one condition ---------------------------------------------------------------------------------- */

static uint32_t count_operands(const struct pl_expr_node *node, enum pl_expr_node_kind kind)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < node->child_count; i++)
        count += node->children[i]->kind == kind;
    return count;
}

/* A condition has a rule only when it compares one attribute with values. */
static struct bound bound_of(const struct pl_expr_node *node)
{
    bool mirrored = node->children[0]->kind != PL_EXPR_NODE_PATH;
    struct bound bound = { 0 };

    if (pl_partiql_compared(node, &bound.low) != NULL)
        bound.high = bound.low;
    else if (!mirrored && count_operands(node, PL_EXPR_NODE_VALUE) == node->child_count - 1 &&
             (node->kind != PL_EXPR_NODE_CALL || node->function == PL_EXPR_FUNCTION_BEGINS_WITH))
        bound = (struct bound){ .low = &node->children[1]->value,
                                .high = &node->children[node->child_count - 1]->value };
    for (size_t i = 0; bound.low != NULL && i < sizeof rules / sizeof rules[0]; i++)
        if (node->kind == (mirrored ? rules[i].mirrored : rules[i].written))
            bound.rule = &rules[i];
    return bound;
}

/*
 * A value that is too long for a key is refused only when its read is made. Until then thousands of reads may
 * compare and copy it, so they take just enough of it to stay too long.
 */
static struct pl_value cut_to_key(struct pl_value value)
{
    size_t surplus =
        value.payload.len > PL_PARTITION_KEY_MAX ? value.payload.len - PL_PARTITION_KEY_MAX - 1 : 0;

    value.payload.len -= surplus;
    value.whole.len -= surplus;
    return value;
}

static bool same(const struct pl_value *a, const struct pl_value *b)
{
    return pl_value_equal(cut_to_key(*a), cut_to_key(*b));
}

/* Put the bound into `slot`. False: another one is there. The same one twice counts once. */
static bool fill(struct bound *slot, struct bound bound)
{
    if (slot->rule == NULL)
        *slot = bound;
    return slot->rule->comparison == bound.rule->comparison && same(slot->low, bound.low) &&
           same(slot->high, bound.high);
}

/* False: with this condition the alternative is no key read. */
static bool restrict_to(struct alternative *a, bool on_partition_key, struct bound bound)
{
    if (on_partition_key)
        return bound.rule->on_partition_key && fill(&a->partition, bound);
    return fill(&a->sort, bound) ||
           ((a->sort.rule->ends & bound.rule->ends) == 0 && fill(&a->other_end, bound));
}

/* ---- one key read ----------------------------------------------------------------------------------- */

static bool can_be_key(const struct pl_value *value, const struct pl_key_attribute *key, size_t bytes_max)
{
    return value->type == key->type &&
           (value->type == PL_TYPE_N || (value->payload.len > 0 && value->payload.len <= bytes_max));
}

/* With two conditions on the sort key DynamoDB refuses no value: it scans. */
static int check_two_bounds(const struct pl_key_schema *keys, const struct alternative *a)
{
    bool is_key_read = can_be_key(a->partition.low, keys->partition, PL_PARTITION_KEY_MAX) &&
                       can_be_key(a->sort.low, keys->sort, PL_SORT_KEY_MAX) &&
                       can_be_key(a->other_end.low, keys->sort, PL_SORT_KEY_MAX);

    return is_key_read ? 0 : SCAN;
}

static int check_values(const struct pl_partiql_planner *planner, const struct alternative *a)
{
    const struct pl_key_schema *keys = planner->keys;
    int rc;

    if (a->other_end.rule != NULL)
        return check_two_bounds(keys, a);
    rc = a->sort.rule != NULL ? pl_partiql_check_key_type(planner, keys->sort, a->sort.low->type) : 0;
    return rc != 0 ? rc : pl_partiql_check_key_type(planner, keys->partition, a->partition.low->type);
}

static int add_condition(struct pl_partiql_read *read, const struct pl_key_attribute *key, struct bound bound,
                         struct pl_arena *arena)
{
    struct pl_value *values = pl_arena_alloc(arena, 2 * sizeof *values);

    if (values == NULL)
        return PL_ENOMEM;
    values[0] = cut_to_key(*bound.low);
    values[1] = cut_to_key(*bound.high);
    read->conditions[read->condition_count++] =
        (struct pl_legacy_condition){ .attribute = key->name,
                                      .comparison = bound.rule->comparison,
                                      .values = values,
                                      .value_count = bound.rule->comparison == PL_LEGACY_BETWEEN ? 2 : 1 };
    return 0;
}

static int set_ends(struct pl_partiql_read *read, struct bound bound, struct pl_arena *arena)
{
    struct pl_key_condition condition = { .range = bound.rule->range,
                                          .low = cut_to_key(*bound.low),
                                          .high = cut_to_key(*bound.high) };
    struct pl_bytes open;

    return pl_key_condition_range(&condition, arena, bound.rule->ends & LOWER ? &read->low : &open,
                                  bound.rule->ends & UPPER ? &read->high : &open);
}

static int make_read(const struct pl_partiql_planner *planner, const struct alternative *a,
                     struct pl_partiql_read *read)
{
    int rc = add_condition(read, planner->keys->partition, a->partition, planner->arena);

    read->has_impossible_filter = a->has_impossible_filter;
    if (rc != 0 || a->sort.rule == NULL)
        return rc;
    rc = add_condition(read, planner->keys->sort, a->sort, planner->arena);
    if (rc == 0)
        rc = set_ends(read, a->sort, planner->arena);
    return rc != 0 || a->other_end.rule == NULL ? rc : set_ends(read, a->other_end, planner->arena);
}

static int make_room(struct plan *plan)
{
    struct pl_partiql_walk *walk = plan->walk;
    struct pl_partiql_read *reads;

    if (walk->read_count == PL_PARTIQL_READS_MAX)
        return pl_reason_set(plan->planner.why, PL_EINVALID,
                             "A statement may name at most %d keys and ranges of keys", PL_PARTIQL_READS_MAX);
    if (walk->read_count < plan->read_capacity)
        return 0;
    plan->read_capacity = 2 * plan->read_capacity + 1;
    reads = pl_arena_zalloc(plan->planner.arena, plan->read_capacity, sizeof *reads);
    if (reads == NULL)
        return PL_ENOMEM;
    if (walk->read_count > 0)
        memcpy(reads, walk->reads, walk->read_count * sizeof *reads);
    walk->reads = reads;
    return 0;
}

static int add_read(struct plan *plan, const struct alternative *a)
{
    int rc = a->partition.rule != NULL ? check_values(&plan->planner, a) : SCAN;

    if (rc == 0)
        rc = make_room(plan);
    return rc != 0 ? rc : make_read(&plan->planner, a, &plan->walk->reads[plan->walk->read_count++]);
}

/* ---- alternatives ----------------------------------------------------------------------------------- */

static int expand(struct plan *plan, const struct alternative *a, const struct pending *pending);

static bool has_key_outside_not(const struct pl_expr_node *node, const struct pl_key_schema *keys)
{
    if (node->kind == PL_EXPR_NODE_AND || node->kind == PL_EXPR_NODE_OR)
        return has_key_outside_not(node->children[1], keys) || has_key_outside_not(node->children[0], keys);
    return node->kind != PL_EXPR_NODE_NOT && pl_partiql_key_under(node, keys, false) != NULL;
}

/* Each value of an IN is an alternative of its own. */
static int expand_bound(struct plan *plan, const struct alternative *a, const struct pending *pending,
                        bool on_partition_key)
{
    const struct pl_expr_node *node = pending->node;
    uint32_t count = node->kind == PL_EXPR_NODE_IN ? node->child_count - 1 : 1;
    struct bound bound = bound_of(node);
    int rc = bound.rule != NULL ? 0 : SCAN;

    for (uint32_t i = 0; i < count && rc == 0; i++) {
        struct alternative narrower = *a;

        if (node->kind == PL_EXPR_NODE_IN)
            bound.low = bound.high = &node->children[1 + i]->value;
        rc = restrict_to(&narrower, on_partition_key, bound) ? expand(plan, &narrower, pending->next) : SCAN;
    }
    return rc;
}

static bool index_lacks_any(const struct plan *plan, const struct pl_expr_node *node)
{
    for (uint32_t i = 0; i < node->child_count; i++)
        if (index_lacks_any(plan, node->children[i]))
            return true;
    return node->kind == PL_EXPR_NODE_PATH &&
           !pl_index_projects(plan->index, &plan->table->keys, node->path->steps[0].name);
}

static int expand_condition(struct plan *plan, const struct alternative *a, const struct pending *pending)
{
    const struct pl_expr_node *node = pending->node;
    const struct pl_key_attribute *key = pl_partiql_key_under(node, plan->planner.keys, false);
    struct alternative filtered;

    if (key != NULL && node->kind != PL_EXPR_NODE_OR && count_operands(node, PL_EXPR_NODE_PATH) < 2)
        return expand_bound(plan, a, pending, key == plan->planner.keys->partition);
    plan->filters = true;
    if (plan->filtered_key == NULL)
        plan->filtered_key = key;
    filtered = *a;
    filtered.has_impossible_filter |= plan->index != NULL && index_lacks_any(plan, node);
    return expand(plan, &filtered, pending->next);
}

/* Add a read for each alternative that begins as `a` and goes on with `pending`. */
static int expand(struct plan *plan, const struct alternative *a, const struct pending *pending)
{
    const struct pl_expr_node *node;
    struct pending left, right;
    int rc;

    if (pending == NULL)
        return add_read(plan, a);
    node = pending->node;
    if (node->kind != PL_EXPR_NODE_AND &&
        (node->kind != PL_EXPR_NODE_OR || !has_key_outside_not(node, plan->planner.keys)))
        return expand_condition(plan, a, pending);
    right = (struct pending){ node->children[1], pending->next };
    left = (struct pending){ node->children[0], node->kind == PL_EXPR_NODE_AND ? &right : pending->next };
    rc = expand(plan, a, &left);
    return rc != 0 || node->kind == PL_EXPR_NODE_AND ? rc : expand(plan, a, &right);
}

/* ---- the plan --------------------------------------------------------------------------------------- */

static int check_key_paths(const struct pl_partiql_planner *planner)
{
    const struct pl_partiql *s = planner->statement;
    const struct pl_key_attribute *key =
        s->where != NULL ? pl_partiql_key_under(s->where, planner->keys, true) : NULL;
    struct pl_path_list columns =
        s->projection != NULL ? pl_projection_paths(s->projection) : (struct pl_path_list){ 0 };

    for (uint32_t i = 0; i < columns.count && key == NULL; i++)
        if (columns.paths[i]->step_count > 1)
            key = pl_key_schema_find(planner->keys, columns.paths[i]->steps[0].name);
    return key != NULL ? pl_partiql_refuse_key_path(planner, "Key", key) : 0;
}

static int plan_where(struct plan *plan, struct pl_expr_node *where)
{
    int rc = expand(plan, &(struct alternative){ 0 }, &(struct pending){ .node = where });

    if (rc < 0)
        return rc;
    if (rc == SCAN)
        plan->walk->read_count = 0;
    else if (plan->filtered_key != NULL)
        return pl_reason_set(
            plan->planner.why, PL_EINVALID,
            "Filter Expression can only contain non-primary key attributes: Primary key attribute: %.*s",
            PL_PARTIQL_SHOWN(plan->filtered_key->name));
    return rc == SCAN || plan->filters ? pl_tree_condition(plan->planner.arena, where, &plan->walk->filter)
                                       : 0;
}

int pl_partiql_walk(const struct pl_partiql *statement, const struct pl_key_schema *keys,
                    const struct pl_table *table, struct pl_arena *arena, struct pl_partiql_walk *out,
                    struct pl_reason *why)
{
    struct plan plan = { .planner = { statement, keys, arena, why },
                         .walk = out,
                         .table = table,
                         .index = table != NULL ? pl_table_index(table, statement->index) : NULL };
    int rc;

    PL_ASSERT(keys->partition_count == 1 && keys->sort_count <= 1);
    *out = (struct pl_partiql_walk){ 0 };
    rc = pl_partiql_check_order(&plan.planner);
    if (rc == 0)
        rc = check_key_paths(&plan.planner);
    if (rc == 0 && statement->where != NULL)
        rc = plan_where(&plan, statement->where);
    return rc != 0 ? rc : pl_partiql_order_reads(&plan.planner, out);
}
