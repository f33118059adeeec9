/* SPDX-License-Identifier: MIT */
#include "model/text/phrases.h"

#include "base/error.h"

#include <xxhash.h>

uint32_t pl_phrase_hash_word(struct pl_bytes plain)
{
    return (uint32_t)XXH3_64bits(plain.data, plain.len);
}

/* The slot of that state, or else the free one where it belongs. With the address in the seed, users cannot choose words that collide. */
static uint32_t *find_slot(const struct pl_phrases *phrases, uint32_t before, struct pl_bytes word)
{
    for (uint64_t at = XXH3_64bits_withSeed(word.data, word.len, (uintptr_t)phrases->slots + before);; at++) {
        uint32_t *slot = &phrases->slots[at & (phrases->slot_count - 1)];
        const struct pl_phrase_state *state = &phrases->states[*slot];

        if (*slot == 0 || (state->before == before && pl_bytes_equal(state->word, word)))
            return slot;
    }
}

uint32_t pl_phrases_advance(const struct pl_phrases *phrases, uint32_t state, struct pl_bytes plain)
{
    for (;; state = phrases->states[state].fallback) {
        uint32_t next = *find_slot(phrases, state, plain);

        if (next != 0 || state == 0)
            return next;
    }
}

static void add_word(struct pl_phrases *phrases, struct pl_phrase *phrase, uint32_t at)
{
    uint32_t *slot = find_slot(phrases, phrase->state, phrase->words[at]);

    if (*slot == 0) {
        uint32_t fallback =
            at == 0 ? 0
                    : pl_phrases_advance(phrases, phrases->states[phrase->state].fallback, phrase->words[at]);

        *slot = phrases->state_count++;
        phrases->states[*slot] = (struct pl_phrase_state){ .word = phrase->words[at],
                                                           .before = phrase->state,
                                                           .word_count = at + 1,
                                                           .fallback = fallback,
                                                           .complete = phrases->states[fallback].complete };
    }
    phrase->state = *slot;
    if (at + 1 == phrase->count)
        phrases->states[*slot].complete = *slot;
}

static int hash_pairs(struct pl_phrase *phrase, struct pl_arena *arena)
{
    uint32_t *pairs = pl_arena_zalloc(arena, phrase->count, sizeof *pairs);

    for (uint32_t i = 0; pairs != NULL && i + 1 < phrase->count; i++)
        pairs[i] = pl_phrase_hash_pair(pl_phrase_hash_word(phrase->words[i]),
                                       pl_phrase_hash_word(phrase->words[i + 1]));
    phrase->pairs = pairs;
    return pairs == NULL ? PL_ENOMEM : 0;
}

/* All phrases get their first words, then their second ones, and so on. A state's fallback is shorter, and so exists before it. */
int pl_phrases_build(struct pl_phrases *phrases, struct pl_arena *arena)
{
    struct pl_phrase *end = phrases->list + phrases->count;
    uint32_t total = 0, longest = 0;

    if (phrases->count == 0)
        return 0;
    for (struct pl_phrase *phrase = phrases->list; phrase < end; phrase++) {
        if (hash_pairs(phrase, arena) != 0)
            return PL_ENOMEM;
        phrase->state = 0;
        total += phrase->count;
        longest = phrase->count > longest ? phrase->count : longest;
    }
    for (phrases->slot_count = 16; phrases->slot_count < 2 * total;)
        phrases->slot_count *= 2;
    phrases->state_count = 1;
    phrases->states = pl_arena_zalloc(arena, total + 1, sizeof *phrases->states);
    phrases->slots = pl_arena_zalloc(arena, phrases->slot_count, sizeof *phrases->slots);
    if (phrases->states == NULL || phrases->slots == NULL)
        return PL_ENOMEM;
    for (uint32_t at = 0; at < longest; at++)
        for (struct pl_phrase *phrase = phrases->list; phrase < end; phrase++)
            if (at < phrase->count)
                add_word(phrases, phrase, at);
    return 0;
}
