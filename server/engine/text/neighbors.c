/* SPDX-License-Identifier: MIT */
#include "engine/text/neighbors.h"

/* A pair sets two bits. One follows from the upper half of its hash, and one from the lower. */
static size_t bit_of(uint32_t pair, int which, size_t size)
{
    return (size_t)((which == 0 ? pair : pair << 16 | pair >> 16) * (uint64_t)size * 8 >> 32);
}

void pl_neighbors_write(const uint32_t *pairs, size_t pair_count, char *out)
{
    size_t size = pl_neighbors_size(pair_count);

    memset(out, 0, size);
    for (size_t i = 0; i < pair_count; i++) {
        for (int which = 0; which < 2; which++) {
            size_t bit = bit_of(pairs[i], which, size);

            out[bit / 8] |= (char)(1 << bit % 8);
        }
    }
}

bool pl_neighbors_may_have(struct pl_bytes neighbors, const struct pl_phrase *phrase)
{
    for (uint32_t i = 0; i + 1 < phrase->count; i++) {
        for (int which = 0; which < 2; which++) {
            size_t bit = bit_of(phrase->pairs[i], which, neighbors.len);

            if (neighbors.len == 0 || (neighbors.data[bit / 8] & 1 << bit % 8) == 0)
                return false;
        }
    }
    return true;
}
