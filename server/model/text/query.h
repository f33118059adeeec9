/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_TEXT_QUERY_H
#define PL_MODEL_TEXT_QUERY_H

#include "model/text/fields.h"
#include "model/text/words.h"

/**
 * What a user has typed, as words and phrases. It is read in two steps, so that all nodes of a ring count the same words even if
 * their Unicode tables differ:
 *
 *     text ─ pl_text_query_divide() ─▸ bytes that can be sent and hashed ─ pl_text_query_open() ─▸ struct pl_text_query
 */
enum { PL_TEXT_QUERY_BYTES_MAX = 4096 };

struct pl_query_word {
    struct pl_bytes spelling, plain;
    struct pl_bytes stem; /* empty in a phrase, where only the plain form matches */
    uint32_t repeats;     /* how often the query has it, at least 1 */
    bool is_prefix;       /* it also matches the words whose plain forms begin with its own */
    bool is_required;     /* by a phrase, or by `match_all` */
};

/** The plain forms of words that must be adjacent. In scripts without spaces they are single characters. */
struct pl_query_phrase {
    const struct pl_bytes *words;
    const uint32_t *
        fallbacks; /* for each word: how many still match if the one after it does not (Knuth, Morris and Pratt) */
    uint32_t count;
};

struct pl_text_query {
    const struct pl_text_fields *fields;
    const struct pl_query_word *words; /* distinct. A query without words finds nothing */
    uint32_t word_count;
    const struct pl_query_phrase *phrases; /* only those of several words */
    uint32_t phrase_count;
    const struct pl_query_form *forms; /* the plain forms and stems of the words, sorted */
    uint32_t form_count;
    const struct pl_query_word *prefix; /* the word with `is_prefix`, or NULL */
};

/** `out` is in the arena, and empty if the text has no words. PL_EINVALID if the text is too long, PL_ENOMEM. */
int pl_text_query_divide(struct pl_bytes text, struct pl_arena *arena, struct pl_bytes *out,
                         struct pl_reason *why);

/**
 * `divided` may come from another node. It and `fields` must outlive the query, whose other parts are in the arena. With
 * `match_all`, a hit needs every word. PL_ECORRUPT, PL_ENOMEM.
 */
int pl_text_query_open(struct pl_bytes divided, const struct pl_text_fields *fields, bool match_all,
                       struct pl_arena *arena, struct pl_text_query *out);

/** If `matched` words of a phrase, but not all, have just occurred: how many have after one more word of the text? */
uint32_t pl_phrase_advance(const struct pl_query_phrase *phrase, uint32_t matched, struct pl_bytes plain);

/** Frequencies are counted in halves, because an occurrence that matches only by its prefix counts half. */
enum { PL_HALVES_OF_PREFIX = 1, PL_HALVES_OF_WORD = 2 };

struct pl_word_match {
    uint32_t word; /* its position in the query's words */
    uint32_t halves;
};

/** Find the query's words that a word of a text matches. `out` has room for all of them. Returns their number, or PL_ENOMEM. */
int pl_text_query_match(const struct pl_text_query *query, const struct pl_word *word,
                        struct pl_word_match *out);

#endif
