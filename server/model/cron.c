/* SPDX-License-Identifier: MIT */
#include "model/cron.h"

#include <stdlib.h>
#include <strings.h>
#include <time.h>

enum { FIELD_COUNT = 6, NAME_LEN = 3, QUOTED_MAX = 40, MINUTE_S = 60, HOUR_S = 3600, DAY_S = 86400 };
enum { MINUTE_FIELD = 1, HOUR_FIELD = 2, DAY_FIELD = 3, WEEKDAY_FIELD = 5 };
#define TIME_MAX_S   INT64_C(253402300799) /* the end of 9999 */
#define SEARCH_MAX_S (INT64_C(100) * 366 * DAY_S)

static const struct field {
    const char *title;
    int min, max;
    const char *names; /* three letters for each value, beginning with `min` */
} fields[FIELD_COUNT] = {
    { "second", 0, 59, "" },
    { "minute", 0, 59, "" },
    { "hour", 0, 23, "" },
    { "day of the month", 1, 31, "" },
    { "month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec" },
    { "day of the week", 0, 7, "sunmontuewedthufrisat" },
};

static bool has(uint64_t set, int value)
{
    return (set >> value & 1) != 0;
}

/* ---- parsing ---------------------------------------------------------------------------------------- */

static void skip(struct pl_bytes *in, size_t len)
{
    *in = pl_bytes(in->data + len, in->len - len);
}

static bool take_char(struct pl_bytes *in, char wanted)
{
    if (in->len == 0 || in->data[0] != wanted)
        return false;
    skip(in, 1);
    return true;
}

static bool take_number(struct pl_bytes *in, int min, int max, int *out)
{
    size_t len = 0;

    *out = 0;
    while (len < in->len && in->data[len] >= '0' && in->data[len] <= '9' && *out <= max)
        *out = *out * 10 + (in->data[len++] - '0');
    skip(in, len);
    return len > 0 && *out >= min && *out <= max;
}

static bool take_value(struct pl_bytes *in, const struct field *field, int *out)
{
    *out = field->min;
    for (const char *name = field->names; *name != '\0' && in->len >= NAME_LEN; name += NAME_LEN, ++*out) {
        if (strncasecmp(in->data, name, NAME_LEN) == 0) {
            skip(in, NAME_LEN);
            return true;
        }
    }
    return take_number(in, field->min, field->max, out);
}

/* One element of a list. A single value with a step runs to the end of the field's range. */
static bool take_range(struct pl_bytes *in, const struct field *field, uint64_t *set)
{
    int first = field->min, last = field->max, step = 1;

    if (!take_char(in, '*')) {
        if (!take_value(in, field, &first))
            return false;
        if (take_char(in, '-')) {
            if (!take_value(in, field, &last))
                return false;
        } else if (!pl_bytes_has_prefix(*in, pl_str("/"))) {
            last = first;
        }
    }
    if (field == &fields[WEEKDAY_FIELD] && last == 0 && first > 0)
        last = 7; /* fri-sun */
    if (take_char(in, '/') && !take_number(in, 1, field->max + 1, &step))
        return false;
    for (int value = first; value <= last; value += step)
        *set |= UINT64_C(1) << value;
    return first <= last;
}

static int parse_field(struct pl_bytes text, const struct field *field, uint64_t *set, struct pl_reason *why)
{
    struct pl_bytes quoted = pl_bytes_shortened(text, QUOTED_MAX);
    bool valid = take_range(&text, field, set);

    while (valid && take_char(&text, ','))
        valid = take_range(&text, field, set);
    if (valid && text.len == 0)
        return 0;
    return pl_reason_set(
        why, PL_EINVALID,
        "\"%.*s\" is not a valid %s: expected *, or values and ascending ranges from %d to %d, "
        "with an optional /step",
        (int)quoted.len, quoted.data, field->title, field->min, field->max);
}

static struct pl_bytes expand_alias(struct pl_bytes text)
{
    static const char *const aliases[][2] = {
        { "@hourly", "0 * * * *" },   { "@daily", "0 0 * * *" },   { "@midnight", "0 0 * * *" },
        { "@weekly", "0 0 * * 0" },   { "@monthly", "0 0 1 * *" }, { "@yearly", "0 0 1 1 *" },
        { "@annually", "0 0 1 1 *" },
    };

    for (size_t i = 0; i < sizeof aliases / sizeof *aliases; i++)
        if (pl_bytes_equal(text, pl_str(aliases[i][0])))
            return pl_str(aliases[i][1]);
    return text;
}

/* Returns the number of words. Only the first FIELD_COUNT are stored. */
static size_t split_words(struct pl_bytes text, struct pl_bytes *words)
{
    size_t count = 0;

    for (; text.len > 0; count++) {
        size_t len = 0;

        while (len < text.len && text.data[len] != ' ' && text.data[len] != '\t')
            len++;
        if (count < FIELD_COUNT)
            words[count] = pl_bytes(text.data, len);
        skip(&text, len);
        text = pl_bytes_trim(text);
    }
    return count;
}

/* Every date falls on every day of the week in some year, so only the lengths of the months matter. */
static bool has_a_date(const struct pl_cron *cron)
{
    static const int month_days[] = { 31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31 };

    for (int month = 1; month <= 12; month++)
        if (has(cron->months, month) && __builtin_ctzll(cron->days) <= month_days[month - 1])
            return true;
    return cron->either_day;
}

