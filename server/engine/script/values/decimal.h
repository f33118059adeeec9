/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_VALUES_DECIMAL_H
#define PL_ENGINE_SCRIPT_VALUES_DECIMAL_H

#include "model/number.h"

/**
 * Arithmetic for Lua's operators that DynamoDB itself does not need. Each result is exact. PL_EINVALID, with
 * a sentence, when it needs more than 38 digits, is out of range, or divides by zero.
 */
int pl_decimal_multiply(const struct pl_number *a, const struct pl_number *b, struct pl_number *out,
                        struct pl_reason *why);
int pl_decimal_divide(const struct pl_number *a, const struct pl_number *b, struct pl_number *out,
                      struct pl_reason *why);

/** The largest integer not above a / b, as Lua's //. */
int pl_decimal_floor_divide(const struct pl_number *a, const struct pl_number *b, struct pl_number *out,
                            struct pl_reason *why);

/** a - (a // b) * b, as Lua's %: it has the sign of b. */
int pl_decimal_modulo(const struct pl_number *a, const struct pl_number *b, struct pl_number *out,
                      struct pl_reason *why);

enum { PL_DECIMAL_PLACES_MAX = 200 };

/**
 * a / b, rounded to `places` digits after the point, halves away from zero. A negative `places` rounds to tens,
 * hundreds and so on. Its magnitude is at most PL_DECIMAL_PLACES_MAX.
 */
int pl_decimal_divide_rounded(const struct pl_number *a, const struct pl_number *b, int places,
                              struct pl_number *out, struct pl_reason *why);

#endif
