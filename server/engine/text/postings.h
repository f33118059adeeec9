/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_TEXT_POSTINGS_H
#define PL_ENGINE_TEXT_POSTINGS_H

#include "engine/text/memory.h"

/**
 * The items that have a word, by rising number, and how often each has it. A posting is usually one unit of 16 bits:
 *
 *     gap 11 bits ▸ 1 to 30       the distance from the number before, and the frequency
 *     gap 11 bits ▸ 31            the same, with the frequency in the next two units
 *     gap 11 bits ▸ 0             no posting: the next one is 2,048 times that further on
 *
 * Zeroed memory is an empty list.
 */
enum {
    PL_POSTING_FREQUENCY_BITS = 5,
    PL_POSTING_GAP_BITS = 11,
    PL_POSTING_JUMP = 0,
    PL_POSTING_LONG = (1 << PL_POSTING_FREQUENCY_BITS) - 1,
    PL_POSTINGS_INSIDE = 4,
};

struct pl_postings {
    union {
        uint16_t *outside;
        uint16_t inside[PL_POSTINGS_INSIDE]; /* most words are rare, and need no allocation */
    };
    uint32_t unit_count; /* the capacity follows from it */
    uint32_t last_number;
};

/** `number` is above all earlier ones, and `frequency` is not 0. PL_ELIMIT and PL_ENOMEM change nothing. */
int pl_postings_append(struct pl_postings *postings, struct pl_text_memory *memory, uint32_t number,
                       uint32_t frequency);

/** Leaves an empty list. */
void pl_postings_deinit(struct pl_postings *postings, struct pl_text_memory *memory);

/** A walk over a list, which must not change or move meanwhile. */
struct pl_postings_walk {
    const uint16_t *at, *end;
    uint32_t number, frequency; /* of the posting that was taken last */
};

static inline struct pl_postings_walk pl_postings_walk(const struct pl_postings *postings)
{
    const uint16_t *units = postings->unit_count <= PL_POSTINGS_INSIDE ? postings->inside : postings->outside;

    return (struct pl_postings_walk){ .at = units, .end = units + postings->unit_count };
}

/** False at the end. */
static inline bool pl_postings_take(struct pl_postings_walk *walk)
{
    while (walk->at < walk->end) {
        uint32_t unit = *walk->at++, gap = unit >> PL_POSTING_FREQUENCY_BITS;

        walk->frequency = unit & PL_POSTING_LONG;
        if (walk->frequency == PL_POSTING_JUMP) {
            walk->number += gap << PL_POSTING_GAP_BITS;
            continue;
        }
        walk->number += gap;
        if (walk->frequency == PL_POSTING_LONG) {
            walk->frequency = pl_get_le32(walk->at);
            walk->at += 2;
        }
        return true;
    }
    return false;
}

/** Step over the postings whose numbers are below `number`, and return how many they were. It is much faster than taking them. */
uint32_t pl_postings_skip(struct pl_postings_walk *walk, uint32_t number);

#endif
