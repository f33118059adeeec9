/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_TEXT_SCORE_H
#define PL_MODEL_TEXT_SCORE_H

#include "model/text/query.h"

/**
 * BM25, with k1 = 2 and b = 0.75. An item with all the words also gets the sum of idf × (k1 + 1).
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

/** True if the item has each of the query's phrases. An index cannot tell that. */
bool pl_text_has_phrases(const struct pl_text_query *query, struct pl_item item);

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

/** What one word adds to the score of an item. `halves` is not 0. */
static inline int64_t pl_word_units(struct pl_word_scorer scorer, uint32_t halves, uint32_t length)
{
    double frequency = halves * 0.5;

    return (int64_t)(scorer.units_max * frequency /
                     (frequency + PL_BM25_K1 * (1 - PL_BM25_B) + scorer.per_length * length));
}

static inline double pl_score_of_units(int64_t units)
{
    return (double)units / PL_SCORE_UNITS;
}

#endif
