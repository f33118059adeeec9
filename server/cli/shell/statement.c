/* SPDX-License-Identifier: MIT */
#include "cli/shell/statement.h"

#include "cli/shell/syntax.h"
#include "model/json/json.h"

#include <strings.h>

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\r';
}

/*
 * The length of an unusual space at `at`, or 0. Copied text has such spaces: no-break ones (U+00A0, U+202F),
 * those of typesetters (U+2000 to U+200B), the wide one (U+3000), and byte-order marks (U+FEFF) where files
 * were joined.
 */
static size_t foreign_space(const char *at, size_t left)
{
    const uint8_t *c = (const uint8_t *)at;

    if (left >= 2 && c[0] == 0xC2 && c[1] == 0xA0)
        return 2;
    if (left < 3)
        return 0;
    if (c[0] == 0xE2 && c[1] == 0x80 && ((c[2] >= 0x80 && c[2] <= 0x8B) || c[2] == 0xAF))
        return 3;
    return memcmp(c, "\xE3\x80\x80", 3) == 0 || memcmp(c, "\xEF\xBB\xBF", 3) == 0 ? 3 : 0;
}

/* ---- verbs ------------------------------------------------------------------------------------------ */

static struct pl_bytes word_at(struct pl_bytes text, size_t start)
{
    size_t end;

    while (start < text.len && is_blank(text.data[start]))
        start++;
    end = start;
    while (end < text.len && !is_blank(text.data[end]))
        end++;
    return pl_bytes(text.data + start, end - start);
}

/* The word in the place of the verb, behind the tag if there may be one. */
static struct pl_bytes verb_word(const struct pl_statement *s, struct pl_bytes text)
{
    struct pl_bytes word = word_at(text, 0);

    if (s->tags && word.len > 0 && word.data[0] == '#')
        return word_at(text, (size_t)(word.data - text.data) + word.len);
    return word;
}

/* In any case, because many people first type `help` and `exit`. */
static const struct pl_verb *verb_of(struct pl_bytes word)
{
    for (int i = 0; i < PL_VERB_TOTAL; i++)
        if (strlen(pl_verbs[i].word) == word.len && strncasecmp(word.data, pl_verbs[i].word, word.len) == 0)
            return &pl_verbs[i];
    return word.len == 4 && strncasecmp(word.data, "exit", 4) == 0 ? &pl_verbs[PL_VERB_QUIT] : NULL;
}

static const struct pl_verb *verb_in(const struct pl_statement *s)
{
    return verb_of(verb_word(s, pl_buf_view(&s->text)));
}

/* The arguments of AUTH stay unchanged: a secret may have any characters. */
static bool is_exact(const struct pl_statement *s)
{
    return verb_in(s) == &pl_verbs[PL_VERB_AUTH];
}

static bool takes_json(const struct pl_statement *s)
{
    const struct pl_verb *verb = verb_in(s);

    return verb != NULL &&
           (verb->clauses != 0 || verb->arguments[0] == PL_ARGUMENT_DEFINITION ||
            verb->arguments[0] == PL_ARGUMENT_CALL || verb->arguments[0] == PL_ARGUMENT_EVAL ||
            verb->arguments[1] == PL_ARGUMENT_CHANGES);
}

bool pl_statement_ends_before(const struct pl_statement *statement, struct pl_bytes line)
{
    return statement->depth > 0 && !statement->is_lua && verb_of(verb_word(statement, line)) != NULL;
}

/* ---- a line ----------------------------------------------------------------------------------------- */

/* The place behind the string that begins at `at`. 0 when it does not end on this line. */
static size_t string_end(struct pl_bytes text, size_t at)
{
    for (at++; at < text.len; at++) {
        if (text.data[at] == '\\')
            at++;
        else if (text.data[at] == '"')
            return at + 1;
    }
    return 0;
}

/*
 * Count opening and closing brackets from `from` on, and replace unusual spaces. A string that does not end
 * on its line is no JSON. Then the statement ends here, and the server reports the error.
 */
