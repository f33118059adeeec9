/* SPDX-License-Identifier: MIT */
#include "protocol/line/line_parser.h"

#include "model/matched_words.h"
#include "model/text/request.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

/*
 * Any clause ends an expression, even one that the verb does not take: then that clause is named in the error.
 * RAW, DYNAMODB and the clauses of a text search are exceptions, because older programs may have attributes of those names.
 */
static const char *const stops[] = {
#define PL_CLAUSE_STOP(name, word, takes, grammar) PL_CLAUSE_##name >= PL_CLAUSE_RAW ? "" : (word),
    PL_CLAUSE_MAP(PL_CLAUSE_STOP)
#undef PL_CLAUSE_STOP
        NULL
};

static const char *const text_stops[] = {
#define PL_CLAUSE_STOP(name, word, takes, grammar)                                                           \
    PL_CLAUSE_##name == PL_CLAUSE_RAW || PL_CLAUSE_##name == PL_CLAUSE_DYNAMODB ? "" : (word),
    PL_CLAUSE_MAP(PL_CLAUSE_STOP)
#undef PL_CLAUSE_STOP
        NULL
};

static int take_expression(struct pl_line_parser *p, const char *what, const char *const *until,
                           struct pl_bytes *out)
{
    struct pl_bytes text = pl_expr_extent(pl_bytes(p->at, (size_t)(p->end - p->at)),
                                          p->op->asked.text != NULL ? text_stops : until);

    while (text.len > 0 && pl_line_is_space(text.data[text.len - 1]))
        text.len--;
    if (text.len == 0)
        return pl_line_expected(p, what);
    *out = text;
    p->at = text.data + text.len;
    return 0;
}

static bool begins_clause(struct pl_bytes word)
{
    return pl_clause_find(word) != PL_CLAUSE_TOTAL;
}

int pl_line_take_condition_args(struct pl_line_parser *p, struct pl_json_reader *r, const char *argument)
{
    struct pl_value *args = pl_arena_alloc(&p->op->arena, sizeof *args);
    int rc = args == NULL ? PL_ENOMEM : pl_line_take_value(p, r, argument, args);

    if (rc == 0)
        p->op->asked.condition_args = args;
    return rc;
}

static int take_named_condition(struct pl_line_parser *p)
{
    struct pl_bytes word = pl_line_word_at(p->at, p->end), next;
    struct pl_json_reader r;
    int rc;

    if (word.len == 1)
        return pl_line_expected(p, "the name of a condition right after '@'");
    p->op->asked.condition_name = pl_bytes(word.data + 1, word.len - 1);
    p->at = pl_line_skip_space(p->at + word.len, p->end);
    next = pl_line_word_at(p->at, p->end);
    if (next.len == 0 || begins_clause(next))
        return 0;
    pl_line_reader_at(p, &r);
    rc = pl_line_take_condition_args(p, &r, "condition's arguments");
    if (rc == 0)
        p->at = r.at;
    return rc;
}

/* Remove the last word from `text` if it is `word`, in any case. */
static bool drop_last_word(struct pl_bytes *text, const char *word)
{
    size_t len = strlen(word);

    if (text->len <= len || strncasecmp(text->data + text->len - len, word, len) != 0 ||
        strchr(" \t\")]}", text->data[text->len - len - 1]) == NULL)
        return false;
    *text = pl_bytes_trim(pl_bytes(text->data, text->len - len));
    return true;
}

/* RAW at the end of a condition is the clause, unless it is the last operand, as in `A = RAW`. */
static void give_back_raw(struct pl_line_parser *p)
{
    struct pl_bytes text = p->op->asked.condition_text;

    if (!drop_last_word(&text, "RAW") || text.len == 0 || strchr("=<>.", text.data[text.len - 1]) != NULL ||
        drop_last_word(&text, "AND"))
        return;
    p->op->asked.condition_text = text;
    p->at = text.data + text.len;
}

static int take_condition(struct pl_line_parser *p)
{
    int rc;

    if (p->at < p->end && *p->at == '@')
        return take_named_condition(p);
    rc = take_expression(p, "a condition or @name after IF", stops, &p->op->asked.condition_text);
    if (rc == 0)
        give_back_raw(p);
    return rc;
}

