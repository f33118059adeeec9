/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_TEXT_QUERY_H
#define PL_MODEL_TEXT_QUERY_H

#include "model/text/fields.h"
#include "model/text/phrases.h"
#include "model/text/typed.h"
#include "model/text/words.h"

/**
 * What a user has typed, as words and phrases. It is read in two steps, so that all nodes of a ring count the same words:
 *
 *     text ─ pl_text_query_divide() ─▸ tokens that can be sent and hashed ─ pl_text_query_open() ─▸ struct pl_text_query
 */
enum {
    PL_QUERY_TOKENS_MAX =
        1 << 15,            /* no text within the limit has more. It also keeps a score within 63 bits */
    PL_QUERY_RUNS_MAX = 16, /* and so many words can be in them. Further ones earn no bonus */
    PL_QUERY_STATES_MAX =
        PL_QUERY_TOKENS_MAX + PL_QUERY_RUNS_MAX * PL_SPELLING_BYTES_MAX, /* of its phrases */
};

/** Frequencies are counted in halves, because an occurrence that matches only by its prefix counts half. */
enum { PL_HALVES_OF_PREFIX = 1, PL_HALVES_OF_WORD = 2 };

/** How closely a word of a text matches one of the query, the worst first. */
enum pl_likeness {
    PL_LIKE_OTHER_NAME, /* with another suffix, as C for C++ */
    PL_LIKE_JOINED,     /* by a joined form, as Wi-Fi for wifi, or WiFi for the wi of wi-fi */
    PL_LIKE_STEM,
    PL_LIKE_TYPED, /* by the plain form, or its prefix */
};

/** One way in which a text can have a word of the query. */
struct pl_query_pattern {
    struct pl_bytes spelling, plain;
    struct pl_bytes stem;                /* empty in a phrase, where only the plain form matches */
    const struct pl_query_pattern *next; /* of the same word */
    uint32_t word;                       /* its position in the query's words */
    uint8_t halves;                      /* that a whole word counts */
    uint8_t suffix;                      /* an enum pl_word_suffix */
    bool is_prefix;                      /* it also matches the words whose plain forms begin with its own */
    bool is_unspaced;                    /* such a word must have no further character */
    bool is_substitute;                  /* it is not the word itself, but for example its joined form */
};

struct pl_query_word {
    struct pl_bytes spelling; /* of its token */
    const struct pl_query_pattern *patterns;
    uint32_t repeats; /* how often the query has it, at least 1 */
    uint16_t run_bit; /* 0 unless it is in a run */
    bool is_prefix, is_exact;
    bool is_required; /* by a phrase, or by `match_all` */
};

/** Parts that were typed as one word. An item that has them in that order gets a bonus. */
struct pl_query_run {
    const struct pl_phrase *phrase;
    uint16_t word_bits; /* the `run_bit` of each of its words */
    uint8_t sixteenths; /* of each word's idf, which is the bonus */
};

struct pl_text_query {
    const struct pl_text_fields *fields;
    const struct pl_query_word *words; /* distinct. A query without words finds nothing */
    uint32_t word_count;
    uint32_t pattern_count;
    struct pl_phrases phrases; /* first those that a hit must have, and then those of the runs */
    uint32_t required_count;
    const struct pl_query_run *runs;
    uint32_t run_count;
    const struct pl_query_form *forms; /* the plain forms and stems of the patterns, sorted */
    uint32_t form_count;
    const struct pl_query_pattern *const *prefixes;
    uint32_t prefix_count;
};

/**
 * `divided` may come from another node. It and `fields` must outlive the query, whose other parts are in the arena. With
 * `match_all`, a hit needs every word. PL_ECORRUPT, PL_ENOMEM.
 */
int pl_text_query_open(struct pl_bytes divided, const struct pl_text_fields *fields, bool match_all,
                       struct pl_arena *arena, struct pl_text_query *out);

/** What an occurrence counts. `halves` is 0 if it does not match. */
struct pl_occurrence {
    uint8_t halves;
    uint8_t likeness; /* an enum pl_likeness */
};

/** Compare a word of a text with one pattern. `has_stem` says that their stems are equal. */
struct pl_occurrence pl_query_pattern_match(const struct pl_query_pattern *pattern, struct pl_bytes spelling,
                                            struct pl_bytes plain, bool has_stem);

struct pl_word_match {
    uint32_t word; /* its position in the query's words */
    struct pl_occurrence occurrence;
};

/** Find up to `count_max` patterns that a word of a text matches. Returns their number, or PL_ENOMEM. */
int pl_text_query_match(const struct pl_text_query *query, const struct pl_word *word, uint32_t count_max,
                        struct pl_word_match *out);

#endif
