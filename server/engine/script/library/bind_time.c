/* SPDX-License-Identifier: MIT */
#include "engine/script/library/bind_time.h"

#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_number.h"
#include "model/date_text.h"
#include "model/tzdata.h"

#include <lauxlib.h>
#include <locale.h>
#include <math.h>
#include <stdlib.h>

/* Within this file, a time counts microseconds. A float in Lua has about that precision. */
#define SECOND_US INT64_C(1000000)
#define FIRST_S   (-62135596800.0) /* the beginning of the year 1 */
#define END_S     253402300800.0   /* the end of 9999 */

enum { QUOTED_MAX = 60, CONVERSION_COST_BYTES = 256, DAYS_MAX = 10000 * 366 };
enum ambiguous { COMPATIBLE, EARLIER, LATER, REJECT, NOT_GIVEN };

/* What the clocks of a zone show at some time. */
struct local_time {
    struct tm fields;
    int32_t microseconds;
    struct pl_zone_offset offset;
};

/* ---- arguments ---- */

/* A stored time may have become a decimal. Any other value gives NaN, which is in no range. */
static double to_number(lua_State *L, int index)
{
    struct pl_number number;

    if (lua_type(L, index) == LUA_TNUMBER)
        return lua_tonumber(L, index);
    if (!pl_number_is(L, index) || pl_number_read(L, index, &number, NULL) != 0)
        return NAN;
    return pl_number_to_double(&number, &(bool){ false });
}

static int64_t to_microseconds(double seconds)
{
    return (int64_t)floor(seconds) * SECOND_US + llround((seconds - floor(seconds)) * SECOND_US);
}

static int64_t check_time(lua_State *L, int arg)
{
    double seconds = to_number(L, arg);

    luaL_argexpected(L, pl_number_is(L, arg), arg, "seconds since 1970");
    luaL_argcheck(L, seconds >= FIRST_S && seconds < END_S, arg,
                  "the time is not in the years 1 to 9999: expected seconds, and not milliseconds");
    return to_microseconds(seconds);
}

static const struct pl_zone *check_zone(lua_State *L, int arg)
{
    const struct pl_zone *zone = NULL;
    struct pl_reason why;
    struct pl_bytes name;

    luaL_argexpected(L, lua_isnoneornil(L, arg) || lua_isstring(L, arg), arg, "the name of a time zone");
    name.data = luaL_optlstring(L, arg, "UTC", &name.len);
    if (pl_tzdata_find(name, &zone, &why) != 0) {
        pl_sandbox_charge_slow(L, name.len);
        luaL_argerror(L, arg, why.text);
    }
    return zone;
}

static bool is_listed(const char *name, const char *list)
{
    for (size_t len; *list != '\0'; list += len + strspn(list + len, ", ")) {
        len = strcspn(list, ",");
        if (pl_bytes_equal(pl_str(name), pl_bytes(list, len)))
            return true;
    }
    return false;
}

/* Like lua_next(), with the three results of __pairs on top of the stack. */
static bool step_iterator(lua_State *L)
{
    lua_pushvalue(L, -3);
    lua_pushvalue(L, -3);
    lua_rotate(L, -3, -1);
    lua_call(L, 2, 2);
    return !lua_isnil(L, -2);
}

/* A misspelt field would otherwise count as absent. The map of a stored item is a view, which has __pairs. */
static void check_fields(lua_State *L, int arg, const char *known)
{
    int top = lua_gettop(L);
    bool is_view = lua_isuserdata(L, arg) && luaL_getmetafield(L, arg, "__pairs") != LUA_TNIL;

    if (is_view) {
        lua_pushvalue(L, arg);
        lua_call(L, 1, 3);
    } else {
        luaL_checktype(L, arg, LUA_TTABLE);
        lua_pushnil(L);
    }
    while (is_view ? step_iterator(L) : lua_next(L, arg) != 0) {
        lua_pop(L, 1);
        if (lua_type(L, -1) != LUA_TSTRING || !is_listed(lua_tostring(L, -1), known))
            luaL_argerror(
                L, arg,
                lua_pushfstring(L, "there is no field %s: expected %s", luaL_tolstring(L, -1, NULL), known));
    }
    lua_settop(L, top);
}