/* One of `words`; `out` is its place among them. */
static int take_choice(struct pl_line_parser *p, const char *what, const char *const *words, uint32_t *out)
{
    struct pl_bytes word = pl_line_word_at(p->at, p->end);

    for (uint32_t i = 0; words[i] != NULL; i++) {
        if (pl_bytes_equal(word, pl_str(words[i]))) {
            *out = i;
            p->at += word.len;
            return 0;
        }
    }
    return pl_line_expected(p, what);
}

static int take_returns(struct pl_line_parser *p)
{
    static const char *const words[] = { "NONE", "ALL_OLD", "UPDATED_OLD", "ALL_NEW", "UPDATED_NEW", NULL };
    uint32_t choice;
    int rc;

    rc = take_choice(p, "ALL_OLD, ALL_NEW, UPDATED_OLD, UPDATED_NEW or NONE after RETURN", words, &choice);
    if (rc == 0)
        p->op->asked.returns = PL_RETURN_NONE + choice;
    return rc;
}

static int take_else(struct pl_line_parser *p)
{
    static const char *const words[] = { "ALL_OLD", "DUPLICATE", "REFUSAL", NULL };
    uint32_t choice;
    int rc;

    if (p->op->name == PL_OP_BATCH_GET)
        return pl_reason_set(p->why, PL_ESYNTAX, "BATCH GET does not take ELSE");
    rc = take_choice(p, "ALL_OLD after ELSE", words, &choice);
    if (rc == 0 && choice == 0)
        p->op->asked.return_old_on_failure = true;
    else if (rc == 0)
        p->op->asked.shows_duplicate = true;
    return rc;
}

static int take_capacity(struct pl_line_parser *p)
{
    static const char *const words[] = { "NONE", "TOTAL", "INDEXES", NULL };
    uint32_t choice;
    int rc;

    rc = take_choice(p, "TOTAL or INDEXES after CAPACITY", words, &choice);
    if (rc == 0)
        p->op->asked.report = PL_CAPACITY_NONE + choice;
    return rc;
}

static int take_count(struct pl_line_parser *p, const char *what, uint32_t least, uint32_t most,
                      uint32_t *out)
{
    struct pl_bytes word = pl_line_word_at(p->at, p->end);
    uint64_t number = 0;

    for (size_t i = 0; i < word.len; i++) {
        if (word.data[i] < '0' || word.data[i] > '9')
            return pl_line_expected(p, what);
        if (number <= UINT32_MAX)
            number = number * 10 + (uint64_t)(word.data[i] - '0');
    }
    if (word.len == 0)
        return pl_line_expected(p, what);
    if (number < least || number > most)
        return pl_reason_set(p->why, PL_EINVALID, "%s expected %s between %u and %u, found %.*s",
                             p->verb->word, what, least, most, pl_line_quotable(word, 24), word.data);
    *out = (uint32_t)number;
    p->at += word.len;
    return 0;
}

/* A search's limit of more than PL_HITS_MAX is refused when it is prepared. An error here must name that range too. */
static int take_limit(struct pl_line_parser *p)
{
    uint32_t *limit = &p->op->asked.walk.limit;
    int rc = take_count(p, "a page's limit", 1, INT32_MAX, limit);

    return rc != 0 && p->op->name == PL_OP_SEARCH ? take_count(p, "a page's limit", 1, PL_HITS_MAX, limit)
                                                  : rc;
}

static int take_segment(struct pl_line_parser *p)
{
    static const char *const of[] = { "OF", NULL };
    uint32_t unused;
    int rc;

    rc = take_count(p, "a segment's number", 0, 999999, &p->op->asked.walk.segment);
    p->at = pl_line_skip_space(p->at, p->end);
    if (rc == 0)
        rc = take_choice(p, "OF and the number of segments", of, &unused);
    p->at = pl_line_skip_space(p->at, p->end);
    if (rc == 0)
        rc = take_count(p, "a number of segments", 1, 1000000, &p->op->asked.walk.segment_count);
    if (rc == 0 && p->op->asked.walk.segment >= p->op->asked.walk.segment_count)
        return pl_reason_set(p->why, PL_EINVALID,
                             "segments are counted from 0: SEGMENT %u OF %u would be past the last",
                             p->op->asked.walk.segment, p->op->asked.walk.segment_count);
    p->op->asked.walk.has_segment = rc == 0;
    return rc;
}

