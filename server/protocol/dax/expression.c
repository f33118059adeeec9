/* SPDX-License-Identifier: MIT */
#include "protocol/dax/expression.h"

#include "model/key.h"
#include "protocol/dax/value.h"

/* A node is [code, operand, ..]. */
enum code { AND = 6, OR, NOT, IN = 10, VALUE = 17, PATH, SET, ADD, DELETE, REMOVE, CODE_COUNT = 27 };

enum {
    VERSION = 1,
    TAG_LIST_INDEX = 3324,
    ELEMENTS_MAX = 4096, /* nodes, steps and values of one expression: its text may have that many bytes */
};

/* How a node is printed. Each % is an operand. */
static const char *const forms[CODE_COUNT] = {
    "%=%",
    "%<>%",
    "%<%",
    "%>=%",
    "%>%",
    "%<=%",
    [AND] = "% AND %",
    [OR] = "% OR %",
    [NOT] = "NOT %",
    "% BETWEEN % AND %",
    [IN] = "% IN (%)",
    "attribute_exists(%)",
    "attribute_not_exists(%)",
    "attribute_type(%,%)",
    "begins_with(%,%)",
    "contains(%,%)",
    "size(%)",
    [SET] = "%=%",
    [ADD] = "% %",
    [DELETE] = "% %",
    [REMOVE] = "%",
    "if_not_exists(%,%)",
    "list_append(%,%)",
    "%+%",
    "%-%",
};

struct value {
    struct pl_bytes encoded;
    bool is_placed;
};

struct expression {
    struct pl_dax_call *call;
    struct pl_bytes tree;
    struct value *values;
    uint32_t value_count, first_value, element_count;
};

static void count_element(struct expression *e)
{
    if (++e->element_count > ELEMENTS_MAX)
        pl_dax_fail(e->call, PL_EINVALID,
                    "Expression size has exceeded the maximum allowed size of 4096 elements");
}

static void read_values(struct expression *e, struct pl_bytes *in)
{
    struct pl_dax_call *call = e->call;
    struct pl_dax_sequence values = pl_dax_enter(call, in, PL_CBOR_ARRAY), counted = values;
    struct pl_bytes ahead = *in;

    while (pl_dax_next(call, &ahead, &counted)) {
        count_element(e);
        pl_dax_take_raw(call, &ahead);
    }
    e->values = pl_dax_allocate(call, counted.taken + 1, sizeof *e->values);
    while (e->values != NULL && pl_dax_next(call, in, &values))
        e->values[e->value_count++].encoded = pl_dax_take_raw(call, in);
    e->first_value = call->value_count;
    call->value_count += e->value_count;
}

/* The string holds [version, tree], and but for a projection also an array of values. False: there is none. */
static bool begin(struct expression *e, struct pl_dax_call *call, const char *member, struct pl_bytes encoded)
{
    struct pl_dax_sequence parts;
    struct pl_bytes in;

    if (encoded.len == 0 || pl_dax_take_null(&encoded))
        return false;
    *e = (struct expression){ .call = call };
    in = pl_dax_take_string(call, &encoded);
    parts = pl_dax_enter(call, &in, PL_CBOR_ARRAY);
    pl_dax_require_next(call, &in, &parts);
    if (pl_dax_take_integer(call, &in) != VERSION)
        pl_dax_unexpected(call, "an expression of version 1");
    pl_dax_require_next(call, &in, &parts);
    e->tree = pl_dax_take_raw(call, &in); /* which also limits the depth of the recursion below */
    if (pl_dax_next(call, &in, &parts))
        read_values(e, &in);
    pl_dax_leave(call, &in, &parts);
    pl_dax_print_member(&call->json, member);
    pl_dax_print(&call->json, "\"");
    return true;
}

/* Print the placeholder, and begin the member of `meanings` that says what it stands for. */
static void place(struct pl_dax_call *call, const char *sign, uint32_t number, struct pl_buf *meanings)
{
    pl_dax_print(&call->json, sign);
    pl_dax_print_unsigned(&call->json, number);
    if (meanings == NULL)
        return;
    pl_dax_print_comma(meanings);
    pl_dax_print(meanings, "\"");
    pl_dax_print(meanings, sign);
    pl_dax_print_unsigned(meanings, number);
    pl_dax_print(meanings, "\":");
}

