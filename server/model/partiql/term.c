/* SPDX-License-Identifier: MIT */
#include "model/expr/internal.h"
#include "model/partiql/syntax.h"

/* Expressions, read by precedence climbing. */
enum precedence { NONE, OR, AND, NOT, EQUALITY, ORDER, SUM, PRODUCT, SIGN };

static const struct {
    const char *word;
    enum precedence precedence;
    bool negatable; /* NOT may stand before it */
} operators[] = {
    { "OR", OR, false },       { "AND", AND, false },     { "=", EQUALITY, false },
    { "<>", EQUALITY, false }, { "!=", EQUALITY, false }, { "IS", EQUALITY, false },
    { "IN", EQUALITY, true },  { "<", ORDER, false },     { "<=", ORDER, false },
    { ">", ORDER, false },     { ">=", ORDER, false },    { "BETWEEN", ORDER, true },
    { "LIKE", ORDER, true },   { "+", SUM, false },       { "-", SUM, false },
    { "||", SUM, false },      { "*", PRODUCT, false },   { "/", PRODUCT, false },
    { "%", PRODUCT, false },
};

static struct pl_partiql_term *parse_above(struct pl_partiql_parser *p, enum precedence least);
static struct pl_partiql_term *parse_operators(struct pl_partiql_parser *p, struct pl_partiql_term *left,
                                               enum precedence least);

static struct pl_partiql_token peek(const struct pl_partiql_parser *p)
{
    return pl_partiql_token_after(p->source->text, p->current);
}

/* Of the infix operator that is next. */
static enum precedence next_precedence(const struct pl_partiql_parser *p)
{
    bool negated = pl_partiql_at(p, "NOT");
    struct pl_partiql_token token = negated ? peek(p) : p->current;

    for (size_t i = 0; token.kind != PL_PARTIQL_TOKEN_END && i < sizeof operators / sizeof operators[0]; i++)
        if (pl_partiql_is(token.text, operators[i].word) && (!negated || operators[i].negatable))
            return operators[i].precedence;
    return NONE;
}

/* ---- the tree --------------------------------------------------------------------------------------- */

/* Trees are read and walked recursively, so their depth is limited. */
static void *too_deep(struct pl_partiql_parser *p)
{
    return pl_partiql_fail(p, PL_PARTIQL_MALFORMED "it is nested more than %d deep", PL_EXPR_DEPTH_MAX);
}

struct pl_partiql_term *pl_partiql_term_new(struct pl_partiql_parser *p, enum pl_partiql_term_kind kind)
{
    struct pl_partiql_term *term = pl_partiql_allocated(p, pl_arena_alloc(p->arena, sizeof *term));

    if (p->rc != 0)
        return NULL;
    *term = (struct pl_partiql_term){ .kind = kind, .token = p->current.text, .text = p->current.text };
    return term;
}

struct pl_partiql_term *pl_partiql_term_add(struct pl_partiql_parser *p, struct pl_partiql_term *parent,
                                            struct pl_partiql_term *child)
{
    if (p->rc != 0)
        return NULL;
    if (parent->child_count++ == 0)
        parent->first = child;
    else
        parent->last->next = child;
    parent->last = child;
    if (parent->height <= child->height)
        parent->height = child->height + 1;
    return parent->height <= PL_EXPR_DEPTH_MAX ? parent : too_deep(p);
}

const char *pl_partiql_term_name(const struct pl_partiql_term *term)
{
    static const char *const names[] = {
#define PL_TERM_TEXT(kind, name) name,
        PL_TERM_MAP(PL_TERM_TEXT)
#undef PL_TERM_TEXT
    };

    return names[term->kind];
}

/* The text between the quotes, with two quotes in a row made one. */
static struct pl_bytes unquote(struct pl_partiql_parser *p, struct pl_bytes token)
{
    struct pl_bytes inside = pl_bytes(token.data + 1, token.len - 2);
    size_t len = 0;
    char *copy;

    if (memchr(inside.data, token.data[0], inside.len) == NULL)
        return inside;
    copy = pl_partiql_allocated(p, pl_arena_alloc(p->arena, inside.len));
    for (size_t at = 0; copy != NULL && at < inside.len; at += inside.data[at] == token.data[0] ? 2 : 1)
        copy[len++] = inside.data[at];
    return pl_bytes(copy, len);
}

/* A term of the current token, which is stepped over. */
static struct pl_partiql_term *take(struct pl_partiql_parser *p, enum pl_partiql_term_kind kind)
{
    struct pl_partiql_term *term = pl_partiql_term_new(p, kind);

