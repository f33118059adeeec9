/* SPDX-License-Identifier: MIT */
#include "cli/shell/syntax.h"

#include <strings.h>

static bool is_word(struct pl_bytes word, const char *wanted)
{
    return word.len == strlen(wanted) && strncasecmp(word.data, wanted, word.len) == 0;
}

/* ---- words that arguments and clauses take ---------------------------------------------------------- */

static const struct {
    enum pl_argument argument;
    uint32_t word_count;
    const char *words;
} arguments[] = {
    { PL_ARGUMENT_BATCH, 1, "GET WRITE" },
    { PL_ARGUMENT_FROM, 2, "FROM" },
    { PL_ARGUMENT_FROM, 3, "oldest latest" },
    { PL_ARGUMENT_DEAD_LETTERS, 2, "FROM REPLAY PURGE" },
    { PL_ARGUMENT_NODE, 1, "LEAD REMOVE CHECK CONFIRM" },
    { PL_ARGUMENT_RING, 1, "ON" },
    { PL_ARGUMENT_ORDER, 1, "ALL KEY ITEM" },
    { PL_ARGUMENT_JOB, 2, "STOP" },
    { PL_ARGUMENT_RELOAD, 1, "CHECK FORCE" },
    { PL_ARGUMENT_PROBLEMS, 1, "LOG JOBS" },
    { PL_ARGUMENT_REGION, 1, "LIST ADD REMOVE WAIT VERIFY PAUSE RESUME REJOIN KEEP" },
};

static const char *clause_words(const struct pl_clause *clause)
{
    switch (clause->takes) {
    case PL_TAKES_ELSE:
    case PL_TAKES_RETURNS:
    case PL_TAKES_CAPACITY:
    case PL_TAKES_MATCH:
        return clause->grammar + strlen(clause->word) + 1;
    default:
        return "";
    }
}

const char *pl_syntax_words(const struct pl_syntax *syntax)
{
    if (syntax->clause == PL_CLAUSE_SEGMENT && syntax->word_count == syntax->clause_at + 2)
        return "OF";
    if (syntax->clause != PL_CLAUSE_TOTAL)
        return syntax->wants_operand ? clause_words(&pl_clauses[syntax->clause]) : "";
    for (size_t i = 0; syntax->verb != NULL && i < sizeof arguments / sizeof arguments[0]; i++)
        if (arguments[i].word_count == syntax->word_count &&
            (syntax->verb->arguments[0] == arguments[i].argument ||
             syntax->verb->arguments[1] == arguments[i].argument))
            return arguments[i].words;
    return "";
}

/* ---- words ------------------------------------------------------------------------------------------ */

/* A minus is no sign of its own, because names may have one. */
static bool joins_operands(struct pl_bytes word)
{
    return is_word(word, "-") || is_word(word, "AND") || is_word(word, "OR") || is_word(word, "NOT") ||
           is_word(word, "BETWEEN") || is_word(word, "IN");
}

/* An expression ends before a clause in capitals, wherever that stands. */
static enum pl_clause_name find_clause(const struct pl_syntax *p, struct pl_bytes word)
{
    enum pl_clause_name clause = pl_clause_find(word);

    for (int i = 0; clause == PL_CLAUSE_TOTAL && !p->wants_operand && i < PL_CLAUSE_TOTAL; i++)
        if (is_word(word, pl_clauses[i].word))
            clause = (enum pl_clause_name)i;
    return clause != PL_CLAUSE_TOTAL && (p->verb->clauses >> clause & 1) != 0 ? clause : PL_CLAUSE_TOTAL;
}

/* True when the word is a clause. */
static bool take_word(struct pl_syntax *p, struct pl_bytes word)
{
    enum pl_clause_name clause = PL_CLAUSE_TOTAL;

    if (p->word_count == 0)
        p->verb = pl_verb_guess(word);
    else if (p->word_count == 1)
        p->source = word;
    else if (p->verb != NULL)
        clause = find_clause(p, word);
    if (clause != PL_CLAUSE_TOTAL) {
        p->clause = clause;
        p->clause_at = p->word_count;
        p->seen |= UINT32_C(1) << clause;
    }
    p->wants_operand =
        clause != PL_CLAUSE_TOTAL ? pl_clauses[clause].takes != PL_TAKES_NOTHING : joins_operands(word);
    p->word_count++;
    return clause != PL_CLAUSE_TOTAL;
}