static void print_value(struct expression *e, struct pl_bytes *in)
{
    struct pl_dax_call *call = e->call;
    uint32_t index = (uint32_t)pl_dax_take_unsigned(call, in, UINT32_MAX);
    struct value *value;

    if (index >= e->value_count) {
        pl_dax_unexpected(call, "the index of one of the expression's values");
        return;
    }
    value = &e->values[index];
    place(call, ":", e->first_value + index, value->is_placed ? NULL : &call->placed_values);
    if (!value->is_placed)
        pl_dax_print_value(call, &value->encoded, &call->placed_values);
    value->is_placed = true;
}

/* --- paths --- */

/* The rest of a node whose code is PATH. */
static struct pl_dax_step *read_steps(struct expression *e, struct pl_bytes *in, struct pl_dax_sequence *node)
{
    struct pl_dax_call *call = e->call;
    struct pl_dax_step *first = NULL, **last = &first;

    while (pl_dax_next(call, in, node)) {
        struct pl_cbor_token token = pl_dax_take(call, in);
        struct pl_dax_step step = { .name = token.bytes,
                                    .is_index = token.type == PL_CBOR_TAG && token.number == TAG_LIST_INDEX };

        count_element(e);
        if (step.is_index && first != NULL)
            step.index = (uint32_t)pl_dax_take_unsigned(call, in, UINT32_MAX);
        else if (token.type != PL_CBOR_TEXT)
            pl_dax_unexpected(call, "a name in a document path");
        *last = pl_dax_allocate(call, 1, sizeof step);
        if (*last == NULL)
            break;
        **last = step;
        last = &(*last)->next;
    }
    if (first == NULL)
        pl_dax_unexpected(call, "a document path");
    return first;
}

static void print_steps(struct pl_dax_call *call, const struct pl_dax_step *first, bool ends_at_index)
{
    for (const struct pl_dax_step *step = first; step != NULL && !(step->is_index && ends_at_index);
         step = step->next) {
        if (step->is_index) {
            pl_buf_append_format(&call->json, "[%u]", step->index);
        } else {
            pl_dax_print(&call->json, step == first ? "" : ".");
            place(call, "#", call->name_count++, &call->placed_names);
            pl_dax_print_string(call, &call->placed_names, step->name);
        }
    }
}

/* --- nodes --- */

static enum code enter_node(struct expression *e, struct pl_bytes *in, struct pl_dax_sequence *node)
{
    *node = pl_dax_enter(e->call, in, PL_CBOR_ARRAY);
    count_element(e);
    pl_dax_require_next(e->call, in, node);
    return (enum code)pl_dax_take_unsigned(e->call, in, CODE_COUNT - 1);
}

static bool needs_parentheses(enum code code, enum code parent)
{
    return (parent == AND && code == OR) || (parent == NOT && (code == AND || code == OR || code == NOT));
}

static void print_node(struct expression *e, struct pl_bytes *in, enum code parent);

static void print_candidates(struct expression *e, struct pl_bytes *in)
{
    struct pl_dax_sequence candidates = pl_dax_enter(e->call, in, PL_CBOR_ARRAY);

    while (pl_dax_next(e->call, in, &candidates)) {
        pl_dax_print(&e->call->json, candidates.taken > 1 ? "," : "");
        print_node(e, in, IN);
    }
}

static void print_node(struct expression *e, struct pl_bytes *in, enum code parent)
{
    struct pl_dax_call *call = e->call;
    struct pl_dax_sequence node;
    enum code code = enter_node(e, in, &node);

    if (code == PATH) {
        print_steps(call, read_steps(e, in, &node), false);
    } else if (code == VALUE) {
        pl_dax_require_next(call, in, &node);
        print_value(e, in);
    } else {
        pl_dax_print(&call->json, needs_parentheses(code, parent) ? "(" : "");
        for (const char *form = forms[code]; *form != '\0' && call->rc == 0; form++) {
            if (*form != '%') {
                pl_buf_append_byte(&call->json, (uint8_t)*form);
                continue;
            }
            pl_dax_require_next(call, in, &node);
            if (code == IN && node.taken == 3)
                print_candidates(e, in);
            else
                print_node(e, in, code);
        }
        pl_dax_print(&call->json, needs_parentheses(code, parent) ? ")" : "");
    }
    pl_dax_leave(call, in, &node);
}

void pl_dax_print_condition(struct pl_dax_call *call, const char *member, struct pl_bytes encoded)
{
    struct expression e;

    if (!begin(&e, call, member, encoded))
        return;
    print_node(&e, &e.tree, OR);
    pl_dax_print(&call->json, "\"");
}