static int take_projection(struct pl_line_parser *p)
{
    if (p->op->name == PL_OP_SEARCH && p->at < p->end && *p->at == '*')
        return pl_line_expected(p, "paths after SELECT");
    if (pl_bytes_equal(pl_line_word_at(p->at, p->end), pl_str("*"))) {
        p->op->asked.walk.select = PL_SELECT_ALL;
        p->at++;
        return 0;
    }
    return take_expression(p, "paths or * after SELECT", stops, &p->op->asked.projection_text);
}

/* --- text searches --- */

static int take_string(struct pl_line_parser *p, const char *what, struct pl_bytes *out)
{
    struct pl_json_reader r;
    int rc;

    if (p->at == p->end || *p->at != '"')
        return pl_line_expected(p, what);
    pl_line_reader_at(p, &r);
    rc = pl_json_take_string(&r, out, p->why);
    p->at = r.at;
    return rc;
}

/* The parser reports through its own reason. */
static int adopt_refusal(struct pl_line_parser *p, int rc)
{
    struct pl_reason said;

    if (rc != PL_EINVALID)
        return rc;
    pl_reason_set(&said, rc, "%s", pl_reason_text(p->op->reply.why, rc));
    return pl_reason_set(p->why, rc, "%s", said.text);
}

int pl_line_take_search_text(struct pl_line_parser *p)
{
    struct pl_bytes typed = { 0 };
    int rc = take_string(p, "a text", &typed);

    return rc != 0 ? pl_line_in_argument(p, "text", rc)
                   : adopt_refusal(p, pl_text_request_begin(p->op, typed));
}

static int take_snippet_name(struct pl_line_parser *p)
{
    struct pl_bytes name = pl_line_word_at(p->at, p->end);
    const char *comma = name.len == 0 ? NULL : memchr(name.data, ',', name.len);
    int rc = 0;

    if (comma != NULL)
        name.len = (size_t)(comma - name.data);
    if (name.len == 0 || *p->at == '"' || begins_clause(name))
        rc = take_string(p, "an attribute's name after SNIPPETS", &name);
    else
        p->at += name.len;
    p->at = pl_line_skip_space(p->at, p->end);
    return rc != 0 ? rc : adopt_refusal(p, pl_text_request_add_snippet(p->op, name));
}

static int take_text_clause(struct pl_line_parser *p, enum pl_clause_name clause)
{
    static const char *const matches[] = { "ANY", "ALL", NULL };
    struct pl_asked_text *text = p->op->asked.text;
    uint32_t choice = 0;
    int rc;

    if (text == NULL)
        return pl_reason_set(p->why, PL_ESYNTAX, "SEARCH takes %s only with a text, and not with a vector",
                             pl_clauses[clause].word);
    if (clause == PL_CLAUSE_AFTER)
        return take_string(p, "the cursor after AFTER, in quotation marks", &text->after);
    if (clause == PL_CLAUSE_MATCH) {
        rc = take_choice(p, "ANY or ALL after MATCH", matches, &choice);
        text->match_all = choice == 1;
        return rc;
    }
    while ((rc = take_snippet_name(p)) == 0 && p->at < p->end && *p->at == ',')
        p->at = pl_line_skip_space(p->at + 1, p->end);
    return rc;
}

/* --- placeholders --- */

static int count_members(struct pl_line_parser *p, const char *argument, uint32_t *out)
{
    struct pl_json_reader r;
    struct pl_bytes name;
    uint32_t count = 0;
    bool more;
    int rc;

    pl_line_reader_at(p, &r);
    rc = pl_json_enter_object(&r, &more, p->why);
    while (rc == 0 && more) {
        rc = pl_json_take_name(&r, &name, p->why);
        if (rc == 0)
            rc = pl_json_skip(&r, p->why);
        if (rc == 0)
            rc = pl_json_next(&r, '}', &more, p->why);
        count++;
    }
    if (rc == 0)
        *out = count;
    return pl_line_in_argument(p, argument, rc);
}

static int compare_names(const void *a, const void *b)
{
    return pl_bytes_compare(*(const struct pl_bytes *)a, *(const struct pl_bytes *)b);
}

