/* SPDX-License-Identifier: MIT */
#include "model/expr/cost.h"
#include "model/expr/internal.h"

struct pl_condition {
    struct pl_expr_node *root;
    struct pl_path_list paths;
    uint32_t operand_count;
    enum pl_expr_kind kind;
    struct bare_name { /* in the place of a value. Only the table tells whether it is an attribute */
        struct pl_bytes name;
        struct bare_name *next;
    } *bare_names;
};

static uint32_t count_operands(const struct pl_expr_node *node)
{
    uint32_t count = node->child_count == 0;

    for (uint32_t i = 0; i < node->child_count; i++)
        count += count_operands(node->children[i]);
    return count;
}

struct bare_name_list {
    struct pl_expr_parser *p;
    struct bare_name **end;
};

static bool list_bare_name(void *state, struct pl_bytes name)
{
    struct bare_name_list *list = state;
    struct bare_name *bare = pl_arena_zalloc(list->p->params->arena, 1, sizeof *bare);

    if (bare == NULL)
        return pl_expr_parser_fail_memory(list->p) != 0;
    bare->name = name;
    *list->end = bare;
    list->end = &bare->next;
    return true;
}

/* A mistake shows only until the placeholders are replaced, but DynamoDB's own errors come first. */
static int check(struct pl_expr_parser *p, struct pl_condition *condition)
{
    struct pl_expr_node *root = condition->root;
    struct pl_bare_name_test bare = { list_bare_name, &(struct bare_name_list){ p, &condition->bare_names } };
    bool has_mistake = p->params->literals && pl_expr_find_mistake(root, bare, &p->problem) != 0;
    int rc = p->rc != 0 ? p->rc : pl_expr_check_condition(p, root);

    return rc == 0 && has_mistake ? pl_expr_parser_fail(p, "%s", p->problem.text) : rc;
}

int pl_condition_parse(struct pl_expr_params *params, enum pl_expr_kind kind, struct pl_bytes text,
                       struct pl_condition **out, struct pl_reason *why)
{
    struct pl_condition *condition = pl_arena_zalloc(params->arena, 1, sizeof *condition);
    struct pl_expr_parser p;
    int rc;

    if (condition == NULL)
        return PL_ENOMEM;
    rc = pl_expr_parser_init(&p, params, kind, text, why);
    if (rc == 0) {
        condition->root = pl_expr_parser_condition(&p);
        rc = pl_expr_parser_conclude(&p);
    }
    if (rc == 0)
        rc = check(&p, condition);
    pl_expr_parser_deinit(&p);
    if (rc != 0)
        return rc;
    condition->kind = kind;
    condition->paths = (struct pl_path_list){ .paths = p.paths, .count = p.path_count };
    condition->operand_count = count_operands(condition->root);
    *out = condition;
    return 0;
}

int pl_condition_check_bare_names(const struct pl_condition *condition, const struct pl_table *table,
                                  struct pl_reason *why)
{
    const struct bare_name *at = condition->bare_names;
    struct pl_reason mistake;

    while (at != NULL && pl_table_knows_attribute(table, at->name))
        at = at->next;
    if (at == NULL)
        return 0;
    pl_expr_report_bare_name(at->name, &mistake);
    return pl_expr_parser_fail(&(struct pl_expr_parser){ .kind = condition->kind, .why = why }, "%s",
                               mistake.text);
}

int pl_condition_from_tree(struct pl_arena *arena, struct pl_expr_node *root,
                           const struct pl_path *const *paths, uint32_t count, struct pl_condition **out)
{
    struct pl_condition *condition = pl_arena_zalloc(arena, 1, sizeof *condition);

    if (condition == NULL)
        return PL_ENOMEM;
    condition->root = root;
    condition->paths = (struct pl_path_list){ .paths = paths, .count = count };
    condition->operand_count = count_operands(root);
    *out = condition;
    return 0;
}