    if (term == NULL)
        return NULL;
    if (strchr("\"'`", term->token.data[0]) != NULL)
        term->text = unquote(p, term->token);
    if (kind == PL_TERM_PARAMETER)
        term->parameter = p->syntax.parameter_count++;
    pl_partiql_advance(p);
    return p->rc == 0 ? term : NULL;
}

/* ---- brackets --------------------------------------------------------------------------------------- */

static const struct brackets {
    const char *open, *close, *unclosed;
} parentheses = { "(", ")", "Expected RIGHT_PAREN" }, square = { "[", "]", "Expected RIGHT_BRACKET" },
  curly = { "{", "}", "Expected RIGHT_CURLY" },
  angles = { "<<", ">>", "Expected RIGHT_DOUBLE_ANGLE_BRACKET" };

static struct pl_partiql_term *close_brackets(struct pl_partiql_parser *p, struct pl_partiql_term *term,
                                              const struct brackets *brackets)
{
    pl_partiql_expect(p, brackets->close, brackets->unclosed);
    return p->rc == 0 ? term : NULL;
}

static void add_expression(struct pl_partiql_parser *p, struct pl_partiql_term *parent)
{
    pl_partiql_term_add(p, parent, pl_partiql_parse_expression(p));
}

/* The children of `parent`, after the opening bracket. */
static struct pl_partiql_term *parse_elements(struct pl_partiql_parser *p, struct pl_partiql_term *parent,
                                              const struct brackets *brackets)
{
    if (pl_partiql_skip(p, brackets->close))
        return parent;
    do {
        add_expression(p, parent);
        if (brackets == &curly) {
            pl_partiql_expect(p, ":", "Expected COLON");
            add_expression(p, parent);
        }
    } while (pl_partiql_skip(p, ","));
    return close_brackets(p, parent, brackets);
}

/* ---- path steps ------------------------------------------------------------------------------------- */

static struct pl_partiql_term *parse_step(struct pl_partiql_parser *p)
{
    bool dot = pl_partiql_skip(p, "."), bracket = !dot && pl_partiql_skip(p, square.open);
    struct pl_partiql_term *step;

    if (pl_partiql_at(p, "*"))
        step = take(p, PL_TERM_WILDCARD);
    else if (bracket)
        step = pl_partiql_parse_expression(p);
    else if (p->current.kind == PL_PARTIQL_TOKEN_NAME)
        step = take(p, PL_TERM_NAME);
    else
        return pl_partiql_fail_syntax(p, "Invalid path dot component");
    return bracket ? close_brackets(p, step, &square) : step;
}

/* In `m.1` the dot is part of a number's token. */
static bool at_step(const struct pl_partiql_parser *p, const struct pl_partiql_term *root)
{
    return pl_partiql_at(p, ".") || pl_partiql_at(p, square.open) ||
           (p->current.kind == PL_PARTIQL_TOKEN_NUMBER && p->current.text.data[0] == '.' &&
            root->kind != PL_TERM_NUMBER);
}

static struct pl_partiql_term *parse_steps(struct pl_partiql_parser *p, struct pl_partiql_term *root)
{
    struct pl_partiql_term *path = root;

    if (root == NULL || !at_step(p, root))
        return root;
    if (root->kind != PL_TERM_PATH)
        path = pl_partiql_term_add(p, pl_partiql_term_new(p, PL_TERM_PATH), root);
    while (at_step(p, root))
        path = pl_partiql_term_add(p, path, parse_step(p));
    if (path != NULL)
        path->token = root->token;
    return path;
}

/* ---- terms ------------------------------------------------------------------------------------------ */

/* (a) is a, and (a, b) is a list. */
static struct pl_partiql_term *close_parenthesis(struct pl_partiql_parser *p, struct pl_partiql_term *inside)
{
    if (pl_partiql_at(p, ","))
        inside = pl_partiql_term_add(p, pl_partiql_term_new(p, PL_TERM_LIST), inside);
    while (pl_partiql_skip(p, ","))
        add_expression(p, inside);
    return close_brackets(p, inside, &parentheses);
}

/* Parentheses that open in a row are counted, so any number of them takes one level of recursion. */
static struct pl_partiql_term *parse_parentheses(struct pl_partiql_parser *p)
{
    struct pl_partiql_term *term;
    uint32_t open = 0;

    while (pl_partiql_skip(p, parentheses.open))
        open++;
    term = close_parenthesis(p, pl_partiql_parse_expression(p));
    while (term != NULL && --open > 0)
        term = close_parenthesis(p, parse_operators(p, parse_steps(p, term), NONE));
    return term;
}

