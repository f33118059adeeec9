/* SPDX-License-Identifier: MIT */
#include "model/numeral.h"

#include <ctype.h>

/* The exponent that begins at `at`. It stops growing once it is beyond 64 bits. */
static __int128 read_exponent(struct pl_bytes text, size_t at)
{
    __int128 sum = 0;
    bool negative = false;

    for (; at < text.len && sum <= UINT64_MAX; at++) {
        negative = negative || text.data[at] == '-';
        if (isdigit((unsigned char)text.data[at]))
            sum = sum * 10 + (text.data[at] - '0');
    }
    return negative ? -sum : sum;
}

static bool fits_32_bits(__int128 number)
{
    return number >= INT32_MIN && number <= INT32_MAX;
}

struct pl_numeral pl_numeral_measure(struct pl_bytes text)
{
    struct pl_numeral numeral = { 0 };
    int64_t significant = 0, fraction = 0;
    bool after_point = false;
    __int128 exponent;
    size_t at;

    for (at = 0; at < text.len && text.data[at] != 'e' && text.data[at] != 'E'; at++) {
        after_point = after_point || text.data[at] == '.';
        if (!isdigit((unsigned char)text.data[at]))
            continue;
        significant += significant > 0 || text.data[at] != '0';
        fraction += after_point;
    }
    exponent = read_exponent(text, at);
    numeral.fits_64_bits = exponent >= INT64_MIN && exponent <= INT64_MAX;
    numeral.fits_32_bits = fits_32_bits(exponent) && fits_32_bits(fraction - exponent);
    if (numeral.fits_32_bits)
        numeral.magnitude = significant - (int64_t)(fraction - exponent);
    return numeral;
}