/* The list keeps its order, in which errors name its entries. */
static int check_distinct(struct pl_line_parser *p, const char *argument,
                          const struct pl_expr_placeholder *list, uint32_t count)
{
    struct pl_bytes *names = pl_arena_zalloc(&p->op->arena, count, sizeof *names);

    if (names == NULL)
        return PL_ENOMEM;
    for (uint32_t i = 0; i < count; i++)
        names[i] = list[i].name;
    qsort(names, count, sizeof *names, compare_names);
    for (uint32_t i = 1; i < count; i++)
        if (pl_bytes_equal(names[i - 1], names[i]))
            return pl_reason_set(p->why, PL_EINVALID, "%s: expected distinct names, found \"%.*s\" twice",
                                 argument, pl_line_quotable(names[i], 64), names[i].data);
    return 0;
}

/* An expression of 4 KB cannot use more. */
enum { PLACEHOLDERS_MAX = 4096 };

/* An invalid value is refused in DynamoDB's words, text that is no JSON in ours. */
static int take_placeholder_value(struct pl_line_parser *p, struct pl_json_reader *r, const char *argument,
                                  struct pl_expr_placeholder *out)
{
    int rc = pl_line_take_value(p, r, argument, &out->value);
    struct pl_reason said;

    if (rc != PL_EINVALID || p->why == NULL)
        return rc;
    said = *p->why;
    return pl_reason_set(p->why, rc, "ExpressionAttributeValues contains invalid value: %s for key %.*s",
                         said.text, pl_line_quotable(out->name, 255), out->name.data);
}

/*
 * An object of placeholders, which all begin with `sign`. The list grows in place and
 * `*count` with it, so that moved() finds the values already there.
 */
int pl_line_take_placeholders(struct pl_line_parser *p, const char *argument, char sign,
                              struct pl_expr_placeholder **list, uint32_t *count)
{
    struct pl_json_reader r;
    uint32_t total = 0;
    bool more;
    int rc;

    if (p->at == p->end || *p->at != '{')
        return pl_line_expected(p, sign == '#' ? "a JSON object such as {\"#n\":\"name\"} after NAMES"
                                               : "a JSON object such as {\":v\":1} after VALUES");
    rc = count_members(p, argument, &total);
    if (rc != 0)
        return rc;
    if (total == 0)
        return pl_reason_set(p->why, PL_EINVALID, "%s must not be empty",
                             sign == '#' ? "ExpressionAttributeNames" : "ExpressionAttributeValues");
    if (total > PLACEHOLDERS_MAX)
        return pl_reason_set(p->why, PL_EINVALID, "%s holds at most %d placeholders, found %u", argument,
                             PLACEHOLDERS_MAX, total);
    *list = pl_arena_zalloc(&p->op->arena, total, sizeof **list);
    if (*list == NULL)
        return PL_ENOMEM;
    pl_line_reader_at(p, &r);
    rc = pl_json_enter_object(&r, &more, p->why);
    while (rc == 0 && more) {
        struct pl_expr_placeholder placeholder = { 0 };

        rc = pl_json_take_name(&r, &placeholder.name, p->why);
        if (rc != 0)
            break;
        if (sign == '#')
            rc = pl_json_peek(&r) == PL_JSON_STRING
                     ? pl_json_take_string(&r, &placeholder.attribute, p->why)
                     : pl_reason_set(p->why, PL_ESYNTAX, "an attribute's name must be a string");
        else
            rc = take_placeholder_value(p, &r, argument, &placeholder);
        if (rc != 0)
            break;
        (*list)[(*count)++] = placeholder;
        rc = pl_json_next(&r, '}', &more, p->why);
    }
    p->at = r.at;
    if (rc == 0 && *count > 1)
        return check_distinct(p, argument, *list, *count);
    return pl_line_in_argument(p, argument, rc);
}

/* Any clause ends an update but those that are themselves part of it. */
static void update_stops(const char *until[PL_CLAUSE_TOTAL + 1])
{
    int count = 0;

    for (int i = 0; i < PL_CLAUSE_TOTAL; i++)
        if (pl_clauses[i].takes != PL_TAKES_UPDATE)
            until[count++] = stops[i];
    until[count] = NULL;
}

/* SET, REMOVE, ADD and DELETE are one expression, whichever comes first. */
static int take_update(struct pl_line_parser *p, const char *start)
{
    const char *until[PL_CLAUSE_TOTAL + 1];

    if (p->op->asked.update_text.len > 0)
        return pl_reason_set(
            p->why, PL_ESYNTAX,
            "SET, REMOVE, ADD and DELETE must follow one another, with no other clause in between");
    p->at = start;
    update_stops(until);
    return take_expression(p, "an update", until, &p->op->asked.update_text);
}