static struct pl_partiql_term *parse_case(struct pl_partiql_parser *p)
{
    bool searched = pl_partiql_is(peek(p).text, "WHEN");
    struct pl_partiql_term *term = take(p, searched ? PL_TERM_SEARCHED_CASE : PL_TERM_SIMPLE_CASE);

    if (!searched)
        add_expression(p, term);
    pl_partiql_expect(p, "WHEN", "Expected a WHEN clause in CASE");
    do {
        add_expression(p, term);
        pl_partiql_expect(p, "THEN", "Expected THEN keyword");
        add_expression(p, term);
    } while (pl_partiql_skip(p, "WHEN"));
    if (pl_partiql_skip(p, "ELSE"))
        add_expression(p, term);
    pl_partiql_expect(p, "END", "Expected END keyword");
    return p->rc == 0 ? term : NULL;
}

static bool at_call(const struct pl_partiql_parser *p)
{
    static const char *const reserved[] = {
        "SIZE",         "EXISTS",   "COUNT",     "SUM",        "AVG",         "MIN",
        "MAX",          "UPPER",    "LOWER",     "TRIM",       "SUBSTRING",   "COALESCE",
        "NULLIF",       "DATE_ADD", "DATE_DIFF", "BIT_LENGTH", "CHAR_LENGTH", "CHARACTER_LENGTH",
        "OCTET_LENGTH", NULL
    };

    return (p->current.kind == PL_PARTIQL_TOKEN_NAME || pl_partiql_at_any(p, reserved)) &&
           pl_partiql_is(peek(p).text, parentheses.open);
}

static struct pl_partiql_term *parse_call(struct pl_partiql_parser *p)
{
    bool counts = pl_partiql_at(p, "COUNT"), exists = pl_partiql_at(p, "EXISTS");
    struct pl_partiql_term *call = take(p, PL_TERM_CALL);

    pl_partiql_advance(p);
    if (exists && pl_partiql_at(p, "SELECT"))
        return pl_partiql_fail(p, PL_PARTIQL_EXISTS_ELSEWHERE);
    if (counts && pl_partiql_skip(p, "*"))
        return close_brackets(p, call, &parentheses);
    return parse_elements(p, call, &parentheses);
}

static void *refuse_token(struct pl_partiql_parser *p)
{
    static const char *const not_called_keywords[] = { "FROM", "SELECT", "ASC", "DESC", NULL };

    /* In `SLECT * FROM t` the second factor looks like the start of an update. */
    if (pl_partiql_at(p, "FROM") && peek(p).kind == PL_PARTIQL_TOKEN_NAME)
        return pl_partiql_fail_syntax(p, "Expected data manipulation");
    if (next_precedence(p) != NONE && !pl_partiql_at(p, "*"))
        return pl_partiql_fail_syntax(p, "Unexpected operator");
    if (p->current.kind == PL_PARTIQL_TOKEN_KEYWORD && !pl_partiql_at_any(p, not_called_keywords))
        return pl_partiql_fail_syntax(p, "Unexpected keyword");
    return pl_partiql_fail_syntax(p, "Unexpected term");
}

/* A term that begins with a keyword or a sign. */
static struct pl_partiql_term *parse_by_word(struct pl_partiql_parser *p)
{
    static const struct {
        const char *word;
        enum pl_partiql_term_kind kind;
        const struct brackets *brackets;
    } terms[] = {
        { "?", PL_TERM_PARAMETER, NULL },     { "TRUE", PL_TERM_BOOLEAN, NULL },
        { "FALSE", PL_TERM_BOOLEAN, NULL },   { "NULL", PL_TERM_NULL, NULL },
        { "MISSING", PL_TERM_MISSING, NULL }, { "[", PL_TERM_LIST, &square },
        { "{", PL_TERM_STRUCT, &curly },      { "<<", PL_TERM_BAG, &angles },
    };

    for (size_t i = 0; i < sizeof terms / sizeof terms[0]; i++) {
        struct pl_partiql_term *term;

        if (!pl_partiql_at(p, terms[i].word))
            continue;
        term = take(p, terms[i].kind);
        return terms[i].brackets != NULL ? parse_elements(p, term, terms[i].brackets) : term;
    }
    if (pl_partiql_at(p, parentheses.open))
        return parse_parentheses(p);
    return pl_partiql_at(p, "CASE") ? parse_case(p) : refuse_token(p);
}

