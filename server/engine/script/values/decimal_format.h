/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_VALUES_DECIMAL_FORMAT_H
#define PL_ENGINE_SCRIPT_VALUES_DECIMAL_FORMAT_H

#include "model/number.h"

enum { PL_DECIMAL_FORMATTED_MAX = 256 }; /* sign, 127 digits, point, 99 digits and NUL */

/**
 * Format `number` as printf() would, but from its exact digits, rounding halves away from zero. `conversion` is a
 * single one of %f, %e, %E, %g and %G, or for whole numbers %d or %i. It may have flags, and a width and precision
 * below 100. Otherwise the result is PL_EINVALID.
 */
int pl_decimal_format(const struct pl_number *number, struct pl_bytes conversion,
                      char out[PL_DECIMAL_FORMATTED_MAX], struct pl_reason *why);

#endif
