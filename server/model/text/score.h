/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_TEXT_SCORE_H
#define PL_MODEL_TEXT_SCORE_H

#include "model/text/query.h"

/**
 * BM25, with k1 = 2 and b = 0.75. An item with all the words also gets the sum of idf × (k1 + 1), and each run that it has adds a
 * part of its words' idf. A word counts less if the item does not have it as it was typed.
 *
 * A score's parts are added as integers. So their order does not matter, and every replica gets the same bits, from an index or
 * from the item alone.
 */

/** About the items that meet a search's condition. Those of several groups are added member by member. */
struct pl_text_statistics {
    uint64_t item_count;   /* N. An item without words does not count */
    uint64_t total_length; /* the weighted number of their words */
    uint64_t *matches;     /* n, for each of the query's `word_count` words */
};

/**
 * Score one item. Returns 1 for a hit, 0 if it lacks a phrase or the words that it needs, or PL_ENOMEM. The statistics need not
 * include the item, and any numbers in them give a finite score.
 */
int pl_text_score_item(const struct pl_text_query *query, const struct pl_text_statistics *statistics,
                       struct pl_item item, double *score);

/**
 * Read an item for what an index cannot tell. False if it lacks one of the required phrases. Otherwise the bonus of each run that it
 * has is added to `*units`.
 */
bool pl_text_check_phrases(const struct pl_text_query *query, const struct pl_text_statistics *statistics,
                           struct pl_item item, int64_t *units);

/* ---- the formula, for an index ---- */

#define PL_BM25_K1     2.0
#define PL_BM25_B      0.75
#define PL_SCORE_UNITS 0x1p40 /* in a score of 1 */

struct pl_word_scorer {
    double units_max; /* repeats × idf × (k1 + 1), which no frequency reaches */
    double per_length;
};

struct pl_word_scorer pl_word_scorer(const struct pl_text_statistics *statistics, uint64_t matches,
                                     uint32_t repeats);

/** The occurrences of one word in one item. It begins as zeroes. */
struct pl_frequency {
    uint32_t halves : 30;
    uint32_t likeness : 2; /* the best enum pl_likeness among them */
};

/** Joined forms and other names count only if the item has nothing better, so that no place in a text counts twice. */
static inline void pl_frequency_add(struct pl_frequency *frequency, struct pl_occurrence occurrence,
                                    uint32_t count)
{
    if (occurrence.likeness > frequency->likeness) {
        if (frequency->likeness < PL_LIKE_STEM)
            frequency->halves = 0;
        frequency->likeness = occurrence.likeness;
    }
    if (occurrence.likeness >= PL_LIKE_STEM || occurrence.likeness == frequency->likeness)
        frequency->halves += occurrence.halves * count;
}

/** What one word adds to the score of an item that has it. Another form loses just enough to decide between equal items. */
static inline int64_t pl_word_units(struct pl_word_scorer scorer, struct pl_frequency occurrences,
                                    uint32_t length)
{
    double frequency = occurrences.halves * 0.5;
    int64_t units = (int64_t)(scorer.units_max * frequency /
                              (frequency + PL_BM25_K1 * (1 - PL_BM25_B) + scorer.per_length * length));

    if (occurrences.likeness == PL_LIKE_TYPED)
        return units;
    return occurrences.likeness == PL_LIKE_OTHER_NAME ? units / 4 : units - units / 128;
}

/** The bonus of a run. */
int64_t pl_run_units(const struct pl_text_query *query, const struct pl_text_statistics *statistics,
                     const struct pl_query_run *run);

static inline double pl_score_of_units(int64_t units)
{
    return (double)units / PL_SCORE_UNITS;
}

#endif