/* With NaN as `absent`, the field is required. */
static double get_number(lua_State *L, int arg, const char *name, double absent, double size_max)
{
    double value = lua_getfield(L, arg, name) == LUA_TNIL ? absent : to_number(L, -1);

    lua_pop(L, 1);
    if (!(fabs(value) <= size_max))
        luaL_argerror(
            L, arg, lua_pushfstring(L, "%s %s", name, isnan(value) ? "must be a number" : "is out of range"));
    return value;
}

static int get_integer(lua_State *L, int arg, const char *name, double absent)
{
    double value = get_number(L, arg, name, absent, DAYS_MAX);

    if (value != floor(value))
        luaL_argerror(L, arg, lua_pushfstring(L, "%s must be an integer", name));
    return (int)value;
}

static enum ambiguous check_options(lua_State *L, int arg)
{
    static const char *const names[] = { "compatible", "earlier", "later", "reject" };

    if (lua_isnoneornil(L, arg))
        return NOT_GIVEN;
    check_fields(L, arg, "ambiguous");
    if (lua_getfield(L, arg, "ambiguous") == LUA_TNIL)
        return NOT_GIVEN;
    for (enum ambiguous choice = COMPATIBLE; choice < NOT_GIVEN && lua_isstring(L, -1); choice++)
        if (strcmp(lua_tostring(L, -1), names[choice]) == 0)
            return choice;
    return luaL_argerror(L, arg, "ambiguous must be \"compatible\", \"earlier\", \"later\" or \"reject\"");
}

/* ---- between times and local times ---- */

static struct local_time to_local(int64_t time_us, const struct pl_zone *zone)
{
    struct local_time local = { .microseconds = (int32_t)((time_us % SECOND_US + SECOND_US) % SECOND_US) };
    int64_t time_s = (time_us - local.microseconds) / SECOND_US;

    local.offset = pl_zone_offset_at(zone, time_s);
    gmtime_r(&(time_t){ time_s + local.offset.east_s }, &local.fields);
    return local;
}

static int days_in_month(const struct tm *date)
{
    struct tm last = { .tm_year = date->tm_year, .tm_mon = date->tm_mon + 1 };

    timegm(&last);
    return last.tm_mday;
}

/* Here and below, false means that an error message was pushed. */
static bool has_valid_ranges(lua_State *L, const struct tm *date)
{
    const struct {
        const char *name;
        int value, min, max;
    } ranges[] = {
        { "year", date->tm_year + 1900, 1, 9999 },
        { "month", date->tm_mon + 1, 1, 12 },
        { "day", date->tm_mday, 1, days_in_month(date) },
        { "hour", date->tm_hour, 0, 23 },
        { "minute", date->tm_min, 0, 59 },
        { "second", date->tm_sec, 0, 59 },
    };

    for (size_t i = 0; i < sizeof ranges / sizeof ranges[0]; i++)
        if (ranges[i].value < ranges[i].min || ranges[i].value > ranges[i].max) {
            lua_pushfstring(L, "the %s must be from %d to %d, and is %d", ranges[i].name, ranges[i].min,
                            ranges[i].max, ranges[i].value);
            return false;
        }
    return true;
}

static bool from_local(lua_State *L, struct tm date, const struct pl_zone *zone, enum ambiguous choice,
                       int64_t *out_s)
{
    struct pl_zone_readings readings = pl_zone_read_local(zone, timegm(&date));
    char text[64];

    *out_s =
        choice == LATER || (choice != EARLIER && readings.is_skipped) ? readings.later_s : readings.earlier_s;
    if (choice != REJECT || readings.earlier_s == readings.later_s)
        return true;
    strftime(text, sizeof text, "%F %T", &date);
    lua_pushfstring(L, "%s %s in this time zone, because its clocks change", text,
                    readings.is_skipped ? "does not exist" : "occurs twice");
    return false;
}

