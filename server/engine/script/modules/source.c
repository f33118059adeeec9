/* SPDX-License-Identifier: MIT */
#include "engine/script/modules/source.h"

enum { CHAIN_NESTING_MAX = 256 }; /* Lua's parser stops at 200 */

static bool is_word(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
}

/* The next place at or after `at` where `word` is a separate word; text.len: none. */
static size_t find_word(struct pl_bytes text, struct pl_bytes word, size_t at)
{
    while (word.len > 0 && at < text.len) {
        const char *found = memmem(text.data + at, text.len - at, word.data, word.len);
        size_t begin, end;

        if (found == NULL)
            break;
        begin = (size_t)(found - text.data);
        end = begin + word.len;
        if ((begin == 0 || !is_word(text.data[begin - 1])) && (end == text.len || !is_word(text.data[end])))
            return begin;
        at = begin + 1;
    }
    return text.len;
}

static bool is_in_comment(struct pl_bytes text, size_t at)
{
    for (; at > 0 && text.data[at - 1] != '\n'; at--)
        if (at >= 2 && text.data[at - 1] == '-' && text.data[at - 2] == '-')
            return true;
    return false;
}

/* name =, ["name"] =, but not ==. */
static bool is_assigned(struct pl_bytes text, size_t end)
{
    while (end < text.len && strchr(" \t\r\n\"']", text.data[end]) != NULL && text.data[end] != '\0')
        end++;
    return end < text.len && text.data[end] == '=' && (end + 1 == text.len || text.data[end + 1] != '=');
}

static size_t find_field(struct pl_bytes text, struct pl_bytes name, size_t at)
{
    for (at = find_word(text, name, at); at < text.len; at = find_word(text, name, at + 1))
        if (is_assigned(text, at + name.len) && !is_in_comment(text, at))
            break;
    return at;
}

uint32_t pl_source_line_at(struct pl_bytes text, size_t at)
{
    uint32_t line = 1;

    for (size_t i = 0; i < at; i++)
        line += text.data[i] == '\n';
    return line;
}

/* The first part of `path`, without the index into a list; steps over it. */
static struct pl_bytes take_part(struct pl_bytes *path)
{
    struct pl_bytes part = *path;
    size_t end = 0;

    while (end < path->len && path->data[end] != '.' && path->data[end] != '[')
        end++;
    part.len = end;
    while (end < path->len && path->data[end] != '.')
        end++;
    if (end < path->len)
        end++;
    *path = pl_bytes(path->data + end, path->len - end);
    return part;
}

static size_t find_return(struct pl_bytes text)
{
    size_t at = find_word(text, pl_str("return"), 0);

    while (at < text.len && is_in_comment(text, at))
        at = find_word(text, pl_str("return"), at + 1);
    return at < text.len ? at : 0;
}

uint32_t pl_source_line_of_field(struct pl_bytes text, struct pl_bytes path)
{
    size_t at = find_return(text), next = 0;

    while (path.len > 0) {
        struct pl_bytes part = take_part(&path);

        next = find_field(text, part, next);
        if (next == text.len)
            break;
        at = next;
    }
    return pl_source_line_at(text, at);
}

uint32_t pl_source_line_of_tokens(struct pl_bytes text, struct pl_bytes first, struct pl_bytes second)
{
    struct pl_bytes before = pl_str(""), token;

    for (size_t at = 0; (token = pl_source_next_token(text, &at)).len > 0; before = token)
        if (pl_bytes_equal(before, first) && pl_bytes_equal(token, second))
            return pl_source_line_at(text, (size_t)(before.data - text.data));
    return 0;
}

/* The steps of the present chain of field accesses. Nested brackets have their own. */
struct chain {
    uint32_t steps;
    uint32_t outer[CHAIN_NESTING_MAX];
    uint32_t nesting;
    bool after_operand; /* a name that follows an operand begins a new statement */
};

