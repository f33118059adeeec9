/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_TEXT_VOCABULARY_H
#define PL_ENGINE_TEXT_VOCABULARY_H

#include "engine/text/name_set.h"
#include "engine/text/postings.h"
#include "model/text/query.h"

/** One spelling of a word (model/text/words.h). */
struct pl_term {
    struct pl_postings postings;
    uint32_t plain;        /* in `plain_forms`, or PL_NO_NAME if it is the spelling without its suffix */
    uint32_t next_of_stem; /* another term with the same stem, or PL_NO_NAME */
    uint32_t frequency;    /* in the item that is being added, and otherwise 0 */
    uint32_t hash;         /* pl_phrase_hash_word() of its plain form */
};

/** The terms of an inverted index. A text's word is found by its spelling, so each spelling is stemmed only once. */
struct pl_vocabulary {
    struct pl_name_set spellings;   /* each with its struct pl_term */
    struct pl_name_set stems;       /* each with the number of its latest term. Empty without a language */
    struct pl_name_set plain_forms; /* of the spellings with accents */
    struct pl_sorted_terms
        *runs; /* all terms in the order of their plain forms, in short runs so that inserting is cheap */
    uint32_t run_count, run_capacity;
};

void pl_vocabulary_init(struct pl_vocabulary *vocabulary);
void pl_vocabulary_deinit(struct pl_vocabulary *vocabulary, struct pl_text_memory *memory);

/** Find the number of a spelling's term, and add the term if it is new. PL_ELIMIT, PL_ENOMEM. */
int pl_vocabulary_add(struct pl_vocabulary *vocabulary, struct pl_text_memory *memory,
                      struct pl_bytes spelling, uint8_t language, uint32_t *number);

/** The term moves when another is added. */
static inline struct pl_term *pl_vocabulary_term(const struct pl_vocabulary *vocabulary, uint32_t number)
{
    return (struct pl_term *)vocabulary->spellings.values + number;
}

struct pl_term_match {
    uint32_t term;
    struct pl_occurrence occurrence; /* what each one counts */
};

/** Append a struct pl_term_match for each term that a pattern matches. False: it has given up after `count_max` terms. */
bool pl_vocabulary_match(const struct pl_vocabulary *vocabulary, const struct pl_query_pattern *pattern,
                         size_t count_max, struct pl_buf *out);

/** About the memory that it takes without its postings. */
uint64_t pl_vocabulary_bytes(const struct pl_vocabulary *vocabulary);

#endif