static int take_clause_body(struct pl_line_parser *p, enum pl_clause_name clause, const char *start)
{
    struct pl_expr_params *params = &p->op->asked.params;

    switch (pl_clauses[clause].takes) {
    case PL_TAKES_NOTHING:
        return 0;
    case PL_TAKES_CONDITION:
        return take_condition(p);
    case PL_TAKES_ELSE:
        return take_else(p);
    case PL_TAKES_UPDATE:
        return take_update(p, start);
    case PL_TAKES_RETURNS:
        return take_returns(p);
    case PL_TAKES_KEY_CONDITION:
        if (p->op->name == PL_OP_SEARCH)
            return take_expression(p, "a condition after WHERE", stops, &p->op->asked.filter_text);
        return take_expression(p, "a key condition after WHERE", stops, &p->op->asked.key_condition_text);
    case PL_TAKES_FILTER:
        return take_expression(p, "a condition after FILTER", stops, &p->op->asked.filter_text);
    case PL_TAKES_PROJECTION:
        return take_projection(p);
    case PL_TAKES_LIMIT:
        return take_limit(p);
    case PL_TAKES_MATCH:
    case PL_TAKES_SNIPPETS:
        return take_text_clause(p, clause);
    case PL_TAKES_START_KEY:
        if (p->op->name == PL_OP_SEARCH)
            return take_text_clause(p, clause);
        p->op->asked.walk.has_start_key = true;
        return pl_line_take_object(p, "key after AFTER", &p->op->asked.walk.start_key);
    case PL_TAKES_SEGMENT:
        return take_segment(p);
    case PL_TAKES_NAMES:
        return pl_line_take_placeholders(p, "NAMES", '#', &params->names, &params->name_count);
    case PL_TAKES_VALUES:
        return pl_line_take_placeholders(p, "VALUES", ':', &params->values, &params->value_count);
    case PL_TAKES_CAPACITY:
        return take_capacity(p);
    }
    return 0;
}

/* The error for an unexpected word. It lists the clauses that may follow. */
static int unexpected_clause(struct pl_line_parser *p, bool known)
{
    char allowed[256] = "", text[PL_LINE_FOUND_MAX];
    size_t len = 0;

    for (int i = 0; i < PL_CLAUSE_TOTAL; i++)
        if ((p->verb->clauses >> i & 1) != 0)
            len += (size_t)snprintf(allowed + len, sizeof allowed - len, "%s%s", len > 0 ? " " : "",
                                    pl_clauses[i].word);
    if (len == 0)
        return pl_line_expected(p, "nothing more");
    if (known)
        return pl_reason_set(p->why, PL_ESYNTAX, "%s does not take %s. It takes: %s", p->verb->word,
                             pl_line_found(p->at, p->end, text), allowed);
    return pl_reason_set(p->why, PL_ESYNTAX, "%s expected one of %s, or the end of the line, found %s",
                         p->verb->word, allowed, pl_line_found(p->at, p->end, text));
}

static struct pl_bytes clause_word_at(const char *at, const char *end)
{
    const char *to = at;

    while (to < end && *to >= 'A' && *to <= 'Z')
        to++;
    return pl_bytes(at, (size_t)(to - at));
}

int pl_line_take_clause(struct pl_line_parser *p)
{
    struct pl_bytes word = clause_word_at(p->at, p->end);
    enum pl_clause_name clause = pl_clause_find(word);
    const char *start = p->at;

    if (clause == PL_CLAUSE_TOTAL || (p->verb->clauses >> clause & 1) == 0)
        return unexpected_clause(p, clause != PL_CLAUSE_TOTAL);
    if ((p->seen >> clause & 1) != 0 && clause != PL_CLAUSE_ELSE)
        return pl_reason_set(p->why, PL_ESYNTAX, "%s stands twice on the line", pl_clauses[clause].word);
    p->seen |= UINT32_C(1) << clause;
    if (clause == PL_CLAUSE_RAW) {
        p->op->asked.actor = PL_ACTOR_RAW;
        p->op->features |= PL_FEATURE_RAW_WRITES;
    }
    p->at = pl_line_skip_space(p->at + word.len, p->end);
    return take_clause_body(p, clause, start);
}
