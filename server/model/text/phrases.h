/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_TEXT_PHRASES_H
#define PL_MODEL_TEXT_PHRASES_H

#include "base/arena.h"

/** The plain forms of two or more words in a row. In scripts without spaces they are single characters. */
struct pl_phrase {
    const struct pl_bytes *words;
    uint32_t count;

    /* pl_phrases_build() sets these. */
    uint32_t state;        /* after its last word. Equal phrases share it */
    const uint32_t *pairs; /* pl_phrase_hash_pair() of each word and the next */
};

/** The beginning of some phrases. State 0 has no words. */
struct pl_phrase_state {
    struct pl_bytes word; /* its last one */
    uint32_t before;      /* the state without that word */
    uint32_t word_count;
    uint32_t fallback; /* the longest other state that its words end with */
    uint32_t complete; /* the longest whole phrase that they end with, or 0 */
};

/** Finds any number of phrases in one pass over the words of a text, with the automaton of Aho and Corasick. */
struct pl_phrases {
    struct pl_phrase *list;
    uint32_t count;

    /* pl_phrases_build() sets these. */
    struct pl_phrase_state *states;
    uint32_t state_count;
    uint32_t *slots; /* a hash table of the states, by their `before` and `word` */
    uint32_t slot_count;
};

/** What it makes is in the arena. PL_ENOMEM. */
[[nodiscard]] int pl_phrases_build(struct pl_phrases *phrases, struct pl_arena *arena);

/** The state after one more word of a text. There must be a phrase. */
uint32_t pl_phrases_advance(const struct pl_phrases *phrases, uint32_t state, struct pl_bytes plain);

/** With these, an index can remember which words are neighbors. They are not for storing. */
uint32_t pl_phrase_hash_word(struct pl_bytes plain);

static inline uint32_t pl_phrase_hash_pair(uint32_t first, uint32_t second)
{
    return (uint32_t)(((uint64_t)first << 32 | second) * UINT64_C(0x9E3779B97F4A7C15) >> 32);
}

#endif