/* The last microseconds of 9999 must not be rounded to the year 10000, which check_time() refuses. */
static int push_seconds(lua_State *L, int64_t time_us)
{
    double seconds = (double)time_us / SECOND_US;

    if (time_us % SECOND_US == 0)
        lua_pushinteger(L, time_us / SECOND_US);
    else
        lua_pushnumber(L, seconds == END_S && time_us < (int64_t)END_S * SECOND_US ? nextafter(END_S, 0)
                                                                                   : seconds);
    return 1;
}

/* ---- text ---- */

static bool read_text(lua_State *L, struct pl_bytes text, int64_t *out_us)
{
    bool has_zone = !lua_isnoneornil(L, 2);
    const struct pl_zone *zone = check_zone(L, 2);
    enum ambiguous choice = check_options(L, 3);
    struct pl_date_text date;
    int64_t time_s;

    if (!pl_date_text_parse(text, &date)) {
        lua_pushstring(
            L, date.has_unknown_zone
                   ? "the name of its zone is unknown or ambiguous: use an offset such as +01:00"
                   : "expected a date such as 2027-03-28, 2027-03-28 09:00 or 2027-03-28T09:00:00+02:00");
        return false;
    }
    if (!date.has_offset && !has_zone && !date.is_utc_by_default) {
        lua_pushliteral(L, "it has no offset such as Z or +02:00, and no time zone was given");
        return false;
    }
    if (!has_valid_ranges(L, &date.fields) ||
        !from_local(L, date.fields, date.has_offset ? NULL : zone, choice, &time_s))
        return false;
    time_s -= date.east_s;
    if (time_s < (int64_t)FIRST_S || time_s >= (int64_t)END_S) {
        lua_pushliteral(L, "in UTC, it is not in the years 1 to 9999");
        return false;
    }
    *out_us = time_s * SECOND_US + date.microseconds;
    return true;
}

static int parse(lua_State *L)
{
    struct pl_bytes text;
    int64_t time_us;

    luaL_checktype(L, 1, LUA_TSTRING);
    text.data = lua_tolstring(L, 1, &text.len);
    pl_sandbox_charge(L, text.len);
    if (read_text(L, text, &time_us))
        return push_seconds(L, time_us);
    lua_pushlstring(L, text.data, pl_bytes_shortened(text, QUOTED_MAX).len);
    lua_pushnil(L);
    lua_pushfstring(L, "\"%s\" is not a valid time: %s", lua_tostring(L, -2), lua_tostring(L, -3));
    return 2;
}

static void push_rfc_3339(lua_State *L, const struct local_time *local, bool is_utc)
{
    const struct tm *date = &local->fields;
    int offset_s = abs(local->offset.east_s);
    char text[160], fraction[16], offset[32] = "Z";

    snprintf(fraction, sizeof fraction, ".%06d", (int)local->microseconds);
    if (local->microseconds % 1000 == 0)
        fraction[local->microseconds == 0 ? 0 : strlen(".123")] = '\0';
    if (!is_utc)
        snprintf(offset, sizeof offset, "%c%02d:%02d:%02d", local->offset.east_s < 0 ? '-' : '+',
                 offset_s / 3600, offset_s / 60 % 60, offset_s % 60);
    if (offset_s % 60 == 0)
        offset[strlen("+02:00")] = '\0';
    snprintf(text, sizeof text, "%04d-%02d-%02dT%02d:%02d:%02d%s%s", date->tm_year + 1900, date->tm_mon + 1,
             date->tm_mday, date->tm_hour, date->tm_min, date->tm_sec, fraction, offset);
    lua_pushstring(L, text);
}