/* The place behind the long bracket that opens at `at`, or `at` itself when none does. */
static size_t skip_long(struct pl_bytes text, size_t at)
{
    size_t level = 0, i = at + 1;

    while (i < text.len && text.data[i] == '=') {
        level++;
        i++;
    }
    if (text.data[at] != '[' || i >= text.len || text.data[i] != '[')
        return at;
    for (; i < text.len; i++) {
        size_t equals = 0;

        if (text.data[i] != ']')
            continue;
        while (i + 1 + equals < text.len && text.data[i + 1 + equals] == '=')
            equals++;
        if (equals == level && i + 1 + equals < text.len && text.data[i + 1 + equals] == ']')
            return i + 2 + equals;
    }
    return text.len;
}

static size_t skip_comment(struct pl_bytes text, size_t at)
{
    size_t end;

    at += 2;
    end = at < text.len ? skip_long(text, at) : at;
    if (end != at)
        return end;
    while (at < text.len && text.data[at] != '\n' && text.data[at] != '\r')
        at++;
    return at;
}

static size_t skip_string(struct pl_bytes text, size_t at)
{
    char quote = text.data[at++];

    for (; at < text.len && text.data[at] != quote; at++)
        if (text.data[at] == '\\')
            at++;
    return at < text.len ? at + 1 : text.len;
}

static bool is_keyword(struct pl_bytes word)
{
    static const char *const keywords[] = { "and",   "break", "do",       "else", "elseif", "end",
                                            "false", "for",   "function", "goto", "if",     "in",
                                            "local", "nil",   "not",      "or",   "repeat", "return",
                                            "then",  "true",  "until",    "while" };

    for (size_t i = 0; i < sizeof keywords / sizeof keywords[0]; i++)
        if (pl_bytes_equal(word, pl_str(keywords[i])))
            return true;
    return false;
}

static size_t take_word(struct pl_bytes text, size_t at, struct chain *chain)
{
    size_t end = at;

    while (end < text.len && is_word(text.data[end]))
        end++;
    if (chain->after_operand || is_keyword(pl_bytes(text.data + at, end - at)))
        chain->steps = 0;
    chain->after_operand = !is_keyword(pl_bytes(text.data + at, end - at));
    return end;
}

/* A sign that is part of no word. False: the brackets nest deeper than Lua allows. */
static bool take_sign(char sign, struct chain *chain)
{
    bool closes = sign == ')' || sign == ']' || sign == '}';

    if (closes && chain->nesting > 0) {
        uint32_t outer = chain->outer[--chain->nesting];

        chain->steps = chain->steps > outer ? chain->steps : outer;
    } else if (sign == '(' || sign == '[' || sign == '{') {
        if (chain->nesting == CHAIN_NESTING_MAX)
            return false;
        chain->outer[chain->nesting++] = chain->steps + (sign == '[');
        chain->steps = 0;
    } else if (sign == '.') {
        chain->steps++;
    } else if (sign != ':') {
        chain->steps = 0;
    }
    chain->after_operand = closes;
    return true;
}

uint32_t pl_source_line_of_chain(struct pl_bytes text, uint32_t steps_max)
{
    struct chain chain = { 0 };
    size_t at = 0;

    while (at < text.len) {
        char c = text.data[at];
        size_t end = skip_long(text, at);

        if (end != at)
            at = end;
        else if (c == ' ' || (c >= '\t' && c <= '\r'))
            at++;
        else if (c == '-' && at + 1 < text.len && text.data[at + 1] == '-')
            at = skip_comment(text, at);
        else if (c == '"' || c == '\'')
            at = skip_string(text, at);
        else if (is_word(c))
            at = take_word(text, at, &chain);
        else if (!take_sign(c, &chain) || chain.steps > steps_max)
            return pl_source_line_at(text, at);
        else
            at++;
    }
    return 0;
}

