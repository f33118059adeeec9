/* SPDX-License-Identifier: MIT */
#include "base/timestamp.h"

#include <ctype.h>
#include <stdio.h>
#include <time.h>

void pl_timestamp_format(int64_t ms, char out[PL_TIMESTAMP_BYTES])
{
    time_t seconds = ms / 1000 - (ms % 1000 < 0);
    struct tm calendar;
    size_t len;

    gmtime_r(&seconds, &calendar);
    len = (size_t)snprintf(out, PL_TIMESTAMP_BYTES, "%04d", calendar.tm_year + 1900);
    len += strftime(out + len, PL_TIMESTAMP_BYTES - len, "-%m-%dT%T", &calendar);
    snprintf(out + len, PL_TIMESTAMP_BYTES - len, ".%03dZ", (int)((ms % 1000 + 1000) % 1000));
}

int64_t pl_timestamp_parse(const char *text)
{
    struct tm calendar = { 0 };
    const char *rest = strptime(text, "%Y-%m-%dT%T", &calendar);
    int64_t ms;

    if (rest == NULL)
        return 0;
    ms = (int64_t)timegm(&calendar) * 1000;
    if (*rest++ == '.')
        for (int64_t unit_ms = 100; isdigit((uint8_t)*rest); unit_ms /= 10)
            ms += unit_ms * (*rest++ - '0');
    return ms;
}
