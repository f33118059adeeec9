/* SPDX-License-Identifier: MIT */
#include "model/zone.h"

#include <stdlib.h>
#include <time.h>

enum { HOUR_S = 3600, DAY_S = 86400, HEADER_BYTES = 44, TYPE_BYTES = 6 };

/* Such as "Sunday of the fifth or last week of March, at 2:00". */
struct yearly_change {
    long month, week, weekday;
    int32_t at_s;
};

struct pl_zone {
    /* The listed changes, as views of `file`. */
    uint32_t change_count, type_count;
    const uint8_t *times, *type_numbers, *types;
    struct pl_bytes abbreviations;

    /* The rule for all later times, if they still have changes. */
    bool has_rule;
    struct pl_zone_offset standard, summer;
    struct yearly_change summer_begins, summer_ends;

    char file[];
};

static void set_abbreviation(struct pl_zone_offset *offset, const char *text, size_t len)
{
    memcpy(offset->abbreviation, text,
           len < sizeof offset->abbreviation ? len : sizeof offset->abbreviation - 1);
}

/* ---- the rule, such as CET-1CEST,M3.5.0,M10.5.0/3 ---- */

static bool take(const char **in, char wanted)
{
    bool is_there = **in == wanted;

    *in += is_there;
    return is_there;
}

static bool take_number(const char **in, long min, long max, long *out)
{
    size_t len = strspn(*in, "0123456789");

    *out = strtol(*in, NULL, 10);
    *in += len;
    return len > 0 && *out >= min && *out <= max;
}

static bool take_duration(const char **in, int32_t *out_s)
{
    int sign = !take(in, '+') && take(in, '-') ? -1 : 1;
    long hours, minutes = 0, seconds = 0;

    if (!take_number(in, 0, 167, &hours) || (take(in, ':') && !take_number(in, 0, 59, &minutes)) ||
        (take(in, ':') && !take_number(in, 0, 59, &seconds)))
        return false;
    *out_s = (int32_t)(sign * (hours * HOUR_S + minutes * 60 + seconds));
    return true;
}

/* A rule counts its offsets westwards. */
static bool take_offset(const char **in, int32_t default_east_s, struct pl_zone_offset *out)
{
    bool is_quoted = take(in, '<');
    size_t len = strcspn(*in, is_quoted ? ">" : "0123456789+-,");
    int32_t west_s = -default_east_s;

    set_abbreviation(out, *in, len);
    *in += len;
    if ((is_quoted && !take(in, '>')) || (**in != ',' && !take_duration(in, &west_s)))
        return false;
    out->east_s = -west_s;
    return abs(west_s) < DAY_S;
}

/* POSIX also has changes on a day of the year, which no zone uses. */
static bool take_change(const char **in, struct yearly_change *out)
{
    out->at_s = 2 * HOUR_S;
    return take(in, ',') && take(in, 'M') && take_number(in, 1, 12, &out->month) && take(in, '.') &&
           take_number(in, 1, 5, &out->week) && take(in, '.') && take_number(in, 0, 6, &out->weekday) &&
           (!take(in, '/') || take_duration(in, &out->at_s));
}

static bool parse_rule(struct pl_zone *zone, const char *in)
{
    zone->has_rule = strchr(in, ',') != NULL;
    zone->summer.is_summer = true;
    if (!take(&in, '\n') || strchr(in, '\n') == NULL)
        return false;
    return !zone->has_rule ||
           (take_offset(&in, 0, &zone->standard) &&
            take_offset(&in, zone->standard.east_s + HOUR_S, &zone->summer) &&
            take_change(&in, &zone->summer_begins) && take_change(&in, &zone->summer_ends));
}

static int64_t local_time_of(const struct yearly_change *change, int tm_year)
{
    bool is_last = change->week == 5;
    struct tm week = { .tm_year = tm_year,
                       .tm_mon = (int)change->month - !is_last,
                       .tm_mday = is_last ? 1 - 7 : 1 + 7 * ((int)change->week - 1) };
    int64_t week_s = timegm(&week);

    return week_s + (change->weekday - week.tm_wday + 7) % 7 * DAY_S + change->at_s;
}

static struct pl_zone_offset offset_by_rule(const struct pl_zone *zone, int64_t time_s)
{
    struct tm date;
    int64_t begins_s, ends_s;
    bool is_summer;

    gmtime_r(&(time_t){ time_s }, &date);
    begins_s = local_time_of(&zone->summer_begins, date.tm_year) - zone->standard.east_s;
    ends_s = local_time_of(&zone->summer_ends, date.tm_year) - zone->summer.east_s;
    is_summer =
        begins_s < ends_s ? time_s >= begins_s && time_s < ends_s : time_s >= begins_s || time_s < ends_s;
    return is_summer ? zone->summer : zone->standard;
}

/* ---- the listed changes ---- */

