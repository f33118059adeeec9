/* SPDX-License-Identifier: MIT */
#include "engine/script/library/local_time.h"

#include <lauxlib.h>
#include <limits.h>
#include <stdbool.h>
#include <time.h>

void pl_local_time_make_format_utc(lua_State *L)
{
    size_t len;
    const char *format = lua_tolstring(L, 1, &len);
    luaL_Buffer out;

    luaL_buffinit(L, &out);
    luaL_addchar(&out, '!');
    for (size_t at = 0, step; at < len; at += step) {
        step = format[at] == '%' && at + 1 < len ? 2 : 1;
        if (step == 2 && format[at + 1] == 'Z')
            luaL_addstring(&out, "UTC"); /* after "!", the C library says GMT */
        else
            luaL_addlstring(&out, format + at, step);
    }
    luaL_pushresult(&out);
    lua_replace(L, 1);
}

enum { REQUIRED = -1 };

struct field {
    const char *name;
    int *member;
    int base; /* the value that struct tm counts as 0 */
    int fallback;
};

static int read_field(lua_State *L, const struct field *field)
{
    int type = lua_getfield(L, 1, field->name), is_integer;
    lua_Integer value = lua_tointegerx(L, -1, &is_integer);

    lua_pop(L, 1);
    if (type == LUA_TNIL && field->fallback != REQUIRED)
        return field->fallback;
    if (!is_integer)
        return luaL_error(L, "field '%s' %s", field->name,
                          type == LUA_TNIL ? "missing in date table" : "is not an integer");
    if (value < (lua_Integer)INT_MIN + field->base || value > (lua_Integer)INT_MAX + field->base)
        return luaL_error(L, "field '%s' is out-of-bound", field->name);
    return (int)(value - field->base);
}

int pl_local_time_from_utc_fields(lua_State *L)
{
    enum { READ_COUNT = 6 };
    struct tm tm = { .tm_wday = -1 };
    const struct field fields[] = {
        { "year", &tm.tm_year, 1900, REQUIRED },
        { "month", &tm.tm_mon, 1, REQUIRED },
        { "day", &tm.tm_mday, 0, REQUIRED },
        { "hour", &tm.tm_hour, 0, 12 },
        { "min", &tm.tm_min, 0, 0 },
        { "sec", &tm.tm_sec, 0, 0 },
        { "yday", &tm.tm_yday, 1, 0 },
        { "wday", &tm.tm_wday, 1, 0 },
    };
    time_t seconds;

    luaL_checktype(L, 1, LUA_TTABLE);
    for (size_t i = 0; i < READ_COUNT; i++)
        *fields[i].member = read_field(L, &fields[i]);
    seconds = timegm(&tm);
    if (tm.tm_wday < 0)
        return luaL_error(L, "the date is out of range");
    /* As in Lua, the table gets the normalized date. */
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        lua_pushinteger(L, (lua_Integer)*fields[i].member + fields[i].base);
        lua_setfield(L, 1, fields[i].name);
    }
    lua_pushboolean(L, false);
    lua_setfield(L, 1, "isdst");
    lua_pushinteger(L, seconds);
    return 1;
}
