/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_DATE_TEXT_H
#define PL_MODEL_DATE_TEXT_H

#include "base/bytes.h"

#include <time.h>

/** A date and time as ISO 8601, RFC 3339, SQL, HTTP and e-mail write them. */
struct pl_date_text {
    struct tm fields; /* from the year to the second. Their ranges are not checked */
    int32_t microseconds;
    bool has_offset;
    bool is_utc_by_default; /* the form of asctime(), which has no offset. In HTTP it means UTC */
    int32_t east_s;
    bool
        has_unknown_zone; /* after a failure: it is a date of HTTP or e-mail, except for a zone such as CET */
};

/** False: `text` has another form. Digits after the microseconds are dropped, and a leap second becomes the second before it. */
bool pl_date_text_parse(struct pl_bytes text, struct pl_date_text *out);

#endif