const struct pl_expr_node *pl_condition_root(const struct pl_condition *condition)
{
    return condition->root;
}

struct pl_path_list pl_condition_paths(const struct pl_condition *condition)
{
    return condition->paths;
}

uint64_t pl_condition_cost(const struct pl_condition *condition, uint64_t item_bytes)
{
    return condition->operand_count * item_bytes;
}

/*
 * Finding an attribute takes a walk through those before it. For a long condition on a large item, one walk marks attributes at
 * equal distances, and each search begins at the nearest mark.
 */
enum { MARKS_MAX = 1024, MARKED_COST_MIN = 1 << 20 };

struct subject {
    const struct pl_item *item; /* NULL: there is none */
    const uint32_t *marks;      /* offsets of attributes in the item's bytes */
    uint32_t mark_count;
    bool null_is_absent;
    const struct pl_key_schema
        *exact; /* not NULL: the numbers of all other attributes are compared as doubles */
};

static uint32_t set_marks(struct pl_bytes attributes, uint32_t marks[MARKS_MAX])
{
    size_t distance = attributes.len / MARKS_MAX + 1, at = 0;
    struct pl_bytes rest = attributes, name;
    struct pl_value value;
    uint32_t count = 0;

    for (; pl_attribute_take(&rest, &name, &value); at = attributes.len - rest.len)
        if (count == 0 || at >= marks[count - 1] + distance)
            marks[count++] = (uint32_t)at;
    return count;
}

static struct pl_bytes from_mark(const struct subject *subject, uint32_t i)
{
    return pl_bytes(subject->item->bytes.data + subject->marks[i],
                    subject->item->bytes.len - subject->marks[i]);
}

static bool find(const struct pl_path *path, const struct subject *subject, struct pl_value *out)
{
    uint32_t low = 0, high = subject->mark_count;

    if (high == 0)
        return pl_path_find(path, subject->item, out);
    while (high - low > 1) {
        uint32_t middle = (low + high) / 2;
        struct pl_bytes rest = from_mark(subject, middle), name;
        struct pl_value value;

        if (pl_attribute_take(&rest, &name, &value) && pl_bytes_compare(name, path->steps[0].name) <= 0)
            low = middle;
        else
            high = middle;
    }
    return pl_path_find(path, &(struct pl_item){ .bytes = from_mark(subject, low) }, out);
}

/** The value of an operand. `value` may point into `number`, so a result must not be copied. */
struct result {
    struct pl_value value;
    uint8_t number[1 + PL_VARINT_MAX + PL_NUMBER_ENCODED_MAX];
};

static void set_number(struct result *result, uint32_t count)
{
    struct pl_number number;
    size_t len;

    pl_number_from_int64(count, &number);
    len = pl_number_encode(&number, result->number + 2);
    result->number[0] = PL_TYPE_N;
    result->number[1] = (uint8_t)len;
    result->value = (struct pl_value){ .type = PL_TYPE_N,
                                       .payload = pl_bytes(result->number + 2, len),
                                       .whole = pl_bytes(result->number, 2 + len) };
}

static uint32_t count_utf16_units(struct pl_bytes text)
{
    uint32_t count = 0;

    for (size_t i = 0; i < text.len; i++)
        count += (((unsigned char)text.data[i] & 0xC0) != 0x80) + ((unsigned char)text.data[i] >= 0xF0);
    return count;
}

static bool size_of(struct pl_value value, struct result *out)
{
    switch (value.type) {
    case PL_TYPE_S:
        set_number(out, count_utf16_units(value.payload));
        return true;
    case PL_TYPE_B:
        set_number(out, (uint32_t)value.payload.len);
        return true;
    case PL_TYPE_L:
    case PL_TYPE_M:
    case PL_TYPE_SS:
    case PL_TYPE_NS:
    case PL_TYPE_BS:
        set_number(out, pl_value_count(value));
        return true;
    default:
        return false;
    }
}

