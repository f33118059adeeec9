/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_DISK_XXH3_H
#define PL_STORAGE_DISK_XXH3_H

#include "base/bytes.h"

#include <xxhash.h>

/**
 * XXH3 for the checksums of all that is stored. The hashes are those of libxxhash, whose own code is compiled here for
 * AVX2, and used if the processor has that. The library's dispatcher would choose AVX-512, which lowers the clock of
 * some processors.
 */
#if defined(__x86_64__)
uint64_t pl_xxh3_avx2(struct pl_bytes bytes);
uint64_t pl_xxh3_avx2_seeded(struct pl_bytes bytes, uint64_t seed);
#endif

static inline uint64_t pl_xxh3(struct pl_bytes bytes)
{
#if defined(__x86_64__)
    if (__builtin_cpu_supports("avx2"))
        return pl_xxh3_avx2(bytes);
#endif
    return XXH3_64bits(bytes.data, bytes.len);
}

static inline uint64_t pl_xxh3_seeded(struct pl_bytes bytes, uint64_t seed)
{
#if defined(__x86_64__)
    if (__builtin_cpu_supports("avx2"))
        return pl_xxh3_avx2_seeded(bytes, seed);
#endif
    return XXH3_64bits_withSeed(bytes.data, bytes.len, seed);
}

#endif
