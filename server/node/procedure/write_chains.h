/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_WRITE_CHAINS_H
#define PL_NODE_PROCEDURE_WRITE_CHAINS_H

#include <stdint.h>

/**
 * A hash index over the writes of a buffer (write_buffer.h). Writes with the same hash form a chain:
 *
 *     slots ──────────────────────────────────▾
 *     links    0: a ◂──▸ 2: a ◂──────────▸ 4: a        1: b ◂──▸ 3: b
 *
 * Links are added and removed only at the end, like the writes. Zeroed memory is empty.
 */
struct pl_write_chains {
    struct pl_write_link {
        uint64_t hash;
        int32_t earlier, later; /* positions; -1: none */
    } *links;
    uint32_t *slots; /* twice `capacity` of them. 1 + the position of a chain's newest link; 0: free */
    uint32_t count, capacity;
};

void pl_write_chains_deinit(struct pl_write_chains *chains);

/** Make room for `capacity` links, which is a power of two. This removes all links. PL_ENOMEM changes nothing. */
int pl_write_chains_reserve(struct pl_write_chains *chains, uint32_t capacity);

/** There must be room. */
void pl_write_chains_push(struct pl_write_chains *chains, uint64_t hash);

/** Remove the links from position `count` on, if there are any. */
void pl_write_chains_truncate(struct pl_write_chains *chains, uint32_t count);

/** The position of the newest link with this hash, or -1. */
int32_t pl_write_chains_find(const struct pl_write_chains *chains, uint64_t hash);

#endif
