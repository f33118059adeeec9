/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_VECTOR_BLOCKS_H
#define PL_ENGINE_VECTOR_BLOCKS_H

#include "engine/vector/block.h"

/**
 * A shard's cache of blocks. Searches fill it with what they read from the store, and the shard drops the blocks that its writes
 * change. It holds nothing that cannot be read again, and a search gets the same entries with and without it.
 *
 * When it is full, only ranges that were unused for a minute make room. Otherwise repeated searches of an index that does not fit
 * would evict every block just before they need it. A range that is unused for ten minutes is freed in any case.
 */
struct pl_vector_blocks;

/** The shards that `shard_count` counts share `bytes_max` equally. It may be NULL, and else must outlive the cache. NULL: no memory. */
struct pl_vector_blocks *pl_vector_blocks_new(uint64_t bytes_max, const atomic_uint *shard_count);
/** NULL is allowed. */
void pl_vector_blocks_free(struct pl_vector_blocks *blocks);

/* ---- the shard's thread ---- */

/**
 * Call this when changes have become visible, and before they are acknowledged. Unless it returns 0, give the result to
 * pl_vector_blocks_invalidate() with each change. On a shard without searches that is one atomic instruction.
 */
uint64_t pl_vector_blocks_watched(struct pl_vector_blocks *blocks);
void pl_vector_blocks_invalidate(struct pl_vector_blocks *blocks, uint64_t watched, struct pl_bytes change);

/** A state transfer has changed the store without changes. Drops all blocks, and begins a new generation. */
void pl_vector_blocks_reset(struct pl_vector_blocks *blocks);

/** Free some blocks that are unused, such as those of a dropped index. */
void pl_vector_blocks_tick(struct pl_vector_blocks *blocks, uint64_t now_ns);

/* ---- any thread ---- */

/** A search is only valid if this is the same at its beginning and its end. */
uint32_t pl_vector_blocks_generation(const struct pl_vector_blocks *blocks);

/** The memory that the cache takes now. */
uint64_t pl_vector_blocks_bytes(const struct pl_vector_blocks *blocks);

/** As pl_vector_block_read(), but from the cache if possible. */
int pl_vector_blocks_get(struct pl_vector_blocks *blocks, struct pl_vector_reader *reader,
                         struct pl_bytes from, uint64_t now_ns, struct pl_vector_block **out);

#endif
