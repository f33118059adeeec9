/* SPDX-License-Identifier: MIT */
#include "model/expr/mistakes.h"

#include "model/expr/internal.h"

#define TEST_PRESENCE "write attribute_exists(Name) or attribute_not_exists(Name)"

enum { NAME_SHOWN_MAX = 64 };

/* Values of other languages. */
static const struct foreign_word {
    const char *word, *cure;
} foreign_words[] = {
    { "nil", TEST_PRESENCE },   { "None", TEST_PRESENCE },
    { "NULL", TEST_PRESENCE },  { "True", "write true" },
    { "TRUE", "write true" },   { "False", "write false" },
    { "FALSE", "write false" }, { NULL, NULL },
};

static bool is_word(const struct pl_expr_node *node, const char *word)
{
    return node->kind == PL_EXPR_NODE_PATH && node->path->step_count == 1 &&
           pl_bytes_equal(node->path->steps[0].name, pl_str(word));
}

static int check_foreign_word(const struct pl_expr_node *node, struct pl_reason *out)
{
    for (const struct foreign_word *w = foreign_words; w->word != NULL; w++)
        if (is_word(node, w->word))
            return pl_reason_set(out, PL_CONDITION_MISTAKE,
                                 "%s is the name of an attribute here, and not a value: %s", w->word,
                                 w->cure);
    return 0;
}

bool pl_table_knows_attribute(const struct pl_table *table, struct pl_bytes name)
{
    for (uint32_t i = 0; i < table->index_count; i++)
        if (pl_index_find_attribute(&table->indexes[i], name) != NULL)
            return true;
    return pl_key_schema_has(&table->keys, name) || pl_declared_types_find(table->attributes, name) != NULL;
}

int pl_expr_report_bare_name(struct pl_bytes name, struct pl_reason *out)
{
    name = pl_bytes_shortened(name, NAME_SHOWN_MAX);
    return pl_reason_set(
        out, PL_CONDITION_MISTAKE,
        "%.*s is the name of an attribute here, and not a value: put text in double quotes, or "
        "pass :name in values. To compare two attributes, declare the second in the table's attributes, or "
        "write #name and pass it in names",
        (int)name.len, name.data);
}

/* `node` stands where a value belongs. */
static int check_value(const struct pl_expr_node *node, struct pl_bare_name_test bare, struct pl_reason *out)
{
    if (node->kind != PL_EXPR_NODE_PATH || node->path->steps[0].name.data[0] == '#')
        return 0;
    if (check_foreign_word(node, out) != 0)
        return PL_CONDITION_MISTAKE;
    return bare.passes(bare.state, node->path->steps[0].name)
               ? 0
               : pl_expr_report_bare_name(node->path->steps[0].name, out);
}

static bool names_attribute(const struct pl_expr_node *node)
{
    for (uint32_t i = 0; i < node->child_count; i++)
        if (names_attribute(node->children[i]))
            return true;
    return node->kind == PL_EXPR_NODE_PATH;
}

static bool is_logical(const struct pl_expr_node *node)
{
    return node->kind == PL_EXPR_NODE_OR || node->kind == PL_EXPR_NODE_AND || node->kind == PL_EXPR_NODE_NOT;
}

/* In SQL, double quotes enclose a name. `test` is a comparison or a function. */
static int check_quoted_name(const struct pl_expr_node *test, struct pl_reason *out)
{
    const struct pl_expr_node *left = test->children[0];
    struct pl_bytes text;

    if (left->kind == PL_EXPR_NODE_CALL)
        left = left->children[0];
    if (left->kind != PL_EXPR_NODE_VALUE || left->value.type != PL_TYPE_S || names_attribute(test))
        return 0;
    text = pl_bytes_shortened(left->value.payload, NAME_SHOWN_MAX);
    return pl_reason_set(out, PL_CONDITION_MISTAKE,
                         "\"%.*s\" is a text here, and not the name of an attribute: write the name "
                         "without quotes, or write #name and pass it in names",
                         (int)text.len, text.data);
}

static int check_test(const struct pl_expr_node *test, struct pl_bare_name_test bare, struct pl_reason *out)
{
    /* In `True = Done`, the first name is the mistake. */
    if ((test->kind == PL_EXPR_NODE_EQ || test->kind == PL_EXPR_NODE_NE) &&
        test->children[1]->kind == PL_EXPR_NODE_PATH && check_foreign_word(test->children[0], out) != 0)
        return PL_CONDITION_MISTAKE;
    for (uint32_t i = 0; i < test->child_count; i++) {
        const struct pl_expr_node *child = test->children[i];
        /* After a value, as in `:now BETWEEN Starts AND Ends`, names are meant as attributes. */
        bool needs_value = i > 0 && test->children[0]->kind != PL_EXPR_NODE_VALUE;

        if ((needs_value || is_word(child, "nil")) && check_value(child, bare, out) != 0)
            return PL_CONDITION_MISTAKE;
        if (test->kind == PL_EXPR_NODE_NE && child->kind == PL_EXPR_NODE_VALUE &&
            child->value.type == PL_TYPE_NULL)
            return pl_reason_set(
                out, PL_CONDITION_MISTAKE,
                "<> null also holds for an absent attribute: write attribute_exists(Name), and "
                "add AND NOT Name = null if it can be null");
    }
    return check_quoted_name(test, out);
}

int pl_expr_find_mistake(const struct pl_expr_node *node, struct pl_bare_name_test bare,
                         struct pl_reason *out)
{
    if (!is_logical(node))
        return check_test(node, bare, out);
    for (uint32_t i = 0; i < node->child_count; i++)
        if (pl_expr_find_mistake(node->children[i], bare, out) != 0)
            return PL_CONDITION_MISTAKE;
    return 0;
}

static bool has_constant_test(const struct pl_expr_node *node)
{
    if (!is_logical(node))
        return !names_attribute(node);
    for (uint32_t i = 0; i < node->child_count; i++)
        if (has_constant_test(node->children[i]))
            return true;
    return false;
}

int pl_condition_find_mistake(struct pl_bytes text, struct pl_bare_name_test bare, struct pl_reason *out)
{
    struct pl_arena arena = { 0 };
    struct pl_expr_params params = { .arena = &arena, .literals = true };
    struct pl_expr_parser parser;
    int rc = pl_expr_parser_init(&parser, &params, PL_EXPR_CONDITION, text, out);
    const struct pl_expr_node *root = rc == 0 ? pl_expr_parser_condition(&parser) : NULL;

    if (root != NULL)
        rc = pl_expr_find_mistake(root, bare, out);
    else
        rc = parser.rc == PL_ENOMEM ? PL_ENOMEM : 0;
    if (rc == 0 && root != NULL && has_constant_test(root))
        rc = pl_reason_set(out, PL_CONDITION_CONSTANT,
                           "a comparison names no attribute, so it is the same for every item: write a name "
                           "without quotes, or write #name and pass it in names");
    pl_expr_parser_deinit(&parser);
    pl_arena_deinit(&arena);
    return rc;
}
