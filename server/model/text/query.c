/* SPDX-License-Identifier: MIT */
#include "model/text/query.h"

#include "model/text/stem.h"

#include <stdlib.h>

/* Compounds are common in prose, where their order says much less than that of an address or a version. */
enum { SIXTEENTHS_OF_COMPOUND = 2, SIXTEENTHS_OF_CODE = 8 };

struct pl_query_form {
    struct pl_bytes text;
    const struct pl_query_pattern *pattern;
    bool is_stem;
};

/* ---- tokens ----------------------------------------------------------------------------------------- */

struct token {
    enum pl_typed_role role;
    struct pl_bytes spelling;
    char note; /* an enum pl_typed_note, or 0 */
};

static bool take_token(struct pl_bytes *rest, struct token *out)
{
    const uint8_t *head = (const uint8_t *)rest->data;

    if (rest->len < 2 || head[0] > PL_TYPED_PHRASE_NEXT || head[1] == 0 || head[1] > PL_SPELLING_BYTES_MAX ||
        head[1] > rest->len - 2)
        return false;
    *out = (struct token){ .role = (enum pl_typed_role)head[0], .spelling = pl_bytes(head + 2, head[1]) };
    if (out->role == PL_TYPED_PHRASE_FIRST && head[1] > 1 &&
        (head[2] == PL_NOTE_SPELLING || head[2] == PL_NOTE_JOINED || head[2] == PL_NOTE_JOINED_PREFIX ||
         head[2] == PL_NOTE_COMPOUND || head[2] == PL_NOTE_CODE)) {
        out->note = (char)head[2];
        out->spelling = pl_bytes(head + 3, head[1] - 1U);
    }
    *rest = pl_bytes(rest->data + 2 + head[1], rest->len - 2 - head[1]);
    return true;
}

static int count_tokens(struct pl_bytes divided, uint32_t *out)
{
    struct token token, last = { .role = PL_TYPED_WORD };
    uint32_t count = 0;

    for (; divided.len > 0; last = token) {
        if (!take_token(&divided, &token) || !pl_bytes_is_utf8(token.spelling) ||
            ++count > PL_QUERY_TOKENS_MAX ||
            (token.role == PL_TYPED_PHRASE_NEXT && (last.role < PL_TYPED_PHRASE_FIRST || last.note != 0)) ||
            last.role == PL_TYPED_PREFIX)
            return PL_ECORRUPT;
    }
    *out = count;
    return 0;
}

/* ---- words ------------------------------------------------------------------------------------------ */

/* Each array has room for all tokens, and one more. */
struct opening {
    struct pl_text_query query;
    struct pl_arena *arena;
    bool match_all;
    struct pl_query_word *words;
    struct pl_query_form *forms; /* twice as many */
    const struct pl_query_pattern **prefixes;
    struct pl_bytes *phrase_words; /* of all phrases, one after another */
    uint32_t phrase_word_count;
    struct token spelling, joined; /* the notes for the next word */
    struct token runs[PL_QUERY_RUNS_MAX];
    uint32_t run_note_count, run_word_count;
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
    char lowered[2 * PL_SPELLING_BYTES_MAX], *end = lowered;
    const char *small;

    if (memchr(spelling->data, 'I', spelling->len) == NULL)
        return 0;
    small = pl_language_small_i(opening->query.fields->language) == 'i' ? "i" : "ı";
    for (const char *at = spelling->data; at < spelling->data + spelling->len; at++)
        end = *at == 'I' ? mempcpy(end, small, strlen(small)) : mempcpy(end, at, 1);
    *spelling = pl_arena_copy(opening->arena, pl_bytes_shortened(pl_bytes(lowered, (size_t)(end - lowered)),
                                                                 PL_SPELLING_BYTES_MAX));
    return spelling->data == NULL ? PL_ENOMEM : 0;
}

