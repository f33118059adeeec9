/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_TEXT_NEIGHBORS_H
#define PL_ENGINE_TEXT_NEIGHBORS_H

#include "model/text/phrases.h"

/**
 * Which words are neighbors in an item: a Bloom filter of their pl_phrase_hash_pair(), with half a byte for each pair. It spares a
 * search from reading five in six of the items that have the words of a phrase only in other places.
 */
static inline size_t pl_neighbors_size(size_t pair_count)
{
    return (pair_count + 1) / 2;
}

/** `out` has pl_neighbors_size() bytes. */
void pl_neighbors_write(const uint32_t *pairs, size_t pair_count, char *out);

/** False if the item certainly lacks the phrase. */
bool pl_neighbors_may_have(struct pl_bytes neighbors, const struct pl_phrase *phrase);

#endif
