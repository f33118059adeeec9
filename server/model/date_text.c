/* SPDX-License-Identifier: MIT */
#include "model/date_text.h"

static bool is_next(const struct pl_bytes *in, const char *choices)
{
    return in->len > 0 && in->data[0] != '\0' && strchr(choices, in->data[0]) != NULL;
}

static bool take(struct pl_bytes *in, const char *choices)
{
    if (!is_next(in, choices))
        return false;
    *in = pl_bytes(in->data + 1, in->len - 1);
    return true;
}

#define DIGITS "0123456789"

static bool take_digits(struct pl_bytes *in, int count, int *out)
{
    for (*out = 0; count > 0 && take(in, DIGITS); count--)
        *out = *out * 10 + (in->data[-1] - '0');
    return count == 0;
}

/* The colons are optional. Returns how many of the three numbers were there, or 0 after a mistake. */
static int take_clock(struct pl_bytes *in, struct tm *out)
{
    if (!take_digits(in, in->len > 1 && in->data[1] == ':' ? 1 : 2, &out->tm_hour))
        return 0;
    if (!take(in, ":") && !is_next(in, DIGITS))
        return 1;
    if (!take_digits(in, 2, &out->tm_min))
        return 0;
    if (!take(in, ":") && !is_next(in, DIGITS))
        return 2;
    return take_digits(in, 2, &out->tm_sec) ? 3 : 0;
}

static bool take_date(struct pl_bytes *in, struct tm *out)
{
    bool is_valid = take_digits(in, 4, &out->tm_year), has_hyphens = take(in, "-");

    is_valid = is_valid && take_digits(in, 2, &out->tm_mon) && take(in, "-") == has_hyphens &&
               take_digits(in, 2, &out->tm_mday);
    out->tm_year -= 1900;
    out->tm_mon--;
    return is_valid;
}

static bool take_time(struct pl_bytes *in, struct pl_date_text *out)
{
    int count = take_clock(in, &out->fields), digit;

    out->fields.tm_sec -= out->fields.tm_sec == 60;
    if (count < 3 || !take(in, ".,"))
        return count >= 2;
    if (!is_next(in, DIGITS))
        return false;
    for (int32_t unit = 100000; take_digits(in, 1, &digit); unit /= 10)
        out->microseconds += digit * unit;
    return true;
}

static bool parse_offset(struct pl_bytes in, struct pl_date_text *out)
{
    int sign = is_next(&in, "-") ? -1 : 1;
    struct tm offset = { 0 };

    out->has_offset = in.len > 0;
    if (in.len == 0 || pl_bytes_equal(in, pl_str("UTC")) || (in.len == 1 && is_next(&in, "Zz")))
        return true;
    if (!take(&in, "+-") || take_clock(&in, &offset) == 0)
        return false;
    out->east_s = sign * (offset.tm_hour * 3600 + offset.tm_min * 60 + offset.tm_sec);
    return in.len == 0 && offset.tm_hour < 24 && offset.tm_min < 60 && offset.tm_sec < 60;
}

/* Java and JavaScript write "+02:00[Europe/Berlin]". The name adds nothing to the offset, but cannot replace it. */
static struct pl_bytes without_zone_name(struct pl_bytes offset)
{
    const char *bracket = memchr(offset.data, '[', offset.len);

    if (bracket != NULL && bracket > offset.data && offset.data[offset.len - 1] == ']')
        offset.len = (size_t)(bracket - offset.data);
    return offset;
}

bool pl_date_text_parse(struct pl_bytes text, struct pl_date_text *out)
{
    struct pl_bytes in = pl_bytes_trim(text);

    *out = (struct pl_date_text){ .has_offset = false };
    if (!take_date(&in, &out->fields))
        return false;
    return in.len == 0 || (take(&in, "Tt ") && take_time(&in, out) &&
                           parse_offset(without_zone_name(pl_bytes_trim(in)), out));
}