/* A file has two blocks: one with times of 4 bytes for old readers, and one with times of 8. */
static bool take_block(struct pl_zone *zone, struct pl_bytes *in, uint64_t time_bytes)
{
    enum { UT_FLAGS, STANDARD_FLAGS, LEAP_SECONDS, CHANGES, TYPES, CHARACTERS, COUNTS };
    uint64_t count[COUNTS], len;

    if (in->len < HEADER_BYTES || !pl_bytes_has_prefix(*in, pl_str("TZif")))
        return false;
    for (size_t i = 0; i < COUNTS; i++)
        count[i] = pl_get_be32(in->data + HEADER_BYTES - 4 * (COUNTS - i));
    len = HEADER_BYTES + count[CHANGES] * (time_bytes + 1) + count[TYPES] * TYPE_BYTES + count[CHARACTERS] +
          count[STANDARD_FLAGS] + count[UT_FLAGS];
    if (len > in->len || count[LEAP_SECONDS] > 0)
        return false;
    zone->change_count = (uint32_t)count[CHANGES];
    zone->type_count = (uint32_t)count[TYPES];
    zone->times = (const uint8_t *)in->data + HEADER_BYTES;
    zone->type_numbers = zone->times + count[CHANGES] * time_bytes;
    zone->types = zone->type_numbers + count[CHANGES];
    zone->abbreviations = pl_bytes(zone->types + count[TYPES] * TYPE_BYTES, count[CHARACTERS]);
    *in = pl_bytes(in->data + len, in->len - len);
    return true;
}

static struct pl_zone_offset offset_of_type(const struct pl_zone *zone, size_t number)
{
    const uint8_t *type = zone->types + number * TYPE_BYTES;
    struct pl_zone_offset offset = { (int32_t)pl_get_be32(type), type[4] != 0 };

    if (type[5] < zone->abbreviations.len)
        set_abbreviation(&offset, zone->abbreviations.data + type[5], zone->abbreviations.len - type[5]);
    return offset;
}

static bool has_valid_types(const struct pl_zone *zone)
{
    for (uint32_t i = 0; i < zone->change_count; i++)
        if (zone->type_numbers[i] >= zone->type_count)
            return false;
    for (uint32_t i = 0; i < zone->type_count; i++)
        if (llabs(offset_of_type(zone, i).east_s) >= DAY_S)
            return false;
    return zone->type_count > 0;
}

int pl_zone_parse(struct pl_bytes file, struct pl_zone **out)
{
    struct pl_zone *zone = calloc(1, sizeof *zone + file.len + 1);

    if (zone == NULL)
        return PL_ENOMEM;
    file.data = memcpy(zone->file, file.data, file.len);
    if (!take_block(zone, &file, 4) || !take_block(zone, &file, 8) || !has_valid_types(zone) ||
        !parse_rule(zone, file.data)) {
        free(zone);
        return PL_ECORRUPT;
    }
    *out = zone;
    return 0;
}

/* ---- asking ---- */

struct pl_zone_offset pl_zone_offset_at(const struct pl_zone *zone, int64_t time_s)
{
    size_t passed = 0;

    if (zone == NULL)
        return (struct pl_zone_offset){ .abbreviation = "UTC" };
    for (size_t end = zone->change_count; passed < end;) {
        size_t middle = (passed + end) / 2;

        if ((int64_t)pl_get_be64(zone->times + 8 * middle) <= time_s)
            passed = middle + 1;
        else
            end = middle;
    }
    if (passed == zone->change_count && zone->has_rule)
        return offset_by_rule(zone, time_s);
    return offset_of_type(zone, passed == 0 ? 0 : zone->type_numbers[passed - 1]);
}

static int32_t east_at(const struct pl_zone *zone, int64_t time_s)
{
    return pl_zone_offset_at(zone, time_s).east_s;
}

/* No zone has changed its offset twice within two days. */
struct pl_zone_readings pl_zone_read_local(const struct pl_zone *zone, int64_t local_s)
{
    int64_t old_s = local_s - east_at(zone, local_s - DAY_S),
            new_s = local_s - east_at(zone, local_s + DAY_S);
    bool fits_old = old_s + east_at(zone, old_s) == local_s,
         fits_new = new_s + east_at(zone, new_s) == local_s;

    return (struct pl_zone_readings){ .earlier_s = fits_old ? old_s : new_s,
                                      .later_s = fits_new ? new_s : old_s,
                                      .is_skipped = !fits_old && !fits_new };
}

int64_t pl_zone_find_change(const struct pl_zone *zone, int64_t from_s, int64_t to_s)
{
    int32_t east_s = east_at(zone, from_s);

    if (east_at(zone, to_s) == east_s)
        return to_s;
    while (llabs(to_s - from_s) > 1) {
        int64_t middle_s = from_s + (to_s - from_s) / 2;

        if (east_at(zone, middle_s) == east_s)
            from_s = middle_s;
        else
            to_s = middle_s;
    }
    return to_s;
}
