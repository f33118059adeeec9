/* SPDX-License-Identifier: MIT */
#include "model/date_text.h"

#include <strings.h>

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

static size_t count_letters(struct pl_bytes in)
{
    size_t len = 0;

    while (len < in.len && (in.data[len] | 0x20) >= 'a' && (in.data[len] | 0x20) <= 'z')
        len++;
    return len;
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

/* ---- ISO 8601 ---- */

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
    out->has_unknown_zone = in.len >= 3 && count_letters(in) == in.len;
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

static bool parse_iso(struct pl_bytes in, struct pl_date_text *out)
{
    if (!take_date(&in, &out->fields))
        return false;
    return in.len == 0 || (take(&in, "Tt ") && take_time(&in, out) &&
                           parse_offset(without_zone_name(pl_bytes_trim(in)), out));
}

/* ---- HTTP (RFC 9110) and e-mail (RFC 5322) ---- */

#define COUNT(array) ((int)(sizeof(array) / sizeof(array)[0]))

/* A header may be folded over several lines. */
static bool take_spaces(struct pl_bytes *in)
{
    size_t len = in->len;

    while (take(in, " \t\r\n"))
        continue;
    return in->len < len;
}

/* Take one of `names` in any case, or its first three letters. Returns its index, or -1 and takes nothing. */
static int take_name(struct pl_bytes *in, const char *const *names, int count)
{
    size_t len = count_letters(*in);

    for (int i = 0; i < count; i++)
        if ((len == 3 || len == strlen(names[i])) && strncasecmp(in->data, names[i], len) == 0) {
            *in = pl_bytes(in->data + len, in->len - len);
            return i;
        }
    return -1;
}

/* It adds nothing to the date, so the two are not compared. */
static bool take_weekday(struct pl_bytes *in)
{
    static const char *const names[] = { "Monday", "Tuesday",  "Wednesday", "Thursday",
                                         "Friday", "Saturday", "Sunday" };

    if (take_name(in, names, COUNT(names)) < 0)
        return false;
    take(in, ",");
    take_spaces(in);
    return true;
}

static bool take_month(struct pl_bytes *in, struct tm *out)
{
    static const char *const names[] = {
        "January", "February", "March",     "April",   "May",      "June",
        "July",    "August",   "September", "October", "November", "December"
    };

    out->tm_mon = take_name(in, names, COUNT(names));
    return out->tm_mon >= 0;
}

/* Returns the number of digits, which is at most 4. */
static size_t take_number(struct pl_bytes *in, int *out)
{
    size_t len = in->len;

    take_digits(in, 4, out);
    return len - in->len;
}

static bool take_day(struct pl_bytes *in, struct tm *out)
{
    size_t digits = take_number(in, &out->tm_mday);

    return digits == 1 || digits == 2;
}

/* A year of two digits is the first such year from 1900 + `pivot` on. The result must not depend on today's date. */
static bool take_year(struct pl_bytes *in, int pivot, struct tm *out)
{
    size_t digits = take_number(in, &out->tm_year);

    if (digits == 4)
        out->tm_year -= 1900;
    else if (out->tm_year < pivot)
        out->tm_year += 100;
    return digits == 2 || digits == 4;
}

/* Other names of zones, such as IST, have several meanings. */
static bool parse_zone(struct pl_bytes in, struct pl_date_text *out)
{
    static const char *const names[] = {
        "GMT", "UT", "EDT", "EST", "CDT", "CST", "MDT", "MST", "PDT", "PST"
    };
    static const int hours_west[COUNT(names)] = { 0, 0, 4, 5, 5, 6, 6, 7, 7, 8 };
    int i = take_name(&in, names, COUNT(names));

    if (i < 0)
        return parse_offset(in, out);
    out->has_offset = true;
    out->east_s = -3600 * hours_west[i];
    return in.len == 0;
}

/* E-mail has "+0200 (CEST)". The comment adds nothing to the offset, but cannot replace it. */
static struct pl_bytes without_comment(struct pl_bytes zone)
{
    const char *bracket = memchr(zone.data, '(', zone.len);

    if (bracket != NULL && bracket > zone.data && zone.data[zone.len - 1] == ')')
        zone.len = (size_t)(bracket - zone.data);
    return pl_bytes_trim(zone);
}

/* "28 Mar 2027 09:00:00 +0200", or HTTP's obsolete "28-Mar-27 07:00:00 GMT". The pivots are those of e-mail and of cookies. */
static bool parse_day_first(struct pl_bytes in, struct pl_date_text *out)
{
    bool has_day = take_day(&in, &out->fields), has_hyphens = take(&in, "-");

    return has_day && (has_hyphens || take_spaces(&in)) && take_month(&in, &out->fields) &&
           (has_hyphens ? take(&in, "-") : take_spaces(&in)) &&
           take_year(&in, has_hyphens ? 70 : 50, &out->fields) && take_spaces(&in) && take_time(&in, out) &&
           parse_zone(without_comment(pl_bytes_trim(in)), out);
}

/* "Mar 28 07:00:00 2027" */
static bool parse_asctime(struct pl_bytes in, struct pl_date_text *out)
{
    out->is_utc_by_default = true;
    return take_month(&in, &out->fields) && take_spaces(&in) && take_day(&in, &out->fields) &&
           take_spaces(&in) && take_time(&in, out) && take_spaces(&in) && in.len == 4 &&
           take_year(&in, 0, &out->fields) && in.len == 0;
}

bool pl_date_text_parse(struct pl_bytes text, struct pl_date_text *out)
{
    struct pl_bytes in = pl_bytes_trim(text);

    *out = (struct pl_date_text){ .has_offset = false };
    if (take_weekday(&in))
        return is_next(&in, DIGITS) ? parse_day_first(in, out) : parse_asctime(in, out);
    if (parse_iso(in, out))
        return true;
    *out = (struct pl_date_text){ .has_offset = false };
    return parse_day_first(in, out);
}
