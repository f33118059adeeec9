/* SPDX-License-Identifier: MIT */
#include "model/numeral.h"
#include "model/partiql/syntax.h"

#include <strings.h>

/* Each `_len` function measures what `rest` begins with. 0: it begins with something else, or that is broken. */

static char byte_at(struct pl_bytes rest, size_t at)
{
    return at < rest.len ? rest.data[at] : '\0';
}

static bool is_among(char c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static bool is_word_byte(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || is_digit(c) || c == '_' || c == '$';
}

static size_t skip_while(struct pl_bytes rest, size_t at, bool (*belongs)(char c))
{
    while (belongs(byte_at(rest, at)))
        at++;
    return at;
}

static size_t line_len(struct pl_bytes rest)
{
    size_t len = 0;

    while (len < rest.len && !is_among(rest.data[len], "\r\n"))
        len++;
    return len;
}

static size_t space_len(struct pl_bytes rest)
{
    const char *end;

    if (is_among(byte_at(rest, 0), " \t\r\n\f\v"))
        return 1;
    if (pl_bytes_has_prefix(rest, pl_str("--")))
        return line_len(rest);
    end = pl_bytes_has_prefix(rest, pl_str("/*")) ? memmem(rest.data + 2, rest.len - 2, "*/", 2) : NULL;
    return end != NULL ? (size_t)(end - rest.data) + 2 : 0;
}

/* Two quotes in a row stand for one and do not end the text. */
static size_t quoted_len(struct pl_bytes rest)
{
    for (size_t at = 1; at < rest.len; at++)
        if (rest.data[at] == rest.data[0] && byte_at(rest, ++at) != rest.data[0])
            return at;
    return 0;
}

static size_t number_len(struct pl_bytes rest)
{
    size_t at = skip_while(rest, 0, is_digit);

    if (byte_at(rest, at) == '.') {
        if (byte_at(rest, at + 1) == '.')
            return 0;
        at = skip_while(rest, at + 1, is_digit);
    }
    if (!is_among(byte_at(rest, at), "eE"))
        return at;
    at += is_among(byte_at(rest, at + 1), "+-") ? 2 : 1;
    if (!is_digit(byte_at(rest, at)))
        return 0;
    at = skip_while(rest, at, is_digit);
    return pl_numeral_measure(pl_bytes(rest.data, at)).fits_32_bits ? at : 0;
}

static size_t sign_len(struct pl_bytes rest)
{
    static const char *const pairs[] = { "<<", ">>", "<>", "!=", "<=", ">=", "||", NULL };

    for (int i = 0; pairs[i] != NULL; i++)
        if (pl_bytes_has_prefix(rest, pl_str(pairs[i])))
            return 2;
    if (pl_bytes_has_prefix(rest, pl_str("/*")))
        return 0; /* a comment without an end */
    return is_among(rest.data[0], "?()[]{},.:;=<>+-*/%@");
}

static struct pl_partiql_token token_of(enum pl_partiql_token_kind kind, struct pl_bytes rest, size_t len)
{
    return (struct pl_partiql_token){ len > 0 ? kind : PL_PARTIQL_TOKEN_INVALID, pl_bytes(rest.data, len) };
}

static struct pl_partiql_token first_token(struct pl_bytes rest)
{
    char c = rest.data[0];
    size_t len;

    if (is_among(c, "\"'`"))
        return token_of(c == '"'   ? PL_PARTIQL_TOKEN_NAME
                        : c == '`' ? PL_PARTIQL_TOKEN_ION
                                   : PL_PARTIQL_TOKEN_STRING,
                        rest, quoted_len(rest));
    if (is_digit(c) || (c == '.' && is_digit(byte_at(rest, 1))))
        return token_of(PL_PARTIQL_TOKEN_NUMBER, rest, number_len(rest));
    len = skip_while(rest, 0, is_word_byte);
    if (len == 0)
        return token_of(PL_PARTIQL_TOKEN_SIGN, rest, sign_len(rest));
    return token_of(pl_partiql_is_reserved(pl_bytes(rest.data, len)) ? PL_PARTIQL_TOKEN_KEYWORD
                                                                     : PL_PARTIQL_TOKEN_NAME,
                    rest, len);
}

struct pl_partiql_token pl_partiql_token_after(struct pl_bytes text, struct pl_partiql_token token)
{
    size_t len = (size_t)(token.text.data - text.data) + token.text.len;

    do {
        text = pl_bytes(text.data + len, text.len - len);
        len = space_len(text);
    } while (len > 0);
    return text.len > 0 ? first_token(text) : (struct pl_partiql_token){ PL_PARTIQL_TOKEN_END, text };
}

/* ---- the next token --------------------------------------------------------------------------------- */

void pl_partiql_advance(struct pl_partiql_parser *p)
{
    if (p->rc == 0)
        p->current = pl_partiql_token_after(p->source->text, p->current);
}

bool pl_partiql_is(struct pl_bytes text, const char *word)
{
    return text.len == strlen(word) && strncasecmp(text.data, word, text.len) == 0;
}

bool pl_partiql_at(const struct pl_partiql_parser *p, const char *word)
{
    return (p->current.kind == PL_PARTIQL_TOKEN_KEYWORD || p->current.kind == PL_PARTIQL_TOKEN_SIGN) &&
           pl_partiql_is(p->current.text, word);
}

bool pl_partiql_at_any(const struct pl_partiql_parser *p, const char *const *words)
{
    while (*words != NULL && !pl_partiql_at(p, *words))
        words++;
    return *words != NULL;
}

bool pl_partiql_skip(struct pl_partiql_parser *p, const char *word)
{
    if (!pl_partiql_at(p, word))
        return false;
    pl_partiql_advance(p);
    return true;
}

void pl_partiql_expect(struct pl_partiql_parser *p, const char *word, const char *error)
{
    if (!pl_partiql_skip(p, word))
        pl_partiql_fail_syntax(p, error);
}
