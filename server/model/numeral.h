/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_NUMERAL_H
#define PL_MODEL_NUMERAL_H

#include "base/bytes.h"

/**
 * A number as it is written, whatever its range. DynamoDB reads numbers with integers of 32 or 64 bits, so the
 * error for a huge exponent depends on these measures.
 */
struct pl_numeral {
    bool fits_64_bits; /* the exponent does */
    bool fits_32_bits; /* the exponent does, and the scale: digits after the point minus the exponent */
    int64_t magnitude; /* significant digits minus the scale; 0 unless `fits_32_bits` */
};

#define PL_NUMERAL_INVALID "The parameter cannot be converted to a numeric value"
#define PL_NUMERAL_OVERFLOW                                                                                  \
    "Number overflow. Attempting to store a number with magnitude larger than supported range"
#define PL_NUMERAL_UNDERFLOW                                                                                 \
    "Number underflow. Attempting to store a number with magnitude smaller than supported range"

/** `text` has the syntax of a number: sign, digits with optional point, exponent. */
struct pl_numeral pl_numeral_measure(struct pl_bytes text);

#endif
