/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_FILTER_H
#define PL_STORAGE_STORE_FILTER_H

#include "base/bytes.h"

/**
 * A Bloom filter whose every answer comes from one cache line. It says yes to about 1 % of the hashes that were not added.
 *
 *     block   7 words u64, in each of which a hash sets one bit ▸ checksum u64                (little-endian)
 *
 * A wrong no would reveal an older value, so each no is checked against its block's checksum.
 */
struct pl_filter {
    const uint8_t *blocks;
    uint32_t block_count; /* at least one */
    uint64_t seed;        /* of the checksums */
};

enum { PL_FILTER_BLOCK_BYTES = 64 };

enum pl_filter_answer { PL_FILTER_NO, PL_FILTER_MAYBE, PL_FILTER_DAMAGED };

uint64_t pl_filter_hash(struct pl_bytes key);

/** Append a filter of these hashes, and return its number of blocks. Failures show in pl_buf_status(). */
uint32_t pl_filter_build(const uint64_t *hashes, size_t count, uint64_t seed, struct pl_buf *out);

/** The block that answers for `hash`, to be prefetched. */
static inline const uint8_t *pl_filter_block(const struct pl_filter *filter, uint64_t hash)
{
    return filter->blocks + ((hash >> 32) * filter->block_count >> 32) * PL_FILTER_BLOCK_BYTES;
}

/** Without the checksum, so only for prefetching. */
bool pl_filter_may_have(const struct pl_filter *filter, uint64_t hash);

enum pl_filter_answer pl_filter_ask(const struct pl_filter *filter, uint64_t hash);

/** True if the blocks from `first` up to `end`, which is excluded, have their checksums. */
bool pl_filter_is_intact(const struct pl_filter *filter, uint32_t first, uint32_t end);

#endif
