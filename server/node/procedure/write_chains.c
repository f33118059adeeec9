/* SPDX-License-Identifier: MIT */
#include "node/procedure/write_chains.h"

#include "base/error.h"

#include <stdlib.h>

void pl_write_chains_deinit(struct pl_write_chains *chains)
{
    free(chains->links);
    free(chains->slots);
    *chains = (struct pl_write_chains){ 0 };
}

int pl_write_chains_reserve(struct pl_write_chains *chains, uint32_t capacity)
{
    struct pl_write_chains larger = { .links = malloc(capacity * sizeof *larger.links),
                                      .slots = calloc(2 * (size_t)capacity, sizeof *larger.slots),
                                      .capacity = capacity };

    if (larger.links == NULL || larger.slots == NULL) {
        pl_write_chains_deinit(&larger);
        return PL_ENOMEM;
    }
    pl_write_chains_deinit(chains);
    *chains = larger;
    return 0;
}

/* The slot of this hash, or the free one where it belongs. */
static uint32_t *probe(const struct pl_write_chains *chains, uint64_t hash)
{
    uint64_t mask = 2 * (uint64_t)chains->capacity - 1, at = hash & mask;

    while (chains->slots[at] != 0 && chains->links[chains->slots[at] - 1].hash != hash)
        at = (at + 1) & mask;
    return &chains->slots[at];
}

void pl_write_chains_push(struct pl_write_chains *chains, uint64_t hash)
{
    uint32_t *slot = probe(chains, hash);
    int32_t earlier = (int32_t)*slot - 1;

    chains->links[chains->count] = (struct pl_write_link){ hash, earlier, -1 };
    if (earlier >= 0)
        chains->links[earlier].later = (int32_t)chains->count;
    *slot = ++chains->count;
}

/* Each step undoes the last push, so a slot that becomes free is not on the way to any other. */
void pl_write_chains_truncate(struct pl_write_chains *chains, uint32_t count)
{
    while (chains->count > count) {
        const struct pl_write_link *link = &chains->links[--chains->count];

        *probe(chains, link->hash) = (uint32_t)(link->earlier + 1);
        if (link->earlier >= 0)
            chains->links[link->earlier].later = -1;
    }
}

int32_t pl_write_chains_find(const struct pl_write_chains *chains, uint64_t hash)
{
    return chains->count == 0 ? -1 : (int32_t)*probe(chains, hash) - 1;
}
