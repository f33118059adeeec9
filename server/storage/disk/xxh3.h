/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_DISK_XXH3_H
#define PL_STORAGE_DISK_XXH3_H

#include <stdint.h>

/** XXH3 for the checksums of all that is stored, with the widest instructions that the processor has. */
#ifdef PL_XXHASH_DISPATCHES
#include <xxh_x86dispatch.h> /* replaces XXH3_64bits() and XXH3_64bits_withSeed() */
#else
#include <xxhash.h>
#endif

/**
 * Returns `hash`. Pass each hash of a long input through this. libxxhash 0.8.1, as GCC builds it, returns from its AVX code
 * without VZEROUPPER, and then the next SSE instruction takes hundreds of cycles.
 */
static inline uint64_t pl_xxh3_end(uint64_t hash)
{
#if defined(PL_XXHASH_DISPATCHES) && !defined(__AVX__)
    /* Code that is compiled without AVX keeps nothing in the upper halves of the registers. */
    if (__builtin_cpu_supports("avx"))
        __asm__ volatile("vzeroupper" : "+r"(hash));
#endif
    return hash;
}

#endif
