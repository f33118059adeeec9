/* SPDX-License-Identifier: MIT */
#include "model/text/query.h"

#include "model/text/stem.h"

#include <stdlib.h>

/*
 * A divided query is a row of tokens:  role u8 ▸ length u8 ▸ spelling
 *
 * A phrase has its words as EXACT_WORD, which are scored, and then again as the sequence that an item must have.
 * The language is unknown when a query is divided, so the spelling of a scored word keeps a capital I.
 */
enum role { WORD, PREFIX_WORD, EXACT_WORD, PHRASE_FIRST, PHRASE_NEXT };

/* No text within the limit has more. It also keeps a score within 63 bits. */
enum { TOKENS_MAX = 1 << 15 };

struct pl_query_form {
    struct pl_bytes text;
    uint32_t word;
    bool is_stem;
};

/* ---- dividing --------------------------------------------------------------------------------------- */

/* Split `*rest` at its first double quotation mark. False if it has none. */
static bool split_at_mark(struct pl_bytes *rest, struct pl_bytes *before)
{
    static const char *const marks[] = { "\"", "“", "”", "„", "‟", "«", "»", "＂" };

    for (size_t at = 0; at < rest->len; at++) {
        struct pl_bytes tail = pl_bytes(rest->data + at, rest->len - at);

        for (size_t i = 0; i < sizeof marks / sizeof *marks; i++) {
            if (tail.data[0] != marks[i][0] || !pl_bytes_has_prefix(tail, pl_str(marks[i])))
                continue;
            *before = pl_bytes(rest->data, at);
            *rest = pl_bytes(tail.data + strlen(marks[i]), tail.len - strlen(marks[i]));
            return true;
        }
    }
    return false;
}

static void add_token(struct pl_buf *out, enum role role, struct pl_bytes spelling)
{
    pl_buf_append_byte(out, (uint8_t)role);
    pl_buf_append_byte(out, (uint8_t)spelling.len);
    pl_buf_append_bytes(out, spelling);
}

/* A pair takes the place of its two characters, so only a character that stands alone remains. */
static void add_words(struct pl_buf *out, struct pl_bytes text, enum role role, bool ends_query)
{
    size_t last_at = out->len, before_last_at = out->len;
    bool ends_with_word = false;
    struct pl_words words;
    struct pl_word word;

    for (pl_words_init_with_i(&words, text, 'I'); pl_words_take(&words, &word);) {
        if (word.kind == PL_WORD_PAIR)
            out->len = before_last_at;
        before_last_at = last_at;
        last_at = out->len;
        add_token(out, role, word.spelling);
        if (word.kind == PL_WORD_PAIR)
            last_at = out->len;
        ends_with_word = word.kind == PL_WORD_SPACED && word.end == text.len;
    }
    if (ends_query && ends_with_word && !out->failed)
        out->data[last_at] = PREFIX_WORD;
}

static void add_phrase(struct pl_buf *out, struct pl_bytes text)
{
    enum role role = PHRASE_FIRST;
    struct pl_words words;
    struct pl_word word;

    add_words(out, text, EXACT_WORD, false);
    for (pl_words_init(&words, text); pl_words_take(&words, &word); role = PHRASE_NEXT)
        if (word.kind != PL_WORD_PAIR)
            add_token(out, role, word.spelling);
}

int pl_text_query_divide(struct pl_bytes text, struct pl_arena *arena, struct pl_bytes *out,
                         struct pl_reason *why)
{
    struct pl_bytes rest = text, before, phrase, divided = pl_str("");
    struct pl_buf tokens = { 0 };
    bool failed;

    if (text.len > PL_TEXT_QUERY_BYTES_MAX)
        return pl_reason_set(why, PL_EINVALID, "the text of a search can have at most %d bytes, but has %zu",
                             PL_TEXT_QUERY_BYTES_MAX, text.len);
    for (; split_at_mark(&rest, &before) && split_at_mark(&rest, &phrase); text = rest) {
        add_words(&tokens, before, WORD, false);
        add_phrase(&tokens, phrase);
    }
    add_words(&tokens, text, WORD, true);
    if (tokens.len > 0)
        divided = pl_arena_copy(arena, pl_buf_view(&tokens));
    failed = tokens.failed || divided.data == NULL;
    pl_buf_deinit(&tokens);
    if (failed)
        return PL_ENOMEM;
    *out = divided;
    return 0;
}

/* ---- opening ---------------------------------------------------------------------------------------- */

struct token {
    enum role role;
    struct pl_bytes spelling;
};

