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

int64_t pl_run_units(const struct pl_text_query *query, const struct pl_text_statistics *statistics,
                     const struct pl_query_run *run)
{
    int64_t units = 0;

    for (uint32_t i = 0; i < query->word_count; i++)
        if ((query->words[i].run_bit & run->word_bits) != 0)
            units +=
                (int64_t)(pl_word_scorer(statistics, statistics->matches[i], 1).units_max / (PL_BM25_K1 + 1));
    return units / 16 * run->sixteenths;
}

/* ---- phrases ---------------------------------------------------------------------------------------- */

/* The phrases that an item has not shown yet, by their states. */
struct missing {
    uint32_t count;
    uint8_t bits[PL_QUERY_STATES_MAX / 8 + 1];
};

static bool is_missing(const struct missing *missing, uint32_t state)
{
    return missing->bits[state / 8] >> state % 8 & 1;
}

static void flip(struct missing *missing, uint32_t state)
{
    missing->count += is_missing(missing, state) ? UINT32_MAX : 1;
    missing->bits[state / 8] ^= (uint8_t)(1 << state % 8);
}

/* A phrase is found together with the shorter ones that it ends with, so each is visited once. */
static void find_phrases(const struct pl_phrases *phrases, struct pl_bytes text, struct missing *missing)
{
    const struct pl_phrase_state *states = phrases->states;
    struct pl_word_form form;
    struct pl_words words;
    struct pl_word word;
    uint32_t state = 0;

    for (pl_words_init(&words, text); missing->count > 0;) {
        if (state == 0 && phrases->count == 1)
            pl_words_skip_toward(&words, phrases->list->words[0]);
        if (!pl_words_take(&words, &word))
            return;
        if (pl_word_is_repetition(&word))
            continue;
        state = pl_phrases_advance(phrases, state, pl_word_plain_view(&word, &form));
        for (uint32_t found = states[state].complete; is_missing(missing, found);
             found = states[states[found].fallback].complete)
            flip(missing, found);
    }
}

bool pl_text_check_phrases(const struct pl_text_query *query, const struct pl_text_statistics *statistics,
                           struct pl_item item, int64_t *units)
{
    const struct pl_phrases *phrases = &query->phrases;
    struct missing missing;

    missing.count = 0;
    memset(missing.bits, 0, phrases->state_count / 8 + 1);
    for (uint32_t i = 0; i < phrases->count; i++)
        if (!is_missing(&missing, phrases->list[i].state))
            flip(&missing, phrases->list[i].state);
    for (uint32_t i = 0; i < query->fields->count && missing.count > 0; i++) {
        struct pl_text_strings strings = pl_text_strings_of(item, query->fields->list[i].name);

        for (struct pl_bytes text; pl_text_strings_take(&strings, &text);)
            find_phrases(phrases, text, &missing);
    }
    for (uint32_t i = 0; i < query->required_count; i++)
        if (is_missing(&missing, phrases->list[i].state))
            return false;
    for (const struct pl_query_run *run = query->runs; run < query->runs + query->run_count; run++)
        if (!is_missing(&missing, run->phrase->state))
            *units += pl_run_units(query, statistics, run);
    return true;
}

/* ---- one item --------------------------------------------------------------------------------------- */

struct tally {
    uint32_t length;
    int64_t run_units;
    struct pl_frequency *frequencies; /* for each word of the query */
    struct pl_word_match *matches;    /* scratch */
};

static int tally_string(const struct pl_text_query *query, struct pl_bytes text, uint32_t weight,
                        struct tally *tally)
{
    struct pl_words words;
    struct pl_word word;

    pl_words_init_with_i(&words, text, pl_language_small_i(query->fields->language));
    while (pl_words_take(&words, &word)) {
        int count = pl_text_query_match(query, &word, query->pattern_count, tally->matches);

        if (count < 0)
            return count;
        for (int i = 0; i < count; i++)
            pl_frequency_add(&tally->frequencies[tally->matches[i].word], tally->matches[i].occurrence,
                             weight);
        tally->length += pl_word_is_repetition(&word) ? 0 : weight;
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
    int64_t units = tally->run_units, bonus = 0;
    uint32_t found = 0;

    for (uint32_t i = 0; i < query->word_count; i++) {
        struct pl_word_scorer scorer;

        if (tally->frequencies[i].halves == 0 && query->words[i].is_required)
            return false;
        if (tally->frequencies[i].halves == 0)
            continue;
        scorer = pl_word_scorer(statistics, statistics->matches[i], query->words[i].repeats);
        units += pl_word_units(scorer, tally->frequencies[i], tally->length);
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

    if (query->word_count == 0 || !pl_text_check_phrases(query, statistics, item, &tally.run_units))
        return 0;
    tally.frequencies = calloc(query->word_count, sizeof *tally.frequencies);
    tally.matches = calloc(query->pattern_count, sizeof *tally.matches);
    rc = tally.frequencies == NULL || tally.matches == NULL ? PL_ENOMEM : tally_item(query, item, &tally);
    if (rc == 0)
        rc = score_tally(query, statistics, &tally, score);
    free(tally.frequencies);
    free(tally.matches);
    return rc;
}