/* False: the operand has no value. */
static bool compute(const struct pl_expr_node *node, const struct subject *subject, struct result *out)
{
    if (node->kind == PL_EXPR_NODE_PATH)
        return find(node->path, subject, &out->value);
    if (node->kind == PL_EXPR_NODE_VALUE) {
        out->value = node->value;
        return true;
    }
    return compute(node->children[0], subject, out) && size_of(out->value, out);
}

static bool is_ordered(enum pl_type type)
{
    return type == PL_TYPE_S || type == PL_TYPE_N || type == PL_TYPE_B;
}

/* False when the two cannot be ordered; else `*order` is negative, 0 or positive. */
static bool order_of(struct pl_value a, struct pl_value b, int *order)
{
    if (a.type != b.type || !is_ordered(a.type))
        return false;
    *order = pl_value_compare(a, b);
    return true;
}

static double to_double(struct pl_value value)
{
    struct pl_number number = { 0 };
    bool is_exact;

    (void)pl_number_decode(value.payload, &number); /* it was checked when it was read */
    return pl_number_to_double(&number, &is_exact);
}

/* True if the test `node` takes two numbers for the same although they may differ. */
static bool are_one_double(const struct pl_expr_node *node, const struct subject *subject, struct pl_value a,
                           struct pl_value b)
{
    constexpr size_t short_bytes =
        10; /* of an encoding with 14 digits, which no other such number shares a double with */

    if (subject->exact == NULL || a.type != PL_TYPE_N || b.type != PL_TYPE_N ||
        (a.payload.len <= short_bytes && b.payload.len <= short_bytes))
        return false;
    for (uint32_t i = 0; i < node->child_count; i++)
        if (node->children[i]->kind == PL_EXPR_NODE_PATH &&
            pl_key_schema_has(subject->exact, node->children[i]->path->steps[0].name))
            return false;
    return to_double(a) == to_double(b);
}

static bool compare(const struct pl_expr_node *node, const struct subject *subject)
{
    struct result left, right;
    bool both = compute(node->children[0], subject, &left) && compute(node->children[1], subject, &right);
    int order;

    if (both && are_one_double(node, subject, left.value, right.value))
        right.value = left.value;
    /* A missing attribute equals nothing, not even another missing one. */
    if (node->kind == PL_EXPR_NODE_NE)
        return !both || !pl_value_equal(left.value, right.value);
    if (!both)
        return false;
    if (node->kind == PL_EXPR_NODE_EQ)
        return pl_value_equal(left.value, right.value);
    if (!order_of(left.value, right.value, &order))
        return false;
    switch (node->kind) {
    case PL_EXPR_NODE_LT:
        return order < 0;
    case PL_EXPR_NODE_LE:
        return order <= 0;
    case PL_EXPR_NODE_GT:
        return order > 0;
    default:
        return order >= 0;
    }
}

static bool between(const struct pl_expr_node *node, const struct subject *subject)
{
    struct result value, low, high;
    int above = 0, below = 0;

    return compute(node->children[0], subject, &value) && compute(node->children[1], subject, &low) &&
           compute(node->children[2], subject, &high) && order_of(value.value, low.value, &above) &&
           order_of(value.value, high.value, &below) &&
           (above >= 0 || are_one_double(node, subject, value.value, low.value)) &&
           (below <= 0 || are_one_double(node, subject, value.value, high.value));
}

static bool in(const struct pl_expr_node *node, const struct subject *subject)
{
    struct result value, other;

    if (!compute(node->children[0], subject, &value))
        return false;
    for (uint32_t i = 1; i < node->child_count; i++) {
        if (compute(node->children[i], subject, &other) &&
            (pl_value_equal(value.value, other.value) ||
             are_one_double(node, subject, value.value, other.value)))
            return true;
    }
    return false;
}