static void print_clause(struct expression *e, enum code wanted, const char *keyword)
{
    struct pl_dax_call *call = e->call;
    struct pl_bytes in = e->tree;
    struct pl_dax_sequence actions = pl_dax_enter(call, &in, PL_CBOR_ARRAY), node;

    while (pl_dax_next(call, &in, &actions)) {
        struct pl_bytes action = pl_dax_take_raw(call, &in), ahead = action;
        struct expression uncounted = *e;
        enum code code = enter_node(&uncounted, &ahead, &node);

        if (code < SET || code > REMOVE)
            pl_dax_unexpected(call, "an action of an update");
        if (code == wanted) {
            pl_dax_print(&call->json, keyword);
            print_node(e, &action, OR);
            keyword = ",";
        }
    }
}

void pl_dax_print_update(struct pl_dax_call *call, struct pl_bytes encoded)
{
    struct expression e;

    if (!begin(&e, call, "UpdateExpression", encoded))
        return;
    print_clause(&e, SET, "SET ");
    print_clause(&e, ADD, " ADD ");
    print_clause(&e, DELETE, " DELETE ");
    print_clause(&e, REMOVE, " REMOVE ");
    pl_dax_print(&call->json, "\"");
}

/* --- projections --- */

static bool enter_same_list(const struct pl_dax_step *a, const struct pl_dax_step *b)
{
    while (a != NULL && b != NULL && !a->is_index && !b->is_index && pl_bytes_equal(a->name, b->name)) {
        a = a->next;
        b = b->next;
    }
    return a != NULL && b != NULL && a->is_index && b->is_index;
}

enum { LIST_BUCKETS = 256 };

/* A list that a path leads into, in a hash table by the names before the index. */
struct entered_list {
    struct entered_list *next;
    const struct pl_dax_step *steps;
    uint64_t hash;
};

/* Does an earlier path enter the same list? If not, this one is remembered. */
static bool was_entered(struct pl_dax_call *call, struct entered_list *buckets[LIST_BUCKETS],
                        const struct pl_dax_step *steps)
{
    const struct pl_dax_step *step = steps;
    struct entered_list *list, **bucket;
    uint64_t hash = 0;

    for (; step != NULL && !step->is_index; step = step->next)
        hash = hash * 31 + pl_key_hash(step->name);
    if (step == NULL)
        return false;
    bucket = &buckets[hash % LIST_BUCKETS];
    for (list = *bucket; list != NULL; list = list->next)
        if (list->hash == hash && enter_same_list(list->steps, steps))
            return true;
    list = pl_dax_allocate(call, 1, sizeof *list);
    if (list != NULL) {
        *list = (struct entered_list){ .next = *bucket, .steps = steps, .hash = hash };
        *bucket = list;
    }
    return false;
}

struct pl_dax_path *pl_dax_print_projection(struct pl_dax_call *call, struct pl_bytes encoded)
{
    struct entered_list *buckets[LIST_BUCKETS] = { NULL };
    struct pl_dax_path *first = NULL, **last = &first;
    struct pl_dax_sequence paths, node;
    struct expression e;

    if (!begin(&e, call, "ProjectionExpression", encoded))
        return NULL;
    paths = pl_dax_enter(call, &e.tree, PL_CBOR_ARRAY);
    while (pl_dax_next(call, &e.tree, &paths)) {
        struct pl_dax_path *path = pl_dax_allocate(call, 1, sizeof *path);

        if (enter_node(&e, &e.tree, &node) != PATH || path == NULL) {
            pl_dax_unexpected(call, "a document path");
            break;
        }
        path->steps = read_steps(&e, &e.tree, &node);
        *last = path;
        last = &path->next;
        if (call->rc == 0 && !was_entered(call, buckets, path->steps)) {
            pl_dax_print(&call->json, path == first ? "" : ",");
            print_steps(call, path->steps, true);
        }
    }
    pl_dax_print(&call->json, "\"");
    return first;
}

static void print_meanings(struct pl_dax_call *call, const char *member, struct pl_buf *meanings)
{
    if (meanings->len == 0)
        return;
    pl_dax_print_member(&call->json, member);
    pl_dax_print(&call->json, "{");
    pl_buf_append_bytes(&call->json, pl_buf_view(meanings));
    pl_dax_print(&call->json, "}");
    meanings->len = 0;
}

void pl_dax_print_placeholders(struct pl_dax_call *call)
{
    print_meanings(call, "ExpressionAttributeNames", &call->placed_names);
    print_meanings(call, "ExpressionAttributeValues", &call->placed_values);
    call->name_count = call->value_count = 0;
}
