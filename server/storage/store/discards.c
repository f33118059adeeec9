/* SPDX-License-Identifier: MIT */
#include "storage/store/discards.h"

#include "base/error.h"

#include <stdlib.h>

#define KEYSPACES (UINT64_C(1) << 40) /* in a partition */

struct pl_bytes pl_discard_marker(uint64_t span, char room[PL_DISCARD_MARKER_BYTES])
{
    memcpy(room, PL_DISCARD_PREFIX, PL_DISCARD_PREFIX_BYTES);
    room[PL_DISCARD_PREFIX_BYTES] = (char)(span >> 32);
    pl_put_be32(room + PL_DISCARD_PREFIX_BYTES + 1, (uint32_t)span);
    return pl_bytes(room, PL_DISCARD_MARKER_BYTES);
}

bool pl_discard_is_marker(struct pl_bytes key)
{
    return key.len == PL_DISCARD_MARKER_BYTES &&
           memcmp(key.data, PL_DISCARD_PREFIX, PL_DISCARD_PREFIX_BYTES) == 0;
}

void pl_discards_deinit(struct pl_discards *discards)
{
    free(discards->keyspaces);
}

static size_t count_below(const struct pl_discards *discards, uint64_t keyspace)
{
    size_t low = 0, high = discards->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (discards->keyspaces[middle] < keyspace)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

int pl_discards_set(struct pl_discards *discards, struct pl_bytes marker, bool is_deleted)
{
    uint64_t keyspace = pl_get_be64(marker.data + marker.len - 8) % KEYSPACES, *all = discards->keyspaces;
    size_t at = count_below(discards, keyspace);
    bool is_there = at < discards->count && all[at] == keyspace;

    if (is_there != is_deleted)
        return 0;
    if (is_there) {
        memmove(all + at, all + at + 1, (--discards->count - at) * sizeof *all);
    } else {
        all = realloc(all, (discards->count + 1) * sizeof *all);
        if (all == NULL)
            return PL_ENOMEM;
        memmove(all + at + 1, all + at, (discards->count++ - at) * sizeof *all);
        all[at] = keyspace;
    }
    discards->keyspaces = all;
    discards->version++;
    return 0;
}

/* The last partition number belongs to the store's own keys. */
uint64_t pl_discards_next(const struct pl_discards *discards, uint64_t span)
{
    size_t at = count_below(discards, span % KEYSPACES);
    uint64_t partition = span / KEYSPACES + (at == discards->count);

    if (discards->count == 0 || partition >= UINT16_MAX)
        return PL_SPAN_NONE;
    return partition * KEYSPACES + discards->keyspaces[at < discards->count ? at : 0];
}
