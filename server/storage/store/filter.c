/* SPDX-License-Identifier: MIT */
#include "storage/store/filter.h"

#include <xxhash.h>

enum { WORDS = 7, WORD_BYTES = 8, HASHES_IN_A_BLOCK = 44 /* 10 bits for each */ };

#define ODD UINT64_C(0x9E3779B97F4A7C15)

uint64_t pl_filter_hash(struct pl_bytes key)
{
    return XXH3_64bits(key.data, key.len);
}

/* The upper half of the hash has chosen the block. The product spreads the lower half over the bits that are used here. */
static uint64_t bit_of(uint64_t hash, int word)
{
    return UINT64_C(1) << (hash * ODD >> (58 - 6 * word) & 63);
}

/* Each round can be undone, so a change within one word always changes the result. */
static uint64_t checksum(const struct pl_filter *filter, const uint8_t *block)
{
    uint64_t sum = filter->seed + (uint64_t)(block - filter->blocks);

    for (int i = 0; i < WORDS; i++) {
        sum = (sum ^ pl_get_le64(block + i * WORD_BYTES)) * ODD;
        sum ^= sum >> 32;
    }
    return sum;
}

static bool is_intact(const struct pl_filter *filter, const uint8_t *block)
{
    return pl_get_le64(block + WORDS * WORD_BYTES) == checksum(filter, block);
}

uint32_t pl_filter_build(const uint64_t *hashes, size_t count, uint64_t seed, struct pl_buf *out)
{
    struct pl_filter filter = { .block_count = (uint32_t)(count / HASHES_IN_A_BLOCK + 1), .seed = seed };
    size_t bytes = (size_t)filter.block_count * PL_FILTER_BLOCK_BYTES;
    uint8_t *blocks = (uint8_t *)pl_buf_reserve(out, bytes);

    if (blocks == NULL)
        return 0;
    filter.blocks = memset(blocks, 0, bytes);
    for (size_t i = 0; i < count; i++) {
        uint8_t *word = blocks + (pl_filter_block(&filter, hashes[i]) - blocks);

        for (int w = 0; w < WORDS; w++, word += WORD_BYTES)
            pl_put_le64(word, pl_get_le64(word) | bit_of(hashes[i], w));
    }
    for (uint8_t *block = blocks; block < blocks + bytes; block += PL_FILTER_BLOCK_BYTES)
        pl_put_le64(block + WORDS * WORD_BYTES, checksum(&filter, block));
    out->len += bytes;
    return filter.block_count;
}

bool pl_filter_may_have(const struct pl_filter *filter, uint64_t hash)
{
    const uint8_t *block = pl_filter_block(filter, hash);

    for (int i = 0; i < WORDS; i++)
        if ((pl_get_le64(block + i * WORD_BYTES) & bit_of(hash, i)) == 0)
            return false;
    return true;
}

enum pl_filter_answer pl_filter_ask(const struct pl_filter *filter, uint64_t hash)
{
    if (pl_filter_may_have(filter, hash))
        return PL_FILTER_MAYBE;
    return is_intact(filter, pl_filter_block(filter, hash)) ? PL_FILTER_NO : PL_FILTER_DAMAGED;
}

bool pl_filter_is_intact(const struct pl_filter *filter, uint32_t first, uint32_t end)
{
    for (uint32_t i = first; i < end; i++)
        if (!is_intact(filter, filter->blocks + (size_t)i * PL_FILTER_BLOCK_BYTES))
            return false;
    return true;
}