uint32_t pl_source_line_of_foreign(struct pl_bytes text, struct pl_bytes *character)
{
    size_t at = 0, len = 1;

    while (at < text.len && (uint8_t)text.data[at] < 0x80) {
        size_t end = skip_long(text, at);

        if (end != at)
            at = end;
        else if (text.data[at] == '-' && at + 1 < text.len && text.data[at + 1] == '-')
            at = skip_comment(text, at);
        else if (text.data[at] == '"' || text.data[at] == '\'')
            at = skip_string(text, at);
        else
            at++;
    }
    if (at >= text.len)
        return 0;
    while (at + len < text.len && ((uint8_t)text.data[at + len] & 0xC0) == 0x80)
        len++;
    *character = pl_bytes(text.data + at, len);
    return pl_source_line_at(text, at);
}

static size_t skip_token(struct pl_bytes text, size_t at)
{
    size_t end = skip_long(text, at);
    char c = text.data[at];

    if (end != at)
        return end;
    if (c == '"' || c == '\'')
        return skip_string(text, at);
    end++;
    if (is_word(c))
        while (end < text.len && is_word(text.data[end]))
            end++;
    else if (c == '.' || c == '=' || c == ':')
        while (end < text.len && text.data[end] == c)
            end++;
    else if (c == '~' && end < text.len && text.data[end] == '=')
        end++;
    return end;
}

struct pl_bytes pl_source_next_token(struct pl_bytes text, size_t *at)
{
    while (*at < text.len) {
        size_t begin = *at;

        if ((uint8_t)text.data[begin] <= ' ') {
            ++*at;
        } else if (pl_bytes_has_prefix(pl_bytes(text.data + begin, text.len - begin), pl_str("--"))) {
            *at = skip_comment(text, begin);
        } else {
            *at = skip_token(text, begin);
            return pl_bytes(text.data + begin, *at - begin);
        }
    }
    return pl_str("");
}

bool pl_source_unquote(struct pl_bytes token, struct pl_bytes *out)
{
    if (token.len < 2 || (token.data[0] != '"' && token.data[0] != '\'') ||
        memchr(token.data, '\\', token.len) != NULL)
        return false;
    *out = pl_bytes(token.data + 1, token.len - 2);
    return true;
}

bool pl_source_is_among(struct pl_bytes word, const char *words)
{
    for (const char *at = words + 1, *end; *at != '\0'; at = end + 1) {
        end = strchr(at, ' ');
        if (pl_bytes_equal(word, pl_bytes(at, (size_t)(end - at))))
            return true;
    }
    return false;
}

struct pl_source_scan pl_source_scan_begin(struct pl_bytes text)
{
    struct pl_source_scan scan = { .text = text, .token = pl_str("") };

    scan.after = pl_source_next_token(text, &scan.at);
    return scan;
}

static bool is_at(const struct pl_source_scan *scan, const char *word)
{
    return pl_bytes_equal(scan->token, pl_str(word));
}

bool pl_source_scan_next(struct pl_source_scan *scan)
{
    scan->before = scan->token;
    scan->token = scan->after;
    scan->after = pl_source_next_token(scan->text, &scan->at);
    if (is_at(scan, "function") || (scan->depth > 0 && (is_at(scan, "do") || is_at(scan, "if"))))
        scan->depth++;
    else if (scan->depth > 0 && is_at(scan, "end"))
        scan->depth--;
    return scan->token.len > 0;
}

bool pl_source_is_word(struct pl_bytes token)
{
    return token.len > 0 && is_word(token.data[0]);
}

bool pl_source_is_name(struct pl_bytes token)
{
    return pl_source_is_word(token) && token.data[0] > '9' && !pl_source_is_among(token, " nil true false ");
}

bool pl_source_take(struct pl_source_scan *scan, const char *const *pattern)
{
    struct pl_source_scan s = *scan;

    for (; *pattern != NULL; pattern++)
        if (!pl_source_scan_next(&s) ||
            !(**pattern == '\0' ? pl_source_is_name(s.token) : pl_source_is_among(s.token, *pattern)))
            return false;
    *scan = s;
    return true;
}

void pl_source_skip_arguments(struct pl_source_scan *scan)
{
    for (int open = 0; pl_source_scan_next(scan);) {
        open += pl_source_is_among(scan->token, " ( { ") - pl_source_is_among(scan->token, " ) } ");
        if (open <= 0)
            return;
    }
}