static bool take_token(struct pl_bytes *rest, struct token *out)
{
    const uint8_t *head = (const uint8_t *)rest->data;

    if (rest->len < 2 || head[0] > PHRASE_NEXT || head[1] == 0 || head[1] > PL_SPELLING_BYTES_MAX ||
        head[1] > rest->len - 2)
        return false;
    *out = (struct token){ .role = (enum role)head[0], .spelling = pl_bytes(head + 2, head[1]) };
    *rest = pl_bytes(rest->data + 2 + head[1], rest->len - 2 - head[1]);
    return true;
}

static int count_tokens(struct pl_bytes divided, uint32_t *out)
{
    struct token token, last = { .role = WORD };
    uint32_t count = 0;

    for (; divided.len > 0; last = token) {
        if (!take_token(&divided, &token) || !pl_bytes_is_utf8(token.spelling) || ++count > TOKENS_MAX ||
            (token.role == PHRASE_NEXT && last.role < PHRASE_FIRST) || last.role == PREFIX_WORD)
            return PL_ECORRUPT;
    }
    *out = count;
    return 0;
}

/* Each array has room for all tokens. */
struct opening {
    struct pl_text_query query;
    struct pl_arena *arena;
    bool match_all;
    struct pl_query_word *words;
    struct pl_query_form *forms; /* twice as many */
    struct pl_query_phrase *phrases;
    struct pl_bytes *phrase_words; /* of all phrases, one after another */
    uint32_t *fallbacks;
    uint32_t phrase_word_count;
};

static int keep_form(struct pl_arena *arena, struct pl_bytes spelling, uint8_t language, struct pl_bytes *out)
{
    struct pl_word_form form;
    int rc = pl_word_stem(spelling, language, &form);

    if (rc != 0)
        return rc;
    *out = pl_arena_copy(arena, pl_word_form_view(&form));
    return out->data == NULL ? PL_ENOMEM : 0;
}

static int lower_capital_i(struct opening *opening, struct pl_bytes *spelling)
{
    const char *small = pl_language_small_i(opening->query.fields->language) == 'i' ? "i" : "ı";
    char lowered[2 * PL_SPELLING_BYTES_MAX], *end = lowered;

    if (memchr(spelling->data, 'I', spelling->len) == NULL)
        return 0;
    for (const char *at = spelling->data; at < spelling->data + spelling->len; at++)
        end = *at == 'I' ? mempcpy(end, small, strlen(small)) : mempcpy(end, at, 1);
    *spelling = pl_arena_copy(opening->arena, pl_bytes_shortened(pl_bytes(lowered, (size_t)(end - lowered)),
                                                                 PL_SPELLING_BYTES_MAX));
    return spelling->data == NULL ? PL_ENOMEM : 0;
}

static int open_word(struct opening *opening, struct token token)
{
    struct pl_text_query *query = &opening->query;
    struct pl_query_word *word = opening->words;
    bool is_exact = token.role == EXACT_WORD;
    int rc = lower_capital_i(opening, &token.spelling);

    if (rc != 0)
        return rc;
    for (; word < opening->words + query->word_count; word++) {
        if (token.role != PREFIX_WORD && (word->stem.len == 0) == is_exact &&
            pl_bytes_equal(word->spelling, token.spelling)) {
            word->repeats++;
            return 0;
        }
    }
    *word = (struct pl_query_word){ .spelling = token.spelling,
                                    .repeats = 1,
                                    .is_prefix = token.role == PREFIX_WORD,
                                    .is_required = is_exact || opening->match_all };
    rc = keep_form(opening->arena, word->spelling, PL_LANGUAGE_NONE, &word->plain);
    if (rc == 0 && !is_exact)
        rc = keep_form(opening->arena, word->spelling, query->fields->language, &word->stem);
    if (rc != 0)
        return rc;
    opening->forms[query->form_count++] = (struct pl_query_form){ word->plain, query->word_count, false };
    if (!is_exact)
        opening->forms[query->form_count++] = (struct pl_query_form){ word->stem, query->word_count, true };
    if (word->is_prefix)
        query->prefix = word;
    query->word_count++;
    return 0;
}