/* `wanted` has its spelling, its halves and the flags that the spelling does not decide. */
static int add_pattern(struct opening *opening, struct pl_query_word *word, struct pl_query_pattern wanted)
{
    struct pl_text_query *query = &opening->query;
    struct pl_bytes letters = wanted.spelling;
    struct pl_query_pattern *pattern;
    int32_t first;
    int rc;

    for (const struct pl_query_pattern *old = word->patterns; old != NULL; old = old->next)
        if (pl_bytes_equal(old->spelling, wanted.spelling) && old->is_prefix == wanted.is_prefix)
            return 0;
    pattern = pl_arena_alloc(opening->arena, sizeof *pattern);
    rc = pattern == NULL ? PL_ENOMEM : keep_form(opening->arena, letters, PL_LANGUAGE_NONE, &wanted.plain);
    if (rc == 0 && !word->is_exact)
        rc = keep_form(opening->arena, letters, query->fields->language, &wanted.stem);
    if (rc != 0)
        return rc;
    pl_unicode_decode(wanted.plain, 0, &first);
    wanted.is_unspaced = pl_word_is_unspaced_letter(first);
    wanted.suffix = pl_word_cut_suffix(&letters);
    wanted.word = (uint32_t)(word - opening->words);
    wanted.next = word->patterns;
    *pattern = wanted;
    word->patterns = pattern;
    query->pattern_count++;
    opening->forms[query->form_count++] = (struct pl_query_form){ pattern->plain, pattern, false };
    if (!word->is_exact)
        opening->forms[query->form_count++] = (struct pl_query_form){ pattern->stem, pattern, true };
    if (pattern->is_prefix)
        opening->prefixes[query->prefix_count++] = pattern;
    return 0;
}

/* A Korean keyboard shows the first consonant of the next syllable as the last of this one, until a vowel follows. */
static int add_open_syllable(struct opening *opening, struct pl_query_word *word)
{
    enum { JAMO_BYTES = 3, FINALS = 0x11A8, FINALS_END = 0x1200 };
    struct pl_bytes plain = word->patterns->plain;
    int32_t last = 0;

    if (plain.len > JAMO_BYTES)
        pl_unicode_decode(plain, plain.len - JAMO_BYTES, &last);
    if (last < FINALS || last >= FINALS_END)
        return 0;
    return add_pattern(opening, word,
                       (struct pl_query_pattern){ .spelling = pl_bytes(plain.data, plain.len - JAMO_BYTES),
                                                  .halves = PL_HALVES_OF_PREFIX,
                                                  .is_substitute = true });
}

static struct pl_query_word *find_or_add_word(struct opening *opening, struct token token)
{
    struct pl_query_word *word = opening->words, *end = word + opening->query.word_count;
    bool is_exact = token.role == PL_TYPED_EXACT, is_prefix = token.role == PL_TYPED_PREFIX;

    while (word < end &&
           (is_prefix || word->is_exact != is_exact || !pl_bytes_equal(word->spelling, token.spelling)))
        word++;
    if (word == end) {
        *word = (struct pl_query_word){ .spelling = token.spelling,
                                        .is_prefix = is_prefix,
                                        .is_exact = is_exact,
                                        .is_required = is_exact || opening->match_all };
        opening->query.word_count++;
    }
    word->repeats++;
    return word;
}

static int open_word(struct opening *opening, struct token token)
{
    struct pl_query_word *word = find_or_add_word(opening, token);
    struct pl_query_pattern own = { .spelling = opening->spelling.note != 0 ? opening->spelling.spelling
                                                                            : token.spelling,
                                    .halves = PL_HALVES_OF_WORD,
                                    .is_prefix = word->is_prefix };
    struct pl_query_pattern joined = { .spelling = opening->joined.spelling,
                                       .halves = PL_HALVES_OF_WORD,
                                       .is_prefix = opening->joined.note == PL_NOTE_JOINED_PREFIX,
                                       .is_substitute = true };
    int rc = add_pattern(opening, word, own);

    if (rc == 0 && word->is_prefix)
        rc = add_open_syllable(opening, word);
    if (rc == 0 && opening->joined.note != 0)
        rc = add_pattern(opening, word, joined);
    opening->spelling.note = opening->joined.note = 0;
    return rc;
}

/* ---- phrases and runs ------------------------------------------------------------------------------- */

static int open_phrase_word(struct opening *opening, struct token token)
{
    struct pl_phrases *phrases = &opening->query.phrases;
    struct pl_bytes *word = &opening->phrase_words[opening->phrase_word_count++];
    struct pl_phrase *phrase = &phrases->list[phrases->count];

    if (token.role == PL_TYPED_PHRASE_FIRST)
        *phrase = (struct pl_phrase){ .words = word, .count = 1 };
    else if (phrase->count == 1) /* only a second word makes it a phrase */
        phrases->list[phrases->count++].count++;
    else
        phrase[-1].count++;
    return keep_form(opening->arena, token.spelling, PL_LANGUAGE_NONE, word);
}

