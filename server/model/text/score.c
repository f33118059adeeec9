/* SPDX-License-Identifier: MIT */
#include "model/text/score.h"

#include "model/text/stem.h"

#include <math.h>
#include <stdlib.h>

/* A cursor's statistics come from a client, and a migrated item is in none. So they are made plausible first. */
struct pl_word_scorer pl_word_scorer(const struct pl_text_statistics *statistics, uint64_t matches,
                                     uint32_t repeats)
{
    double items = fmin((double)statistics->item_count, 0x1p40), n = fmin((double)matches, items);
    double mean_length = items > 0 ? fmax((double)statistics->total_length / items, 1) : 1;
    double idf = log(1 + (items - n + 0.5) / (n + 0.5));

    return (struct pl_word_scorer){ .units_max = repeats * idf * (PL_BM25_K1 + 1) * PL_SCORE_UNITS,
                                    .per_length = PL_BM25_K1 * PL_BM25_B / mean_length };
}

/* ---- phrases ---------------------------------------------------------------------------------------- */

static bool string_has_phrase(const struct pl_query_phrase *phrase, struct pl_bytes text)
{
    struct pl_word_form form;
    struct pl_words words;
    struct pl_word word;
    uint32_t matched = 0;

    for (pl_words_init(&words, text); matched < phrase->count;) {
        if (matched == 0)
            pl_words_skip_toward(&words, phrase->words[0]);
        if (!pl_words_take(&words, &word))
            return false;
        if (word.kind != PL_WORD_PAIR)
            matched = pl_phrase_advance(phrase, matched, pl_word_plain_view(&word, &form));
    }
    return true;
}

static bool has_phrase(const struct pl_text_fields *fields, const struct pl_query_phrase *phrase,
                       struct pl_item item)
{
    for (uint32_t i = 0; i < fields->count; i++) {
        struct pl_text_strings strings = pl_text_strings_of(item, fields->list[i].name);

        for (struct pl_bytes text; pl_text_strings_take(&strings, &text);)
            if (string_has_phrase(phrase, text))
                return true;
    }
    return false;
}

bool pl_text_has_phrases(const struct pl_text_query *query, struct pl_item item)
{
    for (uint32_t i = 0; i < query->phrase_count; i++)
        if (!has_phrase(query->fields, &query->phrases[i], item))
            return false;
    return true;
}

/* ---- one item --------------------------------------------------------------------------------------- */

struct tally {
    uint32_t length;
    uint32_t *halves;              /* for each word of the query */
    struct pl_word_match *matches; /* scratch */
};

static int tally_string(const struct pl_text_query *query, struct pl_bytes text, uint32_t weight,
                        struct tally *tally)
{
    struct pl_words words;
    struct pl_word word;

    pl_words_init_with_i(&words, text, pl_language_small_i(query->fields->language));
    while (pl_words_take(&words, &word)) {
        int count = pl_text_query_match(query, &word, tally->matches);

        if (count < 0)
            return count;
        for (int i = 0; i < count; i++)
            tally->halves[tally->matches[i].word] += weight * tally->matches[i].halves;
        tally->length += word.kind == PL_WORD_PAIR ? 0 : weight;
    }
    return 0;
}

static int tally_item(const struct pl_text_query *query, struct pl_item item, struct tally *tally)
{
    int rc = 0;

    for (uint32_t i = 0; i < query->fields->count; i++) {
        const struct pl_text_field *field = &query->fields->list[i];
        struct pl_text_strings strings = pl_text_strings_of(item, field->name);

        for (struct pl_bytes text; rc == 0 && pl_text_strings_take(&strings, &text);)
            rc = tally_string(query, text, field->weight, tally);
    }
    return rc;
}

static bool score_tally(const struct pl_text_query *query, const struct pl_text_statistics *statistics,
                        const struct tally *tally, double *score)
{
    int64_t units = 0, bonus = 0;
    uint32_t found = 0;

    for (uint32_t i = 0; i < query->word_count; i++) {
        struct pl_word_scorer scorer;

        if (tally->halves[i] == 0 && query->words[i].is_required)
            return false;
        if (tally->halves[i] == 0)
            continue;
        scorer = pl_word_scorer(statistics, statistics->matches[i], query->words[i].repeats);
        units += pl_word_units(scorer, tally->halves[i], tally->length);
        bonus += (int64_t)scorer.units_max;
        found++;
    }
    if (found > 0)
        *score = pl_score_of_units(found == query->word_count ? units + bonus : units);
    return found > 0;
}

int pl_text_score_item(const struct pl_text_query *query, const struct pl_text_statistics *statistics,
                       struct pl_item item, double *score)
{
    struct tally tally = { 0 };
    int rc;

    if (query->word_count == 0 || !pl_text_has_phrases(query, item))
        return 0;
    tally.halves = calloc(query->word_count, sizeof *tally.halves);
    tally.matches = calloc(query->word_count, sizeof *tally.matches);
    rc = tally.halves == NULL || tally.matches == NULL ? PL_ENOMEM : tally_item(query, item, &tally);
    if (rc == 0)
        rc = score_tally(query, statistics, &tally, score);
    free(tally.halves);
    free(tally.matches);
    return rc;
}
