/* SPDX-License-Identifier: MIT */
#include "model/partiql/syntax.h"

/* The clauses of statements. Failures stick, so each function reads on without asking for them. */

#define TRAILING_TOKEN "Unexpected token after expression"

typedef struct pl_partiql_term *(*parse_fn)(struct pl_partiql_parser *p);

/* Append one or more terms with commas between them to `*list`, which is made when it is NULL. */
static void parse_list(struct pl_partiql_parser *p, struct pl_partiql_term **list, parse_fn parse)
{
    if (*list == NULL)
        *list = pl_partiql_term_new(p, PL_TERM_LIST);
    do
        pl_partiql_term_add(p, *list, parse(p));
    while (pl_partiql_skip(p, ","));
}

/* ---- tables and conditions -------------------------------------------------------------------------- */

static void parse_alias_name(struct pl_partiql_parser *p, const char *error)
{
    if (p->current.kind != PL_PARTIQL_TOKEN_NAME)
        pl_partiql_fail_syntax(p, error);
    pl_partiql_advance(p);
    p->syntax.has_alias = true;
}

/* Returns `term`, which the aliases follow. */
static struct pl_partiql_term *parse_aliases(struct pl_partiql_parser *p, struct pl_partiql_term *term)
{
    if (pl_partiql_skip(p, "AS") || p->current.kind == PL_PARTIQL_TOKEN_NAME)
        parse_alias_name(p, "Expected identifier for AS-alias");
    if (pl_partiql_skip(p, "AT"))
        parse_alias_name(p, "Expected identifier for AT-alias");
    if (pl_partiql_skip(p, "BY"))
        parse_alias_name(p, "Expected identifier for BY-alias");
    return term;
}

static struct pl_partiql_term *parse_simple_path(struct pl_partiql_parser *p)
{
    if (p->current.kind != PL_PARTIQL_TOKEN_NAME && !pl_partiql_at(p, "@"))
        return pl_partiql_fail_syntax(p, "Expected identifier for simple path");
    return pl_partiql_parse_path(p);
}

static struct pl_partiql_term *parse_source(struct pl_partiql_parser *p)
{
    return parse_aliases(p, pl_partiql_parse_path(p));
}

static struct pl_partiql_term *parse_updated_table(struct pl_partiql_parser *p)
{
    return parse_aliases(p, parse_simple_path(p));
}

static void parse_where(struct pl_partiql_parser *p)
{
    if (pl_partiql_skip(p, "WHERE"))
        p->syntax.where = pl_partiql_parse_expression(p);
}

/* ---- SELECT ----------------------------------------------------------------------------------------- */

static void note_unsupported(struct pl_partiql_parser *p, const char *clause)
{
    if (p->syntax.unsupported_clause != NULL)
        return;
    p->syntax.unsupported_clause = clause;
    p->syntax.unsupported_token = p->current.text;
}

static void parse_unsupported(struct pl_partiql_parser *p, const char *clause)
{
    struct pl_partiql_term *ignored = NULL;

    note_unsupported(p, clause);
    parse_list(p, &ignored, pl_partiql_parse_expression);
}

#define STAR_NOT_ALONE                                                                                       \
    "Other expressions may not be present in the select list when '*' is used without dot notation."

static struct pl_partiql_term *parse_column(struct pl_partiql_parser *p)
{
    if (pl_partiql_at(p, "*"))
        return pl_partiql_fail_syntax(p, STAR_NOT_ALONE);
    if (pl_partiql_at(p, "FROM"))
        return pl_partiql_fail_syntax(
            p, "Expected identifier or an expression but found unexpected keyword 'from' in a select list.");
    return parse_aliases(p, pl_partiql_parse_expression(p));
}

static void parse_columns(struct pl_partiql_parser *p)
{
    if (pl_partiql_skip(p, "DISTINCT"))
        note_unsupported(p, "DISTINCT");
    if (pl_partiql_skip(p, "VALUE"))
        parse_unsupported(p, "VALUE");
    else if (!pl_partiql_skip(p, "*"))
        parse_list(p, &p->syntax.columns, parse_column);
    else if (pl_partiql_at(p, ","))
        pl_partiql_fail_syntax(p, STAR_NOT_ALONE);
}

