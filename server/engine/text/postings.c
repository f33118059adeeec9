/* SPDX-License-Identifier: MIT */
#include "engine/text/postings.h"

enum {
    GAP_MAX = (1 << PL_POSTING_GAP_BITS) - 1,
    UNITS_MAX = 1024 + 4, /* of one posting: the jumps over all numbers, and a long frequency */
    OUTSIDE_MIN = 12,     /* the allocator's smallest block */
    BLOCK_UNITS = 32,     /* so that the sum of their gaps has 16 bits */
};

/* The bytes of the allocation, which grows by at most a quarter. */
static size_t size_of(uint32_t unit_count)
{
    size_t step;

    if (unit_count <= PL_POSTINGS_INSIDE)
        return 0;
    if (unit_count <= OUTSIDE_MIN)
        return OUTSIDE_MIN * sizeof(uint16_t);
    step = (size_t)1 << (29 - __builtin_clz(unit_count));
    return ((unit_count + step - 1) & ~(step - 1)) * sizeof(uint16_t);
}

static uint32_t encode(uint32_t gap, uint32_t frequency, uint16_t *units)
{
    uint32_t count = 0;

    while (gap > GAP_MAX) {
        uint32_t jump = gap >> PL_POSTING_GAP_BITS < GAP_MAX ? gap >> PL_POSTING_GAP_BITS : GAP_MAX;

        units[count++] = (uint16_t)(jump << PL_POSTING_FREQUENCY_BITS | PL_POSTING_JUMP);
        gap -= jump << PL_POSTING_GAP_BITS;
    }
    if (frequency < PL_POSTING_LONG) {
        units[count] = (uint16_t)(gap << PL_POSTING_FREQUENCY_BITS | frequency);
        return count + 1;
    }
    units[count] = (uint16_t)(gap << PL_POSTING_FREQUENCY_BITS | PL_POSTING_LONG);
    pl_put_le32(units + count + 1, frequency);
    return count + 3;
}

static int grow(struct pl_postings *postings, struct pl_text_memory *memory, size_t old_size, size_t new_size)
{
    uint16_t *outside = old_size == 0 ? NULL : postings->outside;
    int rc = pl_text_memory_resize(memory, &outside, old_size, new_size);

    if (rc != 0)
        return rc;
    if (old_size == 0)
        memcpy(outside, postings->inside, sizeof postings->inside);
    postings->outside = outside;
    return 0;
}

int pl_postings_append(struct pl_postings *postings, struct pl_text_memory *memory, uint32_t number,
                       uint32_t frequency)
{
    uint16_t units[UNITS_MAX], *to;
    uint32_t count = encode(number - postings->last_number, frequency, units);
    size_t old_size = size_of(postings->unit_count), new_size = size_of(postings->unit_count + count);
    int rc = new_size == old_size ? 0 : grow(postings, memory, old_size, new_size);

    if (rc != 0)
        return rc;
    to = new_size == 0 ? postings->inside : postings->outside;
    for (uint32_t i = 0; i < count; i++)
        to[postings->unit_count++] = units[i];
    postings->last_number = number;
    return 0;
}

void pl_postings_deinit(struct pl_postings *postings, struct pl_text_memory *memory)
{
    if (postings->unit_count > PL_POSTINGS_INSIDE)
        pl_text_memory_free(memory, postings->outside, size_of(postings->unit_count));
    *postings = (struct pl_postings){ 0 };
}

typedef uint16_t eight_units __attribute__((vector_size(16)));
typedef uint64_t two_halves __attribute__((vector_size(16)));

/* Skip a block if each of its units is a whole posting below `number`. */
static bool skip_block(struct pl_postings_walk *walk, uint32_t number)
{
    eight_units units, gaps = { 0 }, escapes = { 0 };
    uint32_t gap;

    if (walk->end - walk->at < BLOCK_UNITS)
        return false;
#pragma GCC unroll 4
    for (int i = 0; i < BLOCK_UNITS; i += 8) {
        memcpy(&units, walk->at + i, sizeof units);
        gaps += units >> PL_POSTING_FREQUENCY_BITS;
        escapes |= (eight_units)(((units + 1) & (PL_POSTING_LONG - 1)) == 0);
    }
    /* The product has the sum of the four parts of 16 bits at its top. */
    gap = (uint32_t)((((two_halves)gaps)[0] + ((two_halves)gaps)[1]) * 0x0001000100010001 >> 48);
    if ((((two_halves)escapes)[0] | ((two_halves)escapes)[1]) != 0 || walk->number + gap >= number)
        return false;
    walk->at += BLOCK_UNITS;
    walk->number += gap;
    return true;
}

uint32_t pl_postings_skip(struct pl_postings_walk *walk, uint32_t number)
{
    struct pl_postings_walk ahead = *walk;

    for (uint32_t count = 0;;) {
        while (skip_block(&ahead, number))
            count += BLOCK_UNITS;
        for (int i = 0; i < BLOCK_UNITS; i++, count++) {
            struct pl_postings_walk before = ahead;

            if (!pl_postings_take(&ahead) || ahead.number >= number) {
                *walk = before;
                return count;
            }
        }
    }
}
