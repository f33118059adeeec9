/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_WIDE_H
#define PL_BASE_WIDE_H

#include <stdint.h>
#include <string.h>

/**
 * Sixteen bytes at a time. The compiler has comparisons and arithmetic on them for every processor. Only finding
 * the marked bytes is written by hand, for x86-64 (SSE2) and 64-bit Arm (NEON). Elsewhere PL_WIDE is 0, and plain code does
 * the same. `tests/unit/base/wide_test.c` compares both.
 */
#if defined(__SSE2__)
#define PL_WIDE 1
#include <emmintrin.h>
#elif defined(__aarch64__)
#define PL_WIDE 1
#include <arm_neon.h>
#else
#define PL_WIDE 0
#endif

enum { PL_WIDE_BYTES = 16 };

#if PL_WIDE
typedef uint8_t pl_wide __attribute__((vector_size(16)));

static inline pl_wide pl_wide_load(const void *from)
{
    pl_wide bytes;

    memcpy(&bytes, from, sizeof bytes);
    return bytes;
}

/** The place of the first byte whose top bit is set, or PL_WIDE_BYTES. */
static inline unsigned pl_wide_first(pl_wide marks)
{
#if defined(__SSE2__)
    unsigned mask = (unsigned)_mm_movemask_epi8((__m128i)marks);

    return (unsigned)__builtin_ctz(mask | 1u << PL_WIDE_BYTES);
#else
    /* Four bits of each byte's mark, for NEON has no instruction that gathers single ones. */
    uint8x16_t each = vreinterpretq_u8_s8(vshrq_n_s8(vreinterpretq_s8_u8((uint8x16_t)marks), 7));
    uint64_t mask = vget_lane_u64(vreinterpret_u64_u8(vshrn_n_u16(vreinterpretq_u16_u8(each), 4)), 0);

    return mask == 0 ? PL_WIDE_BYTES : (unsigned)__builtin_ctzll(mask) / 4;
#endif
}
#endif

#endif