/* Add the bits of the words that are that part. A clitic has no word. False: no bit is left. */
static bool add_run_bits(struct opening *opening, struct pl_bytes plain, uint16_t *bits)
{
    for (uint32_t i = 0; i < opening->query.form_count; i++) {
        const struct pl_query_form *form = &opening->forms[i];
        struct pl_query_word *word = &opening->words[form->pattern->word];

        if (form->is_stem || form->pattern->is_substitute || word->is_exact ||
            !pl_bytes_equal(form->text, plain))
            continue;
        if (word->run_bit == 0 && opening->run_word_count == PL_QUERY_RUNS_MAX)
            return false;
        if (word->run_bit == 0)
            word->run_bit = (uint16_t)(1 << opening->run_word_count++);
        *bits |= word->run_bit;
    }
    return true;
}

static int open_run(struct opening *opening, struct token note, struct pl_query_run *run)
{
    struct pl_phrases *phrases = &opening->query.phrases;
    struct pl_bytes *words = pl_arena_zalloc(opening->arena, note.spelling.len, sizeof *words);
    const char *at = note.spelling.data, *end = at + note.spelling.len;
    uint32_t count = 0;

    *run = (struct pl_query_run){ .phrase = &phrases->list[phrases->count],
                                  .sixteenths = note.note == PL_NOTE_CODE ? SIXTEENTHS_OF_CODE
                                                                          : SIXTEENTHS_OF_COMPOUND };
    for (; words != NULL && at < end && *at != ' '; count++) {
        const char *space = memchr(at, ' ', (size_t)(end - at));

        if (keep_form(opening->arena, pl_bytes(at, (size_t)((space == NULL ? end : space) - at)),
                      PL_LANGUAGE_NONE, &words[count]) != 0)
            return PL_ENOMEM;
        if (!add_run_bits(opening, words[count], &run->word_bits))
            break;
        at = space == NULL ? end : space + 1;
    }
    if (count > 1 && run->word_bits != 0) {
        phrases->list[phrases->count++] = (struct pl_phrase){ .words = words, .count = count };
        opening->query.run_count++;
    }
    return words == NULL ? PL_ENOMEM : 0;
}

static int open_runs(struct opening *opening)
{
    struct pl_query_run *runs = pl_arena_zalloc(opening->arena, opening->run_note_count + 1, sizeof *runs);
    int rc = runs == NULL ? PL_ENOMEM : 0;

    opening->query.runs = runs;
    opening->query.required_count = opening->query.phrases.count;
    for (uint32_t i = 0; i < opening->run_note_count && rc == 0; i++)
        rc = open_run(opening, opening->runs[i], &runs[opening->query.run_count]);
    return rc;
}

/* ---- opening ---------------------------------------------------------------------------------------- */

static int open_token(struct opening *opening, struct token token)
{
    int rc = lower_capital_i(opening, &token.spelling);

    if (rc != 0)
        return rc;
    if (token.note == 0)
        return token.role < PL_TYPED_PHRASE_FIRST ? open_word(opening, token)
                                                  : open_phrase_word(opening, token);
    if (token.note == PL_NOTE_SPELLING)
        opening->spelling = token;
    else if (token.note == PL_NOTE_JOINED || token.note == PL_NOTE_JOINED_PREFIX)
        opening->joined = token;
    else if (opening->run_note_count < PL_QUERY_RUNS_MAX)
        opening->runs[opening->run_note_count++] = token;
    return 0;
}

static int compare_texts(const struct pl_query_form *first, const struct pl_query_form *second)
{
    return first->is_stem != second->is_stem ? first->is_stem - second->is_stem
                                             : pl_bytes_compare(first->text, second->text);
}

static int compare_forms(const void *a, const void *b)
{
    const struct pl_query_form *first = a, *second = b;
    int order = compare_texts(first, second);

    return order != 0 ? order : (int)first->pattern->word - (int)second->pattern->word;
}

int pl_text_query_open(struct pl_bytes divided, const struct pl_text_fields *fields, bool match_all,
                       struct pl_arena *arena, struct pl_text_query *out)
{
    struct opening opening = { .query.fields = fields, .arena = arena, .match_all = match_all };
    struct pl_text_query *query = &opening.query;
    struct token token;
    uint32_t count;
    int rc = count_tokens(divided, &count);