/* ---- signs ------------------------------------------------------------------------------------------ */

static void open_bracket(struct pl_syntax *p, const char *at)
{
    p->objects = p->objects << 1 | (*at == '{');
    p->wants_member = *at == '{';
    if (p->depth++ == 0)
        p->object = at;
}

static void close_bracket(struct pl_syntax *p)
{
    p->objects >>= 1;
    p->wants_member = false;
    if (p->depth == 0 || --p->depth > 0)
        return;
    p->has_json = true;
    p->wants_operand = false;
}

static void take_sign(struct pl_syntax *p, const char *at)
{
    if (*at == '{' || *at == '[')
        open_bracket(p, at);
    else if (*at == '}' || *at == ']')
        close_bracket(p);
    else if (p->depth > 0)
        p->wants_member = *at == ',' ? (p->objects & 1) != 0 : p->wants_member && *at != ':';
    else if (*at != ' ' && *at != '\t')
        p->wants_operand = *at != ')';
}

/* ---- the statement ---------------------------------------------------------------------------------- */

static bool is_sign(char c)
{
    switch (c) {
    case ' ':
    case '\t':
    case '(':
    case ')':
    case '{':
    case '}':
    case '[':
    case ']':
    case ',':
    case ':':
    case '=':
    case '<':
    case '>':
    case '+':
        return true;
    default:
        return false;
    }
}

static size_t word_end(struct pl_bytes text, size_t at)
{
    while (at < text.len && !is_sign(text.data[at]) && text.data[at] != '"')
        at++;
    return at;
}

/* The place behind a string whose quote is at `at`. Past text.len when the string does not end. */
static size_t string_end(struct pl_bytes text, size_t at)
{
    for (at++; at < text.len && text.data[at] != '"'; at++)
        at += text.data[at] == '\\';
    return at < text.len ? at + 1 : text.len + 1;
}

/* Take a sign, a string or a word. Returns the word when it counts. */
static struct pl_bytes take_next(struct pl_syntax *p, struct pl_bytes text, size_t *at)
{
    size_t start = *at;

    if (is_sign(text.data[start])) {
        take_sign(p, text.data + start);
        *at = start + 1;
    } else if (text.data[start] == '"') {
        *at = string_end(text, start);
        p->wants_operand &= p->depth > 0;
    } else {
        *at = word_end(text, start);
        if (p->depth == 0)
            return pl_bytes(text.data + start, *at - start);
    }
    return pl_bytes(text.data, 0);
}

void pl_syntax_read(struct pl_bytes text, struct pl_syntax *out)
{
    struct pl_syntax p = { .clause = PL_CLAUSE_TOTAL, .typed = pl_bytes(text.data, 0) };
    size_t at = 0;

    while (at < text.len) {
        size_t start = at;
        bool quoted = text.data[start] == '"';
        struct pl_bytes word = take_next(&p, text, &at);

        p.in_string = at > text.len;
        if (at >= text.len && (p.in_string || !(quoted || is_sign(text.data[start])))) {
            p.typed = pl_bytes(text.data + start + quoted, text.len - start - quoted);
            break;
        }
        if (word.len > 0)
            take_word(&p, word);
        p.typed = pl_bytes(text.data + at, 0);
    }
    *out = p;
}

/* ---- spelling --------------------------------------------------------------------------------------- */

/* Give `word` the spelling that it has in `words`, if it is one of them. */
static void spell(char *word, size_t word_len, const char *words)
{
    while (*words != '\0') {
        size_t len = strcspn(words, " |");

        if (len == word_len && strncasecmp(word, words, len) == 0)
            memcpy(word, words, len);
        words += len + (words[len] != '\0');
    }
}

void pl_syntax_spell(struct pl_buf *statement)
{
    struct pl_bytes text = pl_buf_view(statement), word;
    struct pl_syntax p = { .clause = PL_CLAUSE_TOTAL };
    size_t at = 0;

    while (at < text.len) {
        const char *words;

        word = take_next(&p, text, &at);
        if (word.len == 0 || (p.word_count == 0 && word.data[0] == '#'))
            continue;
        words = pl_syntax_words(&p);
        if (take_word(&p, word))
            words = pl_clauses[p.clause].word;
        spell(statement->data + (word.data - text.data), word.len, words);
    }
}