static struct pl_partiql_term *parse_term(struct pl_partiql_parser *p)
{
    if (at_call(p))
        return parse_call(p);
    if (pl_partiql_at(p, "@") && peek(p).kind == PL_PARTIQL_TOKEN_NAME)
        pl_partiql_advance(p);
    switch (p->current.kind) {
    case PL_PARTIQL_TOKEN_NAME:
        return take(p, PL_TERM_NAME);
    case PL_PARTIQL_TOKEN_STRING:
        return take(p, PL_TERM_STRING);
    case PL_PARTIQL_TOKEN_NUMBER:
        return take(p, PL_TERM_NUMBER);
    case PL_PARTIQL_TOKEN_ION:
        return take(p, PL_TERM_ION);
    default:
        return parse_by_word(p);
    }
}

struct pl_partiql_term *pl_partiql_parse_path(struct pl_partiql_parser *p)
{
    return parse_steps(p, parse_term(p));
}

/* ---- operators -------------------------------------------------------------------------------------- */

static struct pl_partiql_term *parse_type(struct pl_partiql_parser *p, struct pl_partiql_term *is)
{
    is->kind = PL_TERM_IS;
    is->negated = pl_partiql_skip(p, "NOT");
    is->text = p->current.text;
    if (pl_partiql_type_find(is->text) == NULL)
        return pl_partiql_fail_syntax(p, "Expected type name");
    pl_partiql_advance(p);
    if (pl_partiql_is(is->text, "DOUBLE"))
        (void)pl_partiql_skip(p, "PRECISION");
    else if (pl_partiql_is(is->text, "CHARACTER") && pl_partiql_skip(p, "VARYING"))
        is->text = pl_str("VARCHAR");
    return pl_partiql_skip(p, parentheses.open) ? parse_elements(p, is, &parentheses) : is;
}

static struct pl_partiql_term *parse_right_side(struct pl_partiql_parser *p, struct pl_partiql_term *term,
                                                enum precedence precedence)
{
    if (pl_partiql_is(term->token, "IS"))
        return parse_type(p, term);
    if (p->current.kind == PL_PARTIQL_TOKEN_END)
        return pl_partiql_fail_syntax(p, "Missing right-hand side expression of infix operator");
    if (pl_partiql_is(term->token, "IN") && pl_partiql_at(p, parentheses.open))
        return pl_partiql_term_add(p, term, parse_elements(p, take(p, PL_TERM_LIST), &parentheses));
    pl_partiql_term_add(p, term, parse_above(p, precedence));
    if (pl_partiql_is(term->token, "BETWEEN")) {
        pl_partiql_expect(p, "AND", "Expected AND keyword");
        if (p->current.kind == PL_PARTIQL_TOKEN_END)
            return pl_partiql_fail_syntax(p, "Expected expression after AND");
    } else if (!pl_partiql_is(term->token, "LIKE") || !pl_partiql_skip(p, "ESCAPE")) {
        return p->rc == 0 ? term : NULL;
    }
    return pl_partiql_term_add(p, term, parse_above(p, precedence));
}

static struct pl_partiql_term *parse_operators(struct pl_partiql_parser *p, struct pl_partiql_term *left,
                                               enum precedence least)
{
    enum precedence precedence;

    while ((precedence = next_precedence(p)) > least) {
        bool negated = pl_partiql_skip(p, "NOT");

        left = pl_partiql_term_add(p, take(p, PL_TERM_OPERATOR), left);
        if (left == NULL)
            return NULL;
        left->negated = negated;
        left = parse_right_side(p, left, precedence);
    }
    return left;
}

static struct pl_partiql_term *parse_prefixed(struct pl_partiql_parser *p)
{
    bool negates = pl_partiql_at(p, "NOT");
    struct pl_partiql_term *term;

    if (!negates && !pl_partiql_at(p, "-") && !pl_partiql_at(p, "+"))
        return pl_partiql_parse_path(p);
    term = take(p, PL_TERM_OPERATOR);
    return pl_partiql_term_add(p, term, parse_above(p, negates ? NOT : SIGN));
}

/* An expression whose operators bind more tightly than `least`. */
static struct pl_partiql_term *parse_above(struct pl_partiql_parser *p, enum precedence least)
{
    struct pl_partiql_term *term;

    if (p->depth == PL_EXPR_DEPTH_MAX)
        return too_deep(p);
    p->depth++;
    term = parse_operators(p, parse_prefixed(p), least);
    p->depth--;
    return term;
}

struct pl_partiql_term *pl_partiql_parse_expression(struct pl_partiql_parser *p)
{
    return parse_above(p, NONE);
}