/* No key is null, so NULLS changes nothing. */
static struct pl_partiql_term *parse_order_term(struct pl_partiql_parser *p)
{
    struct pl_partiql_term *term = pl_partiql_parse_expression(p);

    if (!pl_partiql_skip(p, "ASC") && pl_partiql_skip(p, "DESC"))
        term->descending = true;
    if (pl_partiql_skip(p, "NULLS") && !pl_partiql_skip(p, "FIRST"))
        pl_partiql_expect(p, "LAST", "Expected FIRST or LAST after NULLS");
    return term;
}

static bool skip_with_by(struct pl_partiql_parser *p, const char *word)
{
    if (!pl_partiql_skip(p, word))
        return false;
    pl_partiql_expect(p, "BY", "Expected BY");
    return true;
}

static void parse_select(struct pl_partiql_parser *p)
{
    parse_columns(p);
    pl_partiql_expect(p, "FROM", "Expected FROM after SELECT list");
    parse_list(p, &p->syntax.tables, parse_source);
    parse_where(p);
    if (skip_with_by(p, "GROUP"))
        parse_unsupported(p, "GROUP BY");
    if (pl_partiql_skip(p, "HAVING"))
        parse_unsupported(p, "HAVING");
    if (skip_with_by(p, "ORDER"))
        parse_list(p, &p->syntax.order, parse_order_term);
    if (pl_partiql_skip(p, "LIMIT"))
        parse_unsupported(p, "LIMIT");
    if (pl_partiql_skip(p, "OFFSET"))
        parse_unsupported(p, "OFFSET");
}

static void parse_exists(struct pl_partiql_parser *p)
{
    pl_partiql_expect(p, "(", "Unexpected keyword");
    pl_partiql_expect(p, "SELECT", "Expected SELECT after EXISTS");
    parse_select(p);
    pl_partiql_expect(p, ")", "Expected RIGHT_PAREN");
}

/* ---- writes ----------------------------------------------------------------------------------------- */

static void parse_insert(struct pl_partiql_parser *p)
{
    struct pl_partiql_term *ignored = NULL;

    pl_partiql_expect(p, "INTO", "Unexpected keyword");
    parse_list(p, &p->syntax.tables, parse_simple_path);
    if (pl_partiql_skip(p, "VALUE")) {
        p->syntax.item = pl_partiql_parse_expression(p);
    } else if (pl_partiql_skip(p, "SELECT")) {
        parse_select(p);
    } else if (pl_partiql_at(p, "AS")) {
        pl_partiql_fail_syntax(p, TRAILING_TOKEN);
    } else {
        (void)pl_partiql_skip(p, "VALUES");
        parse_list(p, &ignored, pl_partiql_parse_expression);
    }
}

static struct pl_partiql_term *parse_removal(struct pl_partiql_parser *p)
{
    struct pl_partiql_term *change = pl_partiql_term_new(p, PL_TERM_LIST);

    return pl_partiql_term_add(p, change, parse_simple_path(p));
}

static struct pl_partiql_term *parse_assignment(struct pl_partiql_parser *p)
{
    struct pl_partiql_term *change = parse_removal(p);

    pl_partiql_expect(p, "=", "Expected '='");
    return pl_partiql_term_add(p, change, pl_partiql_parse_expression(p));
}

static bool at_change(const struct pl_partiql_parser *p)
{
    return pl_partiql_at(p, "SET") || pl_partiql_at(p, "REMOVE");
}

static void parse_changes(struct pl_partiql_parser *p)
{
    if (!at_change(p))
        pl_partiql_fail_syntax(p, "Expected data manipulation");
    while (at_change(p)) {
        parse_fn parse = pl_partiql_at(p, "SET") ? parse_assignment : parse_removal;

        pl_partiql_advance(p);
        parse_list(p, &p->syntax.changes, parse);
    }
}

