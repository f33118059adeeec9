/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_SHORT_INTEGER_H
#define PL_MODEL_SHORT_INTEGER_H

#include "model/number.h"

/**
 * Shortcuts between the stored form of numbers (number.h) and *short* integers, which have at most 18 digits. They
 * need no 128-bit arithmetic, and the sum of two cannot overflow.
 */
enum { PL_SHORT_INTEGER_DIGITS = 18, PL_SHORT_INTEGER_ENCODED_MAX = 12 };

static inline uint64_t pl_power_of_ten(int exponent)
{
    static const uint64_t tens[PL_SHORT_INTEGER_DIGITS + 1] = {
        1,
        10,
        100,
        1000,
        10000,
        100000,
        1000000,
        10000000,
        100000000,
        1000000000,
        10000000000,
        100000000000,
        1000000000000,
        10000000000000,
        100000000000000,
        1000000000000000,
        10000000000000000,
        100000000000000000,
        1000000000000000000,
    };

    return tens[exponent];
}

static inline bool pl_integer_is_short(int64_t value)
{
    const int64_t limit = (int64_t)pl_power_of_ten(PL_SHORT_INTEGER_DIGITS);

    return value > -limit && value < limit;
}

/** As pl_number_encode(). */
static inline size_t pl_short_integer_encode(int64_t value, uint8_t out[PL_SHORT_INTEGER_ENCODED_MAX])
{
    uint64_t left = (uint64_t)(value < 0 ? -value : value);
    uint8_t flip = value < 0 ? 0xFF : 0;
    int digits, pairs;

    if (value == 0) {
        out[0] = 0x80;
        return 1;
    }
    digits = (64 - __builtin_clzll(left)) * 1233 >> 12; /* right, or one too low */
    digits += left >= pl_power_of_ten(digits);
    left *= digits % 2 != 0 ? 10 : 1;
    for (pairs = (digits + 1) / 2; left % 100 == 0; pairs--)
        left /= 100;
    out[0] = value < 0 ? 0x40 : 0xC0;
    out[1] = (uint8_t)(digits + 129) ^ flip;
    out[2 + pairs] = flip;
    for (int i = pairs; i > 0; i--, left /= 100)
        out[1 + i] = (uint8_t)(left % 100 + 1) ^ flip;
    return (size_t)pairs + 3;
}

/** As pl_number_size_bytes(), for an integer whose encoding has `len` bytes. */
static inline uint32_t pl_short_integer_size_bytes(int64_t value, size_t len)
{
    return value == 0 ? 1 : (uint32_t)len - 2 + (value < 0);
}

/** False unless the encoding, which must be sound, is that of a short integer. */
static inline bool pl_short_integer_decode(struct pl_bytes in, int64_t *out)
{
    const uint8_t *p = (const uint8_t *)in.data;
    uint8_t flip = p[0] == 0x40 ? 0xFF : 0;
    int pairs = (int)in.len - 3, digits;
    uint64_t value = 0;

    if (in.len == 1) {
        *out = 0;
        return true;
    }
    digits = (p[1] ^ flip) - 129;
    if (digits < 1 || digits > PL_SHORT_INTEGER_DIGITS || 2 * pairs > digits + 1)
        return false;
    for (int i = 0; i < pairs; i++)
        value = value * 100 + (p[2 + i] ^ flip) - 1;
    if (2 * pairs > digits && value % 10 != 0)
        return false; /* the last digit is after the point */
    value = 2 * pairs > digits ? value / 10 : value * pl_power_of_ten(digits - 2 * pairs);
    *out = flip != 0 ? -(int64_t)value : (int64_t)value;
    return true;
}

#endif
