/* SPDX-License-Identifier: MIT */
#include "cli/format/csv_date.h"

#include <ctype.h>
#include <stdio.h>

enum { YEAR_MIN = 1900, YEAR_MAX = 2199, TEXT_BYTES_MAX = sizeof "September 30, 2026" - 1 };

/* A number, or the name of a month. */
struct field {
    unsigned value;
    size_t digit_count;        /* 0: it is a name */
    struct pl_bytes separator; /* after it */
};

struct date {
    unsigned year, month, day;
    bool needs_order; /* `day` and `month` are the first and second number, and may have to be swapped */
};

/* A name may be cut to three letters or more. 0: it is none. */
static unsigned month_named(struct pl_bytes name)
{
    static const char *const names[] = {
        "january", "february", "march",     "april",   "may",      "june",
        "july",    "august",   "september", "october", "november", "december"
    };

    for (unsigned i = 0; i < sizeof names / sizeof names[0] && name.len >= 3; i++)
        if (strncasecmp(names[i], name.data, name.len) == 0)
            return i + 1;
    return 0;
}

static int is_separator(int c)
{
    return c == '/' || c == '.' || c == '-' || c == ' ' || c == ',';
}

static struct pl_bytes take_while(struct pl_bytes *text, int (*belongs)(int c))
{
    struct pl_bytes taken = pl_bytes(text->data, 0);

    while (taken.len < text->len && belongs((uint8_t)text->data[taken.len]))
        taken.len++;
    *text = pl_bytes(text->data + taken.len, text->len - taken.len);
    return taken;
}

static bool take_field(struct pl_bytes *text, struct field *out)
{
    struct pl_bytes digits = take_while(text, isdigit);

    *out = (struct field){ .digit_count = digits.len };
    if (digits.len == 0)
        out->value = month_named(take_while(text, isalpha));
    for (size_t i = 0; i < digits.len; i++)
        out->value = out->value * 10 + (unsigned)(digits.data[i] - '0');
    out->separator = take_while(text, is_separator);
    return digits.len > 0 ? digits.len <= 2 || digits.len == 4 : out->value > 0;
}

/* Three numbers need the same mark between them. 2026.1.3 is more likely a version than a date. */
static bool are_numbers_of_date(const struct field fields[3])
{
    struct pl_bytes mark = fields[0].separator;

    if (mark.len != 1 || strchr("/.-", mark.data[0]) == NULL || !pl_bytes_equal(mark, fields[1].separator))
        return false;
    return fields[0].digit_count != 4 || mark.data[0] != '.' ||
           fields[1].digit_count + fields[2].digit_count == 4;
}

static bool parse(struct pl_bytes text, struct date *out)
{
    struct field fields[3];
    const struct field *year = &fields[2], *month = &fields[1], *day = &fields[0];

    if (text.len > TEXT_BYTES_MAX || text.len == 0 || !isdigit((uint8_t)text.data[text.len - 1]))
        return false;
    for (size_t i = 0; i < 3; i++)
        if (!take_field(&text, &fields[i]) || (fields[i].separator.len == 0) != (i == 2))
            return false;
    if (fields[0].digit_count == 4) {
        year = &fields[0];
        day = &fields[2];
    } else if (fields[0].digit_count == 0) {
        month = &fields[0];
        day = &fields[1];
    }
    *out =
        (struct date){ year->value, month->value, day->value, day == &fields[0] && month->digit_count > 0 };
    return text.len == 0 && year->digit_count == 4 && day->digit_count > 0 && day->digit_count <= 2 &&
           month->digit_count <= 2 && (month->digit_count == 0 || are_numbers_of_date(fields));
}

static struct date swapped(struct date date)
{
    return (struct date){ .year = date.year, .month = date.day, .day = date.month };
}

static bool exists(struct date date)
{
    static const uint8_t days[] = { 0, 31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31 };
    bool is_leap = date.year % 4 == 0 && (date.year % 100 != 0 || date.year % 400 == 0);

    return date.month <= 12 && date.day >= 1 &&
           date.day <= days[date.month] + (unsigned)(date.month == 2 && is_leap);
}

bool pl_cell_date(struct pl_bytes text, enum pl_date_order order, char out[PL_CELL_DATE_BYTES])
{
    struct date date;

    if (!parse(pl_bytes_trim(text), &date))
        return false;
    if (date.needs_order && order == PL_DATES_MDY)
        date = swapped(date);
    return exists(date) && snprintf(out, PL_CELL_DATE_BYTES, "%04u-%02u-%02u", date.year, date.month,
                                    date.day) < PL_CELL_DATE_BYTES;
}

enum pl_cell_kind pl_cell_date_kind(struct pl_bytes text)
{
    struct date date;
    bool dmy, mdy;

    text = pl_bytes_trim(text);
    if (!parse(text, &date))
        return PL_CELL_TEXT;
    dmy = exists(date);
    mdy = date.needs_order && exists(swapped(date));
    if (!dmy && !mdy)
        return PL_CELL_TEXT;
    if (text.len == PL_CELL_DATE_BYTES - 1 && text.data[4] == '-' && text.data[7] == '-')
        return PL_CELL_ISO_DATE;
    if (date.year < YEAR_MIN || date.year > YEAR_MAX)
        return PL_CELL_FAR_DATE;
    if (!date.needs_order)
        return PL_CELL_CLEAR_DATE;
    if (dmy && mdy && memchr(text.data, '.', text.len) == NULL)
        return PL_CELL_DATE;
    return dmy ? PL_CELL_DMY : PL_CELL_MDY;
}