int pl_cron_parse(struct pl_bytes text, struct pl_cron *out, struct pl_reason *why)
{
    struct pl_cron cron = { 0 };
    uint64_t *sets[] = {
        &cron.seconds, &cron.minutes, &cron.hours, &cron.days, &cron.months, &cron.weekdays
    };
    struct pl_bytes given[1 + FIELD_COUNT] = { pl_str("0") };
    size_t count = split_words(expand_alias(pl_bytes_trim(text)), given + 1);
    const struct pl_bytes *words = count == FIELD_COUNT ? given + 1 : given;

    if (count != FIELD_COUNT && count != FIELD_COUNT - 1)
        return pl_reason_set(
            why, PL_EINVALID,
            "expected 5 fields (minute, hour, day, month, weekday), 6 with the second first, or "
            "@hourly, @daily, @weekly, @monthly or @yearly; found %zu",
            count);
    for (int i = 0; i < FIELD_COUNT; i++) {
        int rc = parse_field(words[i], &fields[i], sets[i], why);

        if (rc != 0)
            return rc;
    }
    cron.weekdays = (cron.weekdays | cron.weekdays >> 7) & 0x7f; /* 7 is Sunday too */
    cron.either_day = !pl_bytes_has_prefix(words[DAY_FIELD], pl_str("*")) &&
                      !pl_bytes_has_prefix(words[WEEKDAY_FIELD], pl_str("*"));
    cron.has_fixed_times = !pl_bytes_has_prefix(words[MINUTE_FIELD], pl_str("*")) &&
                           !pl_bytes_has_prefix(words[HOUR_FIELD], pl_str("*"));
    if (!has_a_date(&cron))
        return pl_reason_set(why, PL_EINVALID, "the job would never run: none of its months has such a day");
    *out = cron;
    return 0;
}

/* ---- searching -------------------------------------------------------------------------------------- */

/* The length of the largest unit around `time_s` (day, hour, minute or second) that does not match; else 0. */
static int64_t mismatch_s(const struct pl_cron *cron, int64_t time_s)
{
    time_t time = (time_t)time_s;
    struct tm date;
    bool day, weekday;

    gmtime_r(&time, &date);
    day = has(cron->days, date.tm_mday);
    weekday = has(cron->weekdays, date.tm_wday);
    if (!has(cron->months, date.tm_mon + 1) || !(cron->either_day ? day || weekday : day && weekday))
        return DAY_S;
    if (!has(cron->hours, date.tm_hour))
        return HOUR_S;
    if (!has(cron->minutes, date.tm_min))
        return MINUTE_S;
    return has(cron->seconds, date.tm_sec) ? 0 : 1;
}

/*
 * The nearest time at which the zone's clocks match. The parser refuses dates that never come, and the others come within 40 years.
 * Only a schedule that the clocks skip each time reaches the limit.
 */
static int64_t search_clock(const struct pl_cron *cron, const struct pl_zone *zone, int64_t time_s,
                            bool forward)
{
    for (int64_t from_s = time_s; llabs(time_s - from_s) < SEARCH_MAX_S;) {
        int64_t local_s = time_s + pl_zone_offset_at(zone, time_s).east_s;
        int64_t unit_s = mismatch_s(cron, local_s), start_s;

        if (unit_s == 0)
            return time_s;
        start_s = time_s - (local_s % unit_s + unit_s) % unit_s;
        time_s = pl_zone_find_change(zone, time_s, forward ? start_s + unit_s : start_s - 1);
    }
    return forward ? TIME_MAX_S : 0;
}

static int64_t time_of_fixed(const struct pl_zone *zone, int64_t local_s)
{
    struct pl_zone_readings readings = pl_zone_read_local(zone, local_s);

    return readings.is_skipped ? pl_zone_find_change(zone, readings.earlier_s, readings.later_s)
                               : readings.earlier_s;
}

/* After a change of the clocks, the search begins with the offset that leaves out no local time. */
static int64_t search_fixed(const struct pl_cron *cron, int64_t time_s, bool forward)
{
    int32_t now_s = pl_zone_offset_at(cron->zone, time_s).east_s,
            before_s = pl_zone_offset_at(cron->zone, time_s - DAY_S).east_s;

    for (int64_t local_s = time_s + ((now_s < before_s) == forward ? now_s : before_s);;
         local_s += forward ? 1 : -1) {
        int64_t found_s;

        local_s = search_clock(cron, NULL, local_s, forward);
        found_s = time_of_fixed(cron->zone, local_s);
        if (forward ? found_s >= time_s : found_s <= time_s)
            return found_s;
    }
}

static int64_t search(const struct pl_cron *cron, int64_t time_s, bool forward)
{
    return cron->has_fixed_times ? search_fixed(cron, time_s, forward)
                                 : search_clock(cron, cron->zone, time_s, forward);
}

static int64_t clamp(int64_t time_s)
{
    return time_s < 0 ? 0 : time_s > TIME_MAX_S ? TIME_MAX_S : time_s;
}

int64_t pl_cron_next(const struct pl_cron *cron, int64_t time_s)
{
    return search(cron, clamp(time_s) + 1, true);
}

int64_t pl_cron_latest(const struct pl_cron *cron, int64_t time_s)
{
    return search(cron, clamp(time_s), false);
}
