/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_UNIT_COMPRESSIBLE_H
#define PL_TESTS_UNIT_COMPRESSIBLE_H

#include "base/bytes.h"

#include "test.h"

/** Records of a table, its stream and its history, in two partitions. Most values are words that only a dictionary makes shorter. */
enum {
    SPAN_RECORDS = 240,
    PARTITIONS = 2,
    RECORDS = PARTITIONS * 3 * SPAN_RECORDS,
    TEXT_KEY_BYTES = 20,
    TEXT_BYTES_MAX = 6000
};

/** Keys grow with `n`. */
static inline struct pl_bytes text_key(uint32_t n, char key[TEXT_KEY_BYTES])
{
    static const char kinds[] = { 16, 21, 34 };

    memset(key, 'k', TEXT_KEY_BYTES);
    pl_put_be16(key, (uint16_t)(n / (3 * SPAN_RECORDS)));
    key[2] = kinds[n / SPAN_RECORDS % 3];
    pl_put_be32(key + 16, n);
    return pl_bytes(key, TEXT_KEY_BYTES);
}

static inline struct pl_bytes text_value(uint32_t n, uint32_t version, char value[TEXT_BYTES_MAX])
{
    uint64_t random = (uint64_t)version << 32 | n;
    size_t len = test_random(&random) % (n % 40 == 0 ? TEXT_BYTES_MAX : 600);

    for (size_t at = 0; at < len; at += 16) {
        uint64_t word = n % 31 == 0 ? test_random(&random) : 1 + test_random(&random) % 200;

        pl_put_le64(value + at, test_random(&word));
        pl_put_le64(value + at + 8, test_random(&word));
    }
    value[0] = (char)0xf0; /* a history's record may begin with any byte */
    value[n / SPAN_RECORDS % 3 == 2 ? 24 : 0] = 1;
    return pl_bytes(value, len);
}

#endif