static void parse_returning(struct pl_partiql_parser *p)
{
    static const char error[] = "Expected ( MODIFIED | ALL ) ( NEW | OLD ) * after RETURNING";
    bool all;

    if (!pl_partiql_skip(p, "RETURNING"))
        return;
    all = pl_partiql_skip(p, "ALL");
    if (!all)
        pl_partiql_expect(p, "MODIFIED", error);
    if (pl_partiql_skip(p, "NEW")) {
        p->syntax.returns = all ? PL_RETURN_ALL_NEW : PL_RETURN_UPDATED_NEW;
    } else {
        pl_partiql_expect(p, "OLD", error);
        p->syntax.returns = all ? PL_RETURN_ALL_OLD : PL_RETURN_UPDATED_OLD;
    }
    pl_partiql_expect(p, "*", error);
}

static void parse_update(struct pl_partiql_parser *p)
{
    parse_list(p, &p->syntax.tables, parse_updated_table);
    parse_changes(p);
    parse_where(p);
    parse_returning(p);
}

/* The same, written the other way round. */
static void parse_update_from(struct pl_partiql_parser *p)
{
    parse_list(p, &p->syntax.tables, parse_source);
    parse_where(p);
    parse_changes(p);
    parse_returning(p);
}

static void parse_delete(struct pl_partiql_parser *p)
{
    pl_partiql_expect(p, "FROM", "Expected FROM after DELETE");
    parse_list(p, &p->syntax.tables, parse_updated_table);
    parse_where(p);
    parse_returning(p);
}

/* CALL is no reserved word, and the procedure's name may be one. */
static void parse_call(struct pl_partiql_parser *p)
{
    static const char error[] = "Expected CALL procedure(?) with one map, or CALL procedure()";
    struct pl_bytes name;

    pl_partiql_advance(p);
    name = p->current.text;
    if (p->current.kind != PL_PARTIQL_TOKEN_NAME && p->current.kind != PL_PARTIQL_TOKEN_KEYWORD)
        pl_partiql_fail_syntax(p, error);
    else if (name.data[0] == '"')
        name = pl_bytes(name.data + 1, name.len - 2);
    p->syntax.verb = PL_PARTIQL_CALL;
    p->syntax.procedure = name;
    pl_partiql_advance(p);
    pl_partiql_expect(p, "(", error);
    if (!pl_partiql_at(p, ")"))
        p->syntax.item = pl_partiql_parse_expression(p);
    pl_partiql_expect(p, ")", error);
}

/* ---- any statement ---------------------------------------------------------------------------------- */

static void parse_statement(struct pl_partiql_parser *p)
{
    static const struct {
        const char *word;
        enum pl_partiql_verb verb;
        void (*parse)(struct pl_partiql_parser *p);
    } verbs[] = {
        { "SELECT", PL_PARTIQL_SELECT, parse_select }, { "INSERT", PL_PARTIQL_INSERT, parse_insert },
        { "UPDATE", PL_PARTIQL_UPDATE, parse_update }, { "FROM", PL_PARTIQL_UPDATE, parse_update_from },
        { "DELETE", PL_PARTIQL_DELETE, parse_delete }, { "EXISTS", PL_PARTIQL_EXISTS, parse_exists }
    };

    for (size_t i = 0; i < sizeof verbs / sizeof verbs[0]; i++) {
        if (!pl_partiql_skip(p, verbs[i].word))
            continue;
        p->syntax.verb = verbs[i].verb;
        verbs[i].parse(p);
        return;
    }
    if (at_change(p))
        parse_changes(p);
    else if (pl_partiql_is(p->current.text, "CALL"))
        parse_call(p);
    else
        p->syntax.bare = pl_partiql_parse_expression(p);
}

int pl_partiql_parse_syntax(struct pl_partiql_parser *p)
{
    bool ended;

    p->current.text = pl_bytes(p->source->text.data, 0);
    if (!pl_bytes_is_utf8(p->source->text))
        pl_partiql_fail(p, PL_PARTIQL_MALFORMED "it is not UTF-8");
    pl_partiql_advance(p);
    parse_statement(p);
    ended = pl_partiql_skip(p, ";");
    if (p->current.kind != PL_PARTIQL_TOKEN_END)
        pl_partiql_fail_syntax(p, ended ? "Unexpected token after semicolon. (Only one query is allowed.)"
                                        : TRAILING_TOKEN);
    return p->rc;
}
