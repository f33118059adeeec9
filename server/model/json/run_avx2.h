/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_JSON_RUN_AVX2_H
#define PL_MODEL_JSON_RUN_AVX2_H

#include "model/json/run.h"

#if defined(__x86_64__)
#include <immintrin.h>

enum { PL_JSON_AVX2_BYTES = 32 };

/* Copy 32 bytes. The result has a zero byte for each that ends a run. */
__attribute__((target("avx2"))) static inline __m256i pl_json_copy_32(char *to, const char *from)
{
    __m256i bytes = _mm256_loadu_si256((const void *)from);

    _mm256_storeu_si256((void *)to, bytes);
    return _mm256_min_epu8(
        _mm256_subs_epu8(bytes ^ _mm256_set1_epi8(PL_JSON_BESIDE_CONTROL), _mm256_set1_epi8(0x20)),
        bytes ^ _mm256_set1_epi8('\\'));
}

/* One bit for each zero byte. */
__attribute__((target("avx2"))) static inline uint32_t pl_json_zeros_32(__m256i bytes)
{
    return (uint32_t)_mm256_movemask_epi8(_mm256_cmpeq_epi8(bytes, _mm256_setzero_si256()));
}

/**
 * As pl_json_copy_run(), but it reads and writes at least PL_JSON_AVX2_BYTES, also for a shorter text. The caller has
 * checked that the processor has AVX2.
 */
__attribute__((target("avx2"))) static inline bool pl_json_copy_run_avx2(char *to, const char *from,
                                                                         size_t len)
{
    __m256i least = pl_json_copy_32(to, from);
    size_t last = len - PL_JSON_AVX2_BYTES; /* these overlap the ones before them */

    if (len <= PL_JSON_AVX2_BYTES)
        return (size_t)__builtin_ctzll(pl_json_zeros_32(least) | UINT64_C(1) << PL_JSON_AVX2_BYTES) >= len;
    for (size_t i = PL_JSON_AVX2_BYTES; i < last; i += PL_JSON_AVX2_BYTES)
        least = _mm256_min_epu8(least, pl_json_copy_32(to + i, from + i));
    return pl_json_zeros_32(_mm256_min_epu8(least, pl_json_copy_32(to + last, from + last))) == 0;
}
#endif

#endif