static void read_line(struct pl_statement *s, size_t from)
{
    struct pl_bytes text = pl_buf_view(&s->text);

    for (size_t at = from; at < text.len; at++) {
        char c = text.data[at];
        size_t space;

        if (c == '"') {
            at = string_end(text, at) - 1;
            if (at == SIZE_MAX) {
                s->depth = 0;
                return;
            }
        } else if (c == '{' || c == '[') {
            s->depth++;
        } else if ((c == '}' || c == ']') && s->depth > 0) {
            s->depth--;
        } else if ((uint8_t)c >= 0x80) {
            space = foreign_space(text.data + at, text.len - at);
            memset(s->text.data + at, ' ', space);
        }
    }
}

static bool is_comment(const struct pl_statement *s, struct pl_bytes line)
{
    return line.data[0] == '#' && (!s->tags || line.len == 1 || is_blank(line.data[1]));
}

static struct pl_bytes trim(struct pl_bytes line)
{
    size_t len;

    while (line.len > 0 && (len = is_blank(line.data[0]) ? 1 : foreign_space(line.data, line.len)) > 0)
        line = pl_bytes(line.data + len, line.len - len);
    while (line.len > 0 && is_blank(line.data[line.len - 1]))
        line.len--;
    return line;
}

/* Many people end statements with a semicolon, as in SQL. */
static void drop_semicolons(struct pl_statement *s)
{
    while (s->text.len > 0 &&
           (s->text.data[s->text.len - 1] == ';' || is_blank(s->text.data[s->text.len - 1])))
        s->text.len--;
}

static bool begins_lua(const struct pl_statement *s)
{
    struct pl_bytes word = verb_word(s, pl_buf_view(&s->text));

    return word.data + word.len == s->text.data + s->text.len && verb_of(word) == &pl_verbs[PL_VERB_EVAL];
}

/* The JSON string stays open until the dot. So if the input ends early, the server runs nothing. */
static enum pl_statement_state add_lua(struct pl_statement *s, struct pl_bytes line)
{
    struct pl_buf quoted = { 0 };

    if (pl_bytes_equal(trim(line), pl_str("."))) {
        pl_buf_append_byte(&s->text, '"');
        s->depth = 0;
        return PL_STATEMENT_WHOLE;
    }
    pl_json_write_string(&quoted, line);
    s->text.failed |= quoted.failed;
    if (!quoted.failed)
        pl_buf_append(&s->text, quoted.data + 1, quoted.len - 2);
    pl_buf_append_bytes(&s->text, pl_str("\\n"));
    pl_buf_deinit(&quoted);
    return PL_STATEMENT_OPEN;
}

enum pl_statement_state pl_statement_add(struct pl_statement *s, struct pl_bytes line, uint64_t number)
{
    size_t from = s->text.len;
    bool exact;

    if (s->is_lua)
        return add_lua(s, line);
    line = trim(line);
    if (line.len == 0 || is_comment(s, line))
        return s->depth > 0 ? PL_STATEMENT_OPEN : PL_STATEMENT_NOTHING;
    if (from > 0)
        pl_buf_append_byte(&s->text, ' ');
    pl_buf_append_bytes(&s->text, line);
    if (pl_buf_status(&s->text) != 0)
        return PL_STATEMENT_WHOLE;
    if (from == 0)
        s->line = number;
    if (begins_lua(s)) {
        pl_buf_append_bytes(&s->text, pl_str(" \""));
        s->is_lua = true;
        s->depth = 1;
        return PL_STATEMENT_OPEN;
    }
    exact = is_exact(s);
    if (!exact)
        read_line(s, from);
    if (!exact && s->depth == 0)
        drop_semicolons(s);
    if (!takes_json(s))
        s->depth = 0;
    if (s->depth > 0)
        return PL_STATEMENT_OPEN;
    return s->text.len > 0 ? PL_STATEMENT_WHOLE : PL_STATEMENT_NOTHING;
}

void pl_statement_spell(struct pl_statement *s)
{
    struct pl_bytes word = verb_word(s, pl_buf_view(&s->text));
    const struct pl_verb *verb = verb_of(word);

    if (verb != NULL)
        memcpy(s->text.data + (word.data - s->text.data), verb->word, word.len);
    if (!is_exact(s))
        pl_syntax_spell(&s->text);
}

void pl_statement_clear(struct pl_statement *s)
{
    pl_buf_clear(&s->text);
    s->is_lua = false;
    s->depth = 0;
}

void pl_statement_deinit(struct pl_statement *s)
{
    pl_buf_deinit(&s->text);
}
