/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_TIMESTAMP_H
#define PL_BASE_TIMESTAMP_H

#include <stdint.h>

/** Converts between milliseconds since 1970 and ISO 8601 in UTC, such as 2026-01-31T12:00:00.000Z. */

enum { PL_TIMESTAMP_BYTES = 48 };

void pl_timestamp_format(int64_t ms, char out[PL_TIMESTAMP_BYTES]);

/** The fraction of a second is optional. Returns 0 if `text` is not a timestamp. */
int64_t pl_timestamp_parse(const char *text);

#endif