static int open_phrase_word(struct opening *opening, struct token token)
{
    uint32_t at = opening->phrase_word_count++, *phrase_count = &opening->query.phrase_count;
    int rc = keep_form(opening->arena, token.spelling, PL_LANGUAGE_NONE, &opening->phrase_words[at]);
    struct pl_query_phrase *phrase = &opening->phrases[*phrase_count];

    if (rc != 0)
        return rc;
    if (token.role == PHRASE_FIRST) {
        *phrase = (struct pl_query_phrase){ opening->phrase_words + at, opening->fallbacks + at, 1 };
        return 0;
    }
    if (phrase->count == 1) /* only a second word makes it a phrase */
        ++*phrase_count;
    else
        phrase--;
    opening->fallbacks[at] = pl_phrase_advance(phrase, opening->fallbacks[at - 1], opening->phrase_words[at]);
    phrase->count++;
    return 0;
}

static int compare_forms(const void *a, const void *b)
{
    const struct pl_query_form *first = a, *second = b;

    return first->is_stem != second->is_stem ? first->is_stem - second->is_stem
                                             : pl_bytes_compare(first->text, second->text);
}

int pl_text_query_open(struct pl_bytes divided, const struct pl_text_fields *fields, bool match_all,
                       struct pl_arena *arena, struct pl_text_query *out)
{
    struct opening opening = { .arena = arena, .match_all = match_all };
    struct token token;
    uint32_t count;
    int rc = count_tokens(divided, &count);

    if (rc != 0)
        return rc;
    count++;
    opening.words = pl_arena_zalloc(arena, count, sizeof *opening.words);
    opening.forms = pl_arena_zalloc(arena, count, 2 * sizeof *opening.forms);
    opening.phrases = pl_arena_zalloc(arena, count, sizeof *opening.phrases);
    opening.phrase_words = pl_arena_zalloc(arena, count, sizeof *opening.phrase_words);
    opening.fallbacks = pl_arena_zalloc(arena, count, sizeof *opening.fallbacks);
    if (opening.words == NULL || opening.forms == NULL || opening.phrases == NULL ||
        opening.phrase_words == NULL || opening.fallbacks == NULL)
        return PL_ENOMEM;
    opening.query = (struct pl_text_query){
        .fields = fields, .words = opening.words, .phrases = opening.phrases, .forms = opening.forms
    };
    while (rc == 0 && take_token(&divided, &token))
        rc = token.role < PHRASE_FIRST ? open_word(&opening, token) : open_phrase_word(&opening, token);
    if (rc != 0)
        return rc;
    qsort(opening.forms, opening.query.form_count, sizeof *opening.forms, compare_forms);
    *out = opening.query;
    return 0;
}

/* ---- matching --------------------------------------------------------------------------------------- */

uint32_t pl_phrase_advance(const struct pl_query_phrase *phrase, uint32_t matched, struct pl_bytes plain)
{
    while (!pl_bytes_equal(phrase->words[matched], plain)) {
        if (matched == 0)
            return 0;
        matched = phrase->fallbacks[matched - 1];
    }
    return matched + 1;
}

/* The position of the first form that is not before `wanted`. */
static uint32_t seek_form(const struct pl_text_query *query, const struct pl_query_form *wanted)
{
    uint32_t low = 0, high = query->form_count;

    while (low < high) {
        uint32_t middle = (low + high) / 2;

        if (compare_forms(&query->forms[middle], wanted) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

int pl_text_query_match(const struct pl_text_query *query, const struct pl_word *word,
                        struct pl_word_match *out)
{
    const struct pl_query_word *prefix = query->prefix;
    struct pl_word_form plain_form, stem_form;
    struct pl_query_form plain = { .text = pl_word_plain_view(word, &plain_form) },
                         stem = { .is_stem = true };
    int count = 0, rc = pl_word_stem(word->spelling, query->fields->language, &stem_form);
    const struct pl_query_form *form, *end = query->forms + query->form_count;

    if (rc != 0)
        return rc;
    stem.text = pl_word_form_view(&stem_form);
    for (form = query->forms + seek_form(query, &stem); form < end && compare_forms(form, &stem) == 0; form++)
        out[count++] = (struct pl_word_match){ form->word, PL_HALVES_OF_WORD };
    for (form = query->forms + seek_form(query, &plain); form < end && compare_forms(form, &plain) == 0;
         form++)
        if (!pl_bytes_equal(query->words[form->word].stem, stem.text))
            out[count++] = (struct pl_word_match){ form->word, PL_HALVES_OF_WORD };
    if (prefix != NULL && plain.text.len > prefix->plain.len &&
        pl_bytes_has_prefix(plain.text, prefix->plain) && !pl_bytes_equal(prefix->stem, stem.text))
        out[count++] = (struct pl_word_match){ (uint32_t)(prefix - query->words), PL_HALVES_OF_PREFIX };
    return count;
}