/* %3N and %6N, as in GNU date. The digits are cut and not rounded, so they never carry into the seconds. */
static bool add_fraction(luaL_Buffer *out, const char *at, int32_t microseconds)
{
    char digits[16];

    if ((at[1] != '3' && at[1] != '6') || at[2] != 'N')
        return false;
    snprintf(digits, sizeof digits, "%06d", (int)microseconds);
    luaL_addlstring(out, digits, (size_t)(at[1] - '0'));
    return true;
}

/* Add the conversion that begins at `at`, within a Lua string, and return its length. */
static size_t add_conversion(luaL_Buffer *out, const char *at, struct local_time local)
{
    size_t len = at[1] == '-' ? 3 : 2;
    char conversion[4] = "", text[64] = "";
    locale_t plain;

    if (add_fraction(out, at, local.microseconds))
        return strlen("%3N");
    memcpy(conversion, at, len);
    if (at[len - 1] == '\0' || strchr("aAbBcCdDeFgGhHIjmMnprRStTuUVwWxXyYzZ%", at[len - 1]) == NULL)
        luaL_argerror(out->L, 3, lua_pushfstring(out->L, "invalid conversion '%s'", conversion));
    plain = newlocale(LC_ALL_MASK, "C", NULL);
    if (plain == NULL)
        return (size_t)luaL_error(out->L, "not enough memory");
    local.fields.tm_gmtoff = local.offset.east_s;
    local.fields.tm_zone = local.offset.abbreviation;
    strftime_l(text, sizeof text, conversion, &local.fields, plain);
    freelocale(plain);
    luaL_addstring(out, text);
    return len;
}

static int format(lua_State *L)
{
    int64_t time_us = check_time(L, 1);
    const struct pl_zone *zone = check_zone(L, 2);
    struct local_time local = to_local(time_us, zone);
    size_t len;
    const char *pattern = luaL_optlstring(L, 3, NULL, &len);
    luaL_Buffer out;

    if (pattern == NULL) {
        push_rfc_3339(L, &local, zone == NULL);
        return 1;
    }
    luaL_argcheck(L, memchr(pattern, '%', len) != NULL, 3, "expected a pattern such as \"%Y-%m-%d %H:%M\"");
    luaL_argcheck(L, pattern[0] != '!', 3, "leave out the ! of os.date, and give \"UTC\" as the zone");
    luaL_buffinit(L, &out);
    for (size_t i = 0; i < len;) {
        pl_sandbox_charge(L, pattern[i] == '%' ? CONVERSION_COST_BYTES : 1);
        if (pattern[i] == '%')
            i += add_conversion(&out, pattern + i, local);
        else
            luaL_addchar(&out, pattern[i++]);
    }
    luaL_pushresult(&out);
    return 1;
}

/* ---- fields and arithmetic ---- */

static void set_integer(lua_State *L, const char *name, int value)
{
    lua_pushinteger(L, value);
    lua_setfield(L, -2, name);
}

static int fields(lua_State *L)
{
    int64_t time_us = check_time(L, 1);
    struct local_time local = to_local(time_us, check_zone(L, 2));

    lua_createtable(L, 0, 10);
    set_integer(L, "year", local.fields.tm_year + 1900);
    set_integer(L, "month", local.fields.tm_mon + 1);
    set_integer(L, "day", local.fields.tm_mday);
    set_integer(L, "hour", local.fields.tm_hour);
    set_integer(L, "min", local.fields.tm_min);
    set_integer(L, "wday", local.fields.tm_wday + 1);
    set_integer(L, "yday", local.fields.tm_yday + 1);
    set_integer(L, "offset", local.offset.east_s);
    push_seconds(L, local.fields.tm_sec * SECOND_US + local.microseconds);
    lua_setfield(L, -2, "sec");
    lua_pushboolean(L, local.offset.is_summer);
    lua_setfield(L, -2, "isdst");
    return 1;
}