static bool begins_with(struct pl_value value, struct pl_value prefix)
{
    return value.type == prefix.type && (value.type == PL_TYPE_S || value.type == PL_TYPE_B) &&
           value.payload.len >= prefix.payload.len &&
           (prefix.payload.len == 0 ||
            memcmp(value.payload.data, prefix.payload.data, prefix.payload.len) == 0);
}

static bool list_contains(struct pl_bytes list, struct pl_value wanted)
{
    struct pl_value element;

    while (pl_value_take(&list, &element)) {
        if (pl_value_equal(element, wanted))
            return true;
    }
    return false;
}

static bool contains(struct pl_value whole, struct pl_value part)
{
    switch (whole.type) {
    case PL_TYPE_S:
    case PL_TYPE_B:
        return part.type == whole.type &&
               (part.payload.len == 0 ||
                (whole.payload.len >= part.payload.len &&
                 memmem(whole.payload.data, whole.payload.len, part.payload.data, part.payload.len) != NULL));
    case PL_TYPE_SS:
        return part.type == PL_TYPE_S && pl_set_contains(whole.payload, part.payload);
    case PL_TYPE_NS:
        return part.type == PL_TYPE_N && pl_set_contains(whole.payload, part.payload);
    case PL_TYPE_BS:
        return part.type == PL_TYPE_B && pl_set_contains(whole.payload, part.payload);
    case PL_TYPE_L:
        return list_contains(whole.payload, part);
    default:
        return false;
    }
}

static bool call(const struct pl_expr_node *node, const struct subject *subject)
{
    struct result first, second;
    bool found = compute(node->children[0], subject, &first);

    switch (node->function) {
    case PL_EXPR_FUNCTION_ATTRIBUTE_EXISTS:
        return found && !(subject->null_is_absent && first.value.type == PL_TYPE_NULL);
    case PL_EXPR_FUNCTION_ATTRIBUTE_NOT_EXISTS:
        return !found || (subject->null_is_absent && first.value.type == PL_TYPE_NULL);
    case PL_EXPR_FUNCTION_ATTRIBUTE_TYPE:
        return found && first.value.type == node->wanted;
    case PL_EXPR_FUNCTION_BEGINS_WITH:
        return found && compute(node->children[1], subject, &second) &&
               begins_with(first.value, second.value);
    default:
        return found && compute(node->children[1], subject, &second) && contains(first.value, second.value);
    }
}

/* The recursion is as deep as the parser allowed (PL_EXPR_DEPTH_MAX, and PL_EXPR_OPERATORS_MAX to the left). */
static bool test(const struct pl_expr_node *node, const struct subject *subject)
{
    switch (node->kind) {
    case PL_EXPR_NODE_OR:
        return test(node->children[0], subject) || test(node->children[1], subject);
    case PL_EXPR_NODE_AND:
        return test(node->children[0], subject) && test(node->children[1], subject);
    case PL_EXPR_NODE_NOT:
        return !test(node->children[0], subject);
    case PL_EXPR_NODE_BETWEEN:
        return between(node, subject);
    case PL_EXPR_NODE_IN:
        return in(node, subject);
    case PL_EXPR_NODE_CALL:
        return call(node, subject);
    default:
        return compare(node, subject);
    }
}

static bool test_with_marks(const struct pl_expr_node *root, const struct pl_item *item)
{
    uint32_t marks[MARKS_MAX];
    uint32_t count = set_marks(item->bytes, marks);

    return test(root, &(struct subject){ .item = item, .marks = marks, .mark_count = count });
}

bool pl_condition_test(const struct pl_condition *condition, const struct pl_item *item)
{
    if (item != NULL && (uint64_t)condition->paths.count * item->bytes.len >= MARKED_COST_MIN)
        return test_with_marks(condition->root, item);
    return test(condition->root, &(struct subject){ .item = item });
}

bool pl_condition_test_in_search(const struct pl_condition *condition, const struct pl_item *item,
                                 const struct pl_key_schema *exact)
{
    return test(condition->root, &(struct subject){ .item = item, .null_is_absent = true, .exact = exact });
}
