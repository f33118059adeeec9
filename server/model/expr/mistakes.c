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

static bool may_have_foreign_word(struct pl_bytes text)
{
    for (const struct foreign_word *w = foreign_words; w->word != NULL; w++)
        if (memchr(text.data, w->word[0], text.len) != NULL &&
            memmem(text.data, text.len, w->word, strlen(w->word)) != NULL)
            return true;
    return false;
}

static bool is_letter(char c)
{
    return (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
}

static bool begins_with_value(struct pl_bytes text)
{
    if (is_letter(text.data[0]))
        return pl_bytes_has_prefix(text, pl_str("true")) || pl_bytes_has_prefix(text, pl_str("false")) ||
               pl_bytes_has_prefix(text, pl_str("null"));
    return (text.data[0] >= '0' && text.data[0] <= '9') || strchr("\"':-{[", text.data[0]) != NULL;
}

/* Saves the parser for most texts. Such a test has a value first: at the start, after a bracket, or after AND, OR or NOT. */
static bool may_have_constant_test(struct pl_bytes text)
{
    char before = '(';

    for (size_t i = 0; i < text.len; i++) {
        if ((uint8_t)text.data[i] <= ' ')
            continue;
        if ((before == '(' ||
             (is_letter(before) && (!is_letter(text.data[i]) || text.data[i - 1] != before))) &&
            begins_with_value(pl_bytes(text.data + i, text.len - i)))
            return true;
        before = text.data[i];
    }
    return false;
}

static bool is_word(const struct pl_expr_node *node, const char *word)
{
    return node->kind == PL_EXPR_NODE_PATH && node->path->step_count == 1 &&
           pl_bytes_equal(node->path->steps[0].name, pl_str(word));
}

/* `node` stands where a value belongs. */
static int check_value(const struct pl_expr_node *node, bool is_strict, struct pl_reason *out)
{
    struct pl_bytes name;

    for (const struct foreign_word *w = foreign_words; w->word != NULL; w++)
        if (is_word(node, w->word))
            return pl_reason_set(out, PL_CONDITION_NAME_AS_VALUE,
                                 "%s is the name of an attribute here, and not a value: %s", w->word,
                                 w->cure);
    if (!is_strict || node->kind != PL_EXPR_NODE_PATH || node->path->steps[0].name.data[0] == '#')
        return 0;
    name = pl_bytes_shortened(node->path->steps[0].name, NAME_SHOWN_MAX);
    return pl_reason_set(
        out, PL_CONDITION_NAME_AS_VALUE,
        "%.*s is the name of an attribute here, and not a value: put text in double quotes, or "
        "pass :name in values. To compare two attributes, write #name and pass it in names",
        (int)name.len, name.data);
}

static int check(const struct pl_expr_node *node, bool is_strict, struct pl_reason *out)
{
    /* In `True = Done`, the first name is the mistake. */
    if ((node->kind == PL_EXPR_NODE_EQ || node->kind == PL_EXPR_NODE_NE) &&
        node->children[1]->kind == PL_EXPR_NODE_PATH && check_value(node->children[0], false, out) != 0)
        return PL_CONDITION_NAME_AS_VALUE;
    for (uint32_t i = 0; i < node->child_count; i++) {
        const struct pl_expr_node *child = node->children[i];
        /* After a value, as in `:now BETWEEN Starts AND Ends`, names are meant as attributes. */
        bool needs_value = i > 0 && node->children[0]->kind != PL_EXPR_NODE_VALUE;

        if ((needs_value || is_word(child, "nil")) && check_value(child, is_strict, out) != 0)
            return PL_CONDITION_NAME_AS_VALUE;
        if (is_strict && node->kind == PL_EXPR_NODE_NE && child->kind == PL_EXPR_NODE_VALUE &&
            pl_bytes_equal(child->text, pl_str("null")))
            return pl_reason_set(
                out, PL_CONDITION_NAME_AS_VALUE,
                "<> null also holds for an absent attribute: write attribute_exists(Name), and "
                "add AND NOT Name = null if it can be null");
        if (check(child, is_strict, out) != 0)
            return PL_CONDITION_NAME_AS_VALUE;
    }
    return 0;
}

static bool names_attribute(const struct pl_expr_node *node)
{
    for (uint32_t i = 0; i < node->child_count; i++)
        if (names_attribute(node->children[i]))
            return true;
    return node->kind == PL_EXPR_NODE_PATH;
}

static bool has_constant_test(const struct pl_expr_node *node)
{
    if (node->kind != PL_EXPR_NODE_OR && node->kind != PL_EXPR_NODE_AND && node->kind != PL_EXPR_NODE_NOT)
        return !names_attribute(node);
    for (uint32_t i = 0; i < node->child_count; i++)
        if (has_constant_test(node->children[i]))
            return true;
    return false;
}

/* The tree is not checked, so its placeholders stand as they were written. */
static int parse_and_check(struct pl_bytes text, bool is_strict, struct pl_reason *out)
{
    struct pl_arena arena = { 0 };
    struct pl_expr_params params = { .arena = &arena, .literals = true };
    struct pl_expr_parser parser;
    int rc = pl_expr_parser_init(&parser, &params, PL_EXPR_CONDITION, text, out);
    const struct pl_expr_node *root = rc == 0 ? pl_expr_parser_condition(&parser) : NULL;

    if (root != NULL)
        rc = check(root, is_strict, out);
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

int pl_condition_find_mistake(struct pl_bytes text, bool is_strict, struct pl_reason *out)
{
    return is_strict || may_have_foreign_word(text) || may_have_constant_test(text)
               ? parse_and_check(text, is_strict, out)
               : 0;
}
