/* SPDX-License-Identifier: MIT */
/* On x86-64 this file is compiled with -mavx2, so it must have no code that runs without the check in xxh3.h. */
#define XXH_INLINE_ALL
#include "storage/disk/xxh3.h"

#if defined(__x86_64__)
/* `flatten` saves the calls for short inputs, such as keys. */
__attribute__((flatten)) uint64_t pl_xxh3_avx2(struct pl_bytes bytes)
{
    return XXH3_64bits(bytes.data, bytes.len);
}

uint64_t pl_xxh3_avx2_seeded(struct pl_bytes bytes, uint64_t seed)
{
    return XXH3_64bits_withSeed(bytes.data, bytes.len, seed);
}
#endif
