/* SPDX-License-Identifier: MIT */
#include "cli/shell/completion.h"

#include "cli/shell/syntax.h"

#include <ctype.h>
#include <strings.h>

/* ---- offering words --------------------------------------------------------------------------------- */

struct search {
    struct pl_syntax syntax;
    struct pl_completion *out;
    pl_completion_names names;
    void *state;
};

static void offer(struct pl_completion *c, struct pl_bytes word)
{
    bool exact = c->typed.len > 0 && pl_bytes_has_prefix(word, c->typed);
    size_t same = 0;

    if (word.len < c->typed.len || strncasecmp(word.data, c->typed.data, c->typed.len) != 0 ||
        (c->exact && !exact))
        return;
    if (exact && !c->exact) {
        c->exact = true;
        c->count = 0;
        pl_buf_clear(&c->common);
        pl_buf_clear(&c->words);
    }
    if (c->count++ == 0)
        pl_buf_append_bytes(&c->common, word);
    while (same < c->common.len && same < word.len && c->common.data[same] == word.data[same])
        same++;
    c->common.len = pl_bytes_shortened(pl_buf_view(&c->common), same).len;
    pl_buf_append_bytes(&c->words, word);
    pl_buf_append_byte(&c->words, '\n');
}

/* `words` is a list with spaces or bars between the words. */
static void offer_words(struct pl_completion *c, const char *words)
{
    while (*words != '\0') {
        size_t len = strcspn(words, " |");

        offer(c, pl_bytes(words, len));
        words += len + (words[len] != '\0');
    }
}

static void offer_verbs(struct pl_completion *c)
{
    for (int i = 0; i < PL_VERB_TOTAL; i++)
        offer(c, pl_str(pl_verbs[i].word));
}

static void offer_clauses(const struct search *s)
{
    uint32_t clauses = s->syntax.verb->clauses & ~s->syntax.seen;

    for (int i = 0; i < PL_CLAUSE_TOTAL; i++)
        if ((clauses >> i & 1) != 0)
            offer(s->out, pl_str(pl_clauses[i].word));
}

/* An expression takes other names only through a placeholder. */
static bool is_path(const struct search *s, struct pl_bytes name)
{
    (void)s;
    for (size_t i = 0; i < name.len; i++)
        if (!isalnum((unsigned char)name.data[i]) && name.data[i] != '_')
            return false;
    return name.len > 0 && isalpha((unsigned char)name.data[0]) != 0;
}

/* True when the object around the cursor does not have this member yet. */
static bool is_missing(const struct search *s, struct pl_bytes name)
{
    const char *end = s->syntax.typed.data;

    for (const char *at = s->syntax.object; (size_t)(end - at) > name.len + 2; at++)
        if (at[0] == '"' && at[name.len + 1] == '"' && memcmp(at + 1, name.data, name.len) == 0)
            return false;
    return true;
}

static void offer_names(const struct search *s, enum pl_lookup_kind kind, struct pl_bytes source,
                        bool (*fits)(const struct search *s, struct pl_bytes name))
{
    struct pl_buf names = { 0 };

    s->names(s->state, kind, source, &names);
    for (size_t at = 0; at < names.len;) {
        const char *newline = memchr(names.data + at, '\n', names.len - at);
        size_t len = newline == NULL ? names.len - at : (size_t)(newline - names.data) - at;
        struct pl_bytes name = pl_bytes(names.data + at, len);

        if (fits == NULL || fits(s, name))
            offer(s->out, name);
        at += len + 1;
    }
    pl_buf_deinit(&names);
}

/* ---- what the place takes --------------------------------------------------------------------------- */

/* A table, and if the verb takes them, its indexes or triggers: Messages/ByUser. */
static void offer_sources(const struct search *s)
{
    struct pl_completion *c = s->out;
    const char *slash = c->typed.len == 0 ? NULL : memchr(c->typed.data, '/', c->typed.len);
    struct pl_buf table = { 0 };

    if (slash != NULL)
        pl_buf_append(&table, c->typed.data, (size_t)(slash - c->typed.data));
    else
        offer_names(s, PL_LOOKUP_TABLES, c->typed, NULL);
    if (slash == NULL && c->count == 1 &&
        s->syntax.verb != &pl_verbs[PL_VERB_GET]) /* most gets name no index */
        pl_buf_append_bytes(&table, pl_buf_view(&c->common));
    if (table.len > 0 && s->syntax.verb->arguments[0] == PL_ARGUMENT_SOURCE)
        offer_names(s,
                    s->syntax.verb == &pl_verbs[PL_VERB_DEADLETTERS] ? PL_LOOKUP_TRIGGERS : PL_LOOKUP_INDEXES,
                    pl_buf_view(&table), NULL);
    pl_buf_deinit(&table);
}

static bool takes_table(const struct pl_verb *verb)
{
    return verb->arguments[0] == PL_ARGUMENT_TABLE || verb->arguments[0] == PL_ARGUMENT_SOURCE ||
           verb == &pl_verbs[PL_VERB_STATS] || verb == &pl_verbs[PL_VERB_INVALIDATE];
}