/* `offset` only chooses between two readings, because it is outdated once the caller has changed another field. */
static int make(lua_State *L)
{
    bool has_zone = !lua_isnoneornil(L, 2);
    const struct pl_zone *zone = check_zone(L, 2);
    enum ambiguous choice = check_options(L, 3);
    struct tm date = { 0 };
    double seconds;
    int64_t time_s;
    int east_s;

    check_fields(L, 1, "year, month, day, hour, min, sec, offset, wday, yday, isdst");
    date.tm_year = get_integer(L, 1, "year", NAN) - 1900;
    date.tm_mon = get_integer(L, 1, "month", NAN) - 1;
    date.tm_mday = get_integer(L, 1, "day", NAN);
    date.tm_hour = get_integer(L, 1, "hour", 0);
    date.tm_min = get_integer(L, 1, "min", 0);
    seconds = get_number(L, 1, "sec", 0, DAYS_MAX);
    date.tm_sec = (int)floor(seconds);
    east_s = get_integer(L, 1, "offset", 0);
    luaL_argcheck(L, has_zone || east_s == 0, 2, "the fields have an offset, so give their time zone");
    if (!has_valid_ranges(L, &date))
        return luaL_argerror(
            L, 1, lua_pushfstring(L, "%s: to move a date, use perilune.time.add", lua_tostring(L, -1)));
    if (choice == NOT_GIVEN && lua_getfield(L, 1, "offset") != LUA_TNIL &&
        pl_zone_offset_at(zone, timegm(&date) - east_s).east_s == east_s)
        time_s = timegm(&date) - east_s;
    else if (!from_local(L, date, zone, choice, &time_s))
        return luaL_error(L, "%s", lua_tostring(L, -1));
    return push_seconds(L, time_s * SECOND_US + to_microseconds(seconds - floor(seconds)));
}

static int64_t add_on_calendar(lua_State *L, int64_t time_us, const struct pl_zone *zone,
                               enum ambiguous choice)
{
    int months = 12 * get_integer(L, 2, "years", 0) + get_integer(L, 2, "months", 0);
    int days = 7 * get_integer(L, 2, "weeks", 0) + get_integer(L, 2, "days", 0);
    struct local_time local = to_local(time_us, zone);
    int64_t time_s = 0;

    if (months == 0 && days == 0)
        return time_us;
    local.fields.tm_mon += months;
    if (local.fields.tm_mday > days_in_month(&local.fields))
        local.fields.tm_mday = days_in_month(&local.fields);
    local.fields.tm_mday += days;
    timegm(&local.fields);
    if (!has_valid_ranges(L, &local.fields) || !from_local(L, local.fields, zone, choice, &time_s))
        luaL_error(L, "%s", lua_tostring(L, -1));
    return time_s * SECOND_US + local.microseconds;
}

static int add(lua_State *L)
{
    int64_t time_us = check_time(L, 1);
    const struct pl_zone *zone = check_zone(L, 3);
    enum ambiguous choice = check_options(L, 4);
    double exact_s, sum_s;

    check_fields(L, 2, "years, months, weeks, days, hours, minutes, seconds");
    time_us = add_on_calendar(L, time_us, zone, choice);
    exact_s = 3600 * get_number(L, 2, "hours", 0, END_S) + 60 * get_number(L, 2, "minutes", 0, END_S) +
              get_number(L, 2, "seconds", 0, END_S);
    sum_s = (double)time_us / SECOND_US + exact_s;
    luaL_argcheck(L, sum_s >= FIRST_S && sum_s < END_S, 2, "the result is not in the years 1 to 9999");
    return push_seconds(L, time_us + to_microseconds(exact_s));
}

void pl_time_library_push(lua_State *L)
{
    static const luaL_Reg functions[] = {
        { "parse", parse }, { "format", format }, { "fields", fields },
        { "make", make },   { "add", add },       { NULL, NULL },
    };

    luaL_newlib(L, functions);
}