    if (rc != 0)
        return rc;
    count++;
    query->words = opening.words = pl_arena_zalloc(arena, count, sizeof *opening.words);
    query->forms = opening.forms = pl_arena_zalloc(arena, count, 2 * sizeof *opening.forms);
    query->prefixes = opening.prefixes = pl_arena_zalloc(arena, count, sizeof(struct pl_query_pattern *));
    query->phrases.list = pl_arena_zalloc(arena, count, sizeof *query->phrases.list);
    opening.phrase_words = pl_arena_zalloc(arena, count, sizeof *opening.phrase_words);
    if (opening.words == NULL || opening.forms == NULL || opening.prefixes == NULL ||
        query->phrases.list == NULL || opening.phrase_words == NULL)
        return PL_ENOMEM;
    while (rc == 0 && take_token(&divided, &token))
        rc = open_token(&opening, token);
    if (rc == 0)
        rc = open_runs(&opening);
    if (rc == 0)
        rc = pl_phrases_build(&query->phrases, arena);
    if (rc != 0)
        return rc;
    qsort(opening.forms, query->form_count, sizeof *opening.forms, compare_forms);
    *out = *query;
    return 0;
}

/* ---- matching --------------------------------------------------------------------------------------- */

static bool is_begun(const struct pl_query_pattern *pattern, struct pl_bytes plain)
{
    int32_t c;

    if (!pattern->is_prefix || !pl_bytes_has_prefix(plain, pattern->plain))
        return false;
    for (size_t at = pattern->plain.len, len;
         pattern->is_unspaced && (len = pl_unicode_decode(plain, at, &c)) > 0; at += len)
        if (!pl_unicode_is_attached(c))
            return false;
    return true;
}

struct pl_occurrence pl_query_pattern_match(const struct pl_query_pattern *pattern, struct pl_bytes spelling,
                                            struct pl_bytes plain, bool has_stem)
{
    enum pl_word_suffix suffix = pl_word_cut_suffix(&spelling);
    bool is_joined = suffix == PL_SUFFIX_JOINED, is_equal = pl_bytes_equal(plain, pattern->plain);
    struct pl_occurrence occurrence = { .halves =
                                            is_equal || has_stem ? pattern->halves : PL_HALVES_OF_PREFIX,
                                        .likeness = has_stem && !is_equal ? PL_LIKE_STEM : PL_LIKE_TYPED };

    if (!(is_equal || has_stem || is_begun(pattern, plain)) || (is_joined && pattern->stem.len == 0))
        return (struct pl_occurrence){ 0 };
    if ((is_joined ? PL_SUFFIX_NONE : suffix) != pattern->suffix)
        occurrence.likeness = PL_LIKE_OTHER_NAME;
    else if (is_joined || pattern->is_substitute)
        occurrence.likeness = PL_LIKE_JOINED;
    return occurrence;
}

/* The first form that is not before `wanted`. */
static const struct pl_query_form *seek_form(const struct pl_text_query *query,
                                             const struct pl_query_form *wanted)
{
    uint32_t low = 0, high = query->form_count;

    while (low < high) {
        uint32_t middle = (low + high) / 2;

        if (compare_texts(&query->forms[middle], wanted) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return query->forms + low;
}

/* Returns the number of matches that it has written. */
static uint32_t try_pattern(const struct pl_query_pattern *pattern, const struct pl_word *word,
                            struct pl_bytes plain, bool has_stem, struct pl_word_match *out)
{
    *out = (struct pl_word_match){ pattern->word,
                                   pl_query_pattern_match(pattern, word->spelling, plain, has_stem) };
    return out->occurrence.halves != 0;
}

int pl_text_query_match(const struct pl_text_query *query, const struct pl_word *word, uint32_t count_max,
                        struct pl_word_match *out)
{
    struct pl_word_form plain_form, stem_form;
    struct pl_query_form plain = { .text = pl_word_plain_view(word, &plain_form) },
                         stem = { .is_stem = true };
    const struct pl_query_form *form, *end = query->forms + query->form_count;
    int rc = pl_word_stem(word->spelling, query->fields->language, &stem_form);
    uint32_t count = 0;

    if (rc != 0)
        return rc;
    stem.text = pl_word_form_view(&stem_form);
    for (form = seek_form(query, &stem); count < count_max && form < end && compare_texts(form, &stem) == 0;
         form++)
        count += try_pattern(form->pattern, word, plain.text, true, out + count);
    for (form = seek_form(query, &plain); count < count_max && form < end && compare_texts(form, &plain) == 0;
         form++)
        if (!pl_bytes_equal(form->pattern->stem, stem.text))
            count += try_pattern(form->pattern, word, plain.text, false, out + count);
    for (uint32_t i = 0; count < count_max && i < query->prefix_count; i++)
        if (plain.text.len > query->prefixes[i]->plain.len &&
            !pl_bytes_equal(query->prefixes[i]->stem, stem.text))
            count += try_pattern(query->prefixes[i], word, plain.text, false, out + count);
    return (int)count;
}
