/* SPDX-License-Identifier: MIT */
#include "cli/shell/pages.h"

#include "cli/client/json_member.h"
#include "model/json/json.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- requests --------------------------------------------------------------------------------------- */

/* The text after the verb and the table. The table's name is skipped, because it may look like a clause. */
static struct pl_bytes clauses_of(const struct pl_line *line)
{
    const char *at = line->rest.data, *end = at + line->rest.len;

    while (at < end && *at == ' ')
        at++;
    while (at < end && *at != ' ')
        at++;
    return pl_bytes(at, (size_t)(end - at));
}

static const char *find_clause(struct pl_bytes clauses, const char *word)
{
    const char *const stops[] = { word, NULL };

    return clauses.data + pl_expr_extent(clauses, stops).len;
}

bool pl_pages_are_all_wanted(const struct pl_line *line)
{
    struct pl_bytes clauses = clauses_of(line);
    uint32_t paged = UINT32_C(1) << PL_CLAUSE_AFTER;

    return (line->verb->clauses & paged) != 0 && line->verb != &pl_verbs[PL_VERB_SEARCH] &&
           find_clause(clauses, pl_clauses[PL_CLAUSE_LIMIT].word) == clauses.data + clauses.len;
}

bool pl_pages_are_only_counted(const struct pl_line *line)
{
    struct pl_bytes clauses = clauses_of(line);

    return line->verb == &pl_verbs[PL_VERB_COUNT] ||
           ((line->verb->clauses & UINT32_C(1) << PL_CLAUSE_COUNT) != 0 &&
            find_clause(clauses, pl_clauses[PL_CLAUSE_COUNT].word) != clauses.data + clauses.len);
}

/* The text behind the clause AFTER {key} at `at`. */
static const char *skip_after(const char *at, const char *end)
{
    struct pl_arena arena = { 0 };
    struct pl_json_reader r;

    if (at == end)
        return end;
    at += strlen(pl_clauses[PL_CLAUSE_AFTER].word);
    pl_json_reader_init(&r, pl_bytes(at, (size_t)(end - at)), &arena);
    pl_json_peek(&r);
    if (pl_json_skip(&r, NULL) == 0)
        at = r.at;
    pl_arena_deinit(&arena);
    return at;
}

void pl_pages_ask(struct pl_buf *out, const struct pl_line *line, struct pl_bytes next)
{
    struct pl_bytes clauses = clauses_of(line);
    const char *end = clauses.data + clauses.len,
               *after = find_clause(clauses, pl_clauses[PL_CLAUSE_AFTER].word);
    const char *rest = skip_after(after, end);

    pl_buf_append(out, line->text.data, (size_t)(after - line->text.data));
    pl_buf_append_format(out, " %s ", pl_clauses[PL_CLAUSE_AFTER].word);
    pl_buf_append_bytes(out, next);
    pl_buf_append_byte(out, ' ');
    pl_buf_append(out, rest, (size_t)(end - rest));
}

/* ---- sums ------------------------------------------------------------------------------------------- */

/* The next number of a JSON text, outside its strings; or its end. */
static const char *find_number(const char *at, const char *end)
{
    bool in_string = false;

    for (; at < end && (in_string || *at < '0' || *at > '9'); at++) {
        if (*at == '\\')
            at++;
        else if (*at == '"')
            in_string = !in_string;
    }
    return at < end ? at : end;
}

static double take_number(const char **at, const char *end)
{
    char digits[32];
    size_t len = 0;

    while (*at < end && len < sizeof digits - 1 && strchr("0123456789.eE+-", **at) != NULL)
        digits[len++] = *(*at)++;
    digits[len] = '\0';
    return strtod(digits, NULL);
}

/* Both have the same members in the same order. The sum is `b` with the numbers of `a` added to its own. */
static void add_numbers(struct pl_buf *out, struct pl_bytes a, struct pl_bytes b)
{
    const char *in_a = a.data, *end_a = a.data + a.len, *in_b = b.data, *end_b = b.data + b.len;

    while (in_b < end_b) {
        const char *number = find_number(in_b, end_b);

        pl_buf_append(out, in_b, (size_t)(number - in_b));
        in_a = find_number(in_a, end_a);
        in_b = number;
        if (in_b < end_b)
            pl_buf_append_format(out, "%.15g", take_number(&in_a, end_a) + take_number(&in_b, end_b));
    }
}

void pl_pages_add(struct pl_buf *sum, struct pl_bytes end, struct pl_buf *next)
{
    struct pl_arena arena = { 0 };
    struct pl_buf rest = { 0 }, before = *sum;
    struct pl_bytes key = pl_json_member_find(end, "next", &arena);

    pl_buf_clear(next);
    pl_buf_append_bytes(next, key);
    if (key.len > 0) {
        const char *name = key.data - strlen(",\"next\":");

        pl_buf_append(&rest, end.data, (size_t)(name - end.data));
        pl_buf_append(&rest, key.data + key.len, (size_t)(end.data + end.len - key.data) - key.len);
    } else {
        pl_buf_append_bytes(&rest, end);
    }
    *sum = (struct pl_buf){ 0 };
    add_numbers(sum, pl_buf_view(&before), pl_buf_view(&rest));
    pl_buf_deinit(&before);
    pl_buf_deinit(&rest);
    pl_arena_deinit(&arena);
}