static void offer_first_argument(const struct search *s)
{
    if (takes_table(s->syntax.verb))
        offer_sources(s);
    else if (s->syntax.verb == &pl_verbs[PL_VERB_HELP])
        offer_verbs(s->out);
    else
        offer_words(s->out, pl_syntax_words(&s->syntax));
}

/* After REGION and its first word, all but PAUSE and RESUME take a table. */
static bool wants_global_table(const struct pl_syntax *syntax)
{
    struct pl_bytes word = syntax->source;

    return syntax->verb == &pl_verbs[PL_VERB_REGION] && syntax->word_count == 2 &&
           strncasecmp(word.data, "PAUSE", word.len) != 0 && strncasecmp(word.data, "RESUME", word.len) != 0;
}

/* The JSON object that an argument is. It comes before all clauses. */
static bool wants_object(const struct pl_syntax *syntax)
{
    enum pl_argument second = syntax->verb->arguments[1];

    return !syntax->has_json &&
           (second == PL_ARGUMENT_ITEM || second == PL_ARGUMENT_KEY || second == PL_ARGUMENT_CHANGES ||
            syntax->verb->arguments[0] == PL_ARGUMENT_DEFINITION ||
            syntax->verb->arguments[0] == PL_ARGUMENT_BATCH);
}

static void offer_object(struct pl_completion *c)
{
    offer(c, pl_str("{\""));
    c->end = "";
}

/* What follows the name of a clause, or an operator in its expression. */
static void offer_operands(const struct search *s)
{
    switch (pl_clauses[s->syntax.clause].takes) {
    case PL_TAKES_CONDITION:
    case PL_TAKES_UPDATE:
    case PL_TAKES_KEY_CONDITION:
    case PL_TAKES_FILTER:
    case PL_TAKES_PROJECTION:
    case PL_TAKES_SNIPPETS:
        offer_names(s, PL_LOOKUP_ATTRIBUTES, s->syntax.source, is_path);
        break;
    case PL_TAKES_ELSE:
    case PL_TAKES_RETURNS:
    case PL_TAKES_CAPACITY:
    case PL_TAKES_MATCH:
        offer_words(s->out, pl_syntax_words(&s->syntax));
        break;
    case PL_TAKES_START_KEY:
        if (s->syntax.verb != &pl_verbs[PL_VERB_SEARCH]) /* which takes a cursor */
            offer_object(s->out);
        break;
    case PL_TAKES_NAMES:
    case PL_TAKES_VALUES:
        offer_object(s->out);
        break;
    case PL_TAKES_NOTHING:
    case PL_TAKES_LIMIT:
    case PL_TAKES_SEGMENT:
        break;
    }
}

static void offer_members(const struct search *s)
{
    const struct pl_verb *verb = s->syntax.verb;
    enum pl_argument argument = verb->arguments[1];

    if (!s->syntax.wants_member || s->syntax.depth != 1)
        return;
    s->out->end = "\":";
    if (s->syntax.clause == PL_CLAUSE_AFTER ||
        (argument == PL_ARGUMENT_KEY && s->syntax.clause == PL_CLAUSE_TOTAL))
        offer_names(s, PL_LOOKUP_KEY, s->syntax.source, is_missing);
    else if (argument == PL_ARGUMENT_ITEM && s->syntax.clause == PL_CLAUSE_TOTAL)
        offer_names(s, PL_LOOKUP_ATTRIBUTES, s->syntax.source, is_missing);
    else if (verb->arguments[0] == PL_ARGUMENT_BATCH)
        offer_names(s, PL_LOOKUP_TABLES, s->syntax.source, is_missing);
}

static void search(const struct search *s)
{
    const struct pl_syntax *syntax = &s->syntax;

    if (syntax->word_count == 0 && syntax->depth == 0 && !syntax->in_string) {
        offer_verbs(s->out);
    } else if (syntax->verb == NULL) {
        return;
    } else if (syntax->in_string) {
        offer_members(s);
    } else if (syntax->depth > 0) {
        return;
    } else if (syntax->word_count == 1) {
        offer_first_argument(s);
    } else if (syntax->clause != PL_CLAUSE_TOTAL && syntax->wants_operand) {
        offer_operands(s);
    } else if (wants_global_table(syntax)) {
        offer_sources(s);
    } else if (wants_object(syntax)) {
        offer_object(s->out);
    } else {
        offer_words(s->out, pl_syntax_words(syntax));
        offer_clauses(s);
    }
}

/* ---- the interface ---------------------------------------------------------------------------------- */

void pl_complete(struct pl_bytes text, pl_completion_names names, void *state, struct pl_completion *out)
{
    struct search s = { .out = out, .names = names, .state = state };

    pl_syntax_read(text, &s.syntax);
    *out = (struct pl_completion){ .typed = s.syntax.typed, .end = " " };
    search(&s);
}

void pl_completion_deinit(struct pl_completion *c)
{
    pl_buf_deinit(&c->common);
    pl_buf_deinit(&c->words);
}
