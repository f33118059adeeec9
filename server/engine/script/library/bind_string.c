/* SPDX-License-Identifier: MIT */
#include "engine/script/library/bind_string.h"

#include "engine/script/library/pattern.h"
#include "engine/script/sandbox/metafields.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_item.h"
#include "engine/script/values/bind_number.h"

#include <inttypes.h>
#include <lauxlib.h>
#include <stdio.h>
#include <string.h>
#include <xxhash.h>

enum { FORMAT_VALUES_MAX = 100 };

static int charged(lua_State *L)
{
    size_t sum = 0;

    for (int i = lua_gettop(L); i > 0; i--)
        if (lua_type(L, i) == LUA_TSTRING)
            sum += lua_rawlen(L, i);
    pl_sandbox_charge(L, sum);
    return lua_tocfunction(L, lua_upvalueindex(1))(L);
}

/*
 * Libraries use the text of a table as a key, or as a part of an id. Lua uses addresses again, so each object gets a serial
 * number instead. A table with weak keys has these numbers, and also the last one and a secret seed.
 */
enum { LAST_SERIAL = 1, SEED };

static void push_serials(lua_State *L)
{
    static const char key;
    struct pl_random random;

    if (lua_rawgetp(L, LUA_REGISTRYINDEX, &key) == LUA_TTABLE)
        return;
    lua_pop(L, 1);
    random = pl_random_system();
    lua_newtable(L);
    lua_pushinteger(L, (lua_Integer)pl_random_next(&random));
    lua_rawseti(L, -2, SEED);
    lua_newtable(L);
    lua_pushliteral(L, "k");
    pl_metafields_set(L, PL_METAFIELD_MODE);
    lua_setmetatable(L, -2);
    lua_pushvalue(L, -1);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &key);
}

static uint64_t serial_of_argument(lua_State *L, int serials)
{
    lua_pushvalue(L, 1);
    if (lua_rawget(L, serials) == LUA_TNIL) {
        lua_rawgeti(L, serials, LAST_SERIAL);
        lua_pushinteger(L, lua_tointeger(L, -1) + 1);
        lua_pushvalue(L, -1);
        lua_rawseti(L, serials, LAST_SERIAL);
        lua_pushvalue(L, 1);
        lua_pushvalue(L, -2);
        lua_rawset(L, serials);
    }
    return (uint64_t)lua_tointeger(L, -1);
}

/* A nested value can get a new view after a collection, so a view is known by the place of its bytes. `view` may be NULL. */
static void push_identity(lua_State *L, const struct pl_item_view *view)
{
    int serials = lua_gettop(L) + 1;
    uint64_t number;
    char digits[17];

    /* A load does not make the functions of the library again. Penlight looks at tostring(assert) while it loads. */
    if (!lua_iscfunction(L, 1))
        pl_sandbox_note_incidental_draw(L);
    push_serials(L);
    number = view != NULL ? (uintptr_t)view->value.payload.data : serial_of_argument(L, serials);
    lua_rawgeti(L, serials, SEED);
    snprintf(digits, sizeof digits, "%016" PRIx64,
             XXH3_64bits_withSeed(&number, sizeof number, (uint64_t)lua_tointeger(L, -1)));
    if (view != NULL || luaL_getmetafield(L, 1, "__name") != LUA_TSTRING)
        lua_pushstring(L, lua_isfunction(L, 1) ? "function" : "table");
    lua_pushfstring(L, "%s: 0x%s", lua_tostring(L, -1), digits);
}

int pl_tostring(lua_State *L)
{
    const struct pl_item_view *view;

    luaL_checkany(L, 1);
    switch (lua_type(L, 1)) {
    case LUA_TNIL:
    case LUA_TBOOLEAN:
    case LUA_TNUMBER:
    case LUA_TSTRING:
        luaL_tolstring(L, 1, NULL);
        return 1;
    case LUA_TLIGHTUSERDATA:
        lua_pushliteral(L, "null");
        return 1;
    default:
        break;
    }
    if (luaL_callmeta(L, 1, "__tostring")) {
        if (!lua_isstring(L, -1))
            return luaL_error(L, "'__tostring' must return a string");
        lua_tostring(L, -1); /* it may be a number */
        return 1;
    }
    view = pl_item_view_test(L, 1);
    if (lua_isuserdata(L, 1) && view == NULL)
        lua_pushstring(L, luaL_typename(L, 1));
    else
        push_identity(L, view);
    return 1;
}

/* Fill `len` bytes with the `unit` bytes at the front, by copies that double in length. */
static void repeat_front(char *to, size_t unit, size_t len)
{
    size_t done = unit;

    while (done < len) {
        size_t step = done < len - done ? done : len - done;

        memcpy(to + done, to, step);
        done += step;
    }
}

static int string_rep(lua_State *L)
{
    size_t len, separator_len, unit, total;
    const char *text = luaL_checklstring(L, 1, &len);
    lua_Integer count = luaL_checkinteger(L, 2);
    const char *separator = luaL_optlstring(L, 3, "", &separator_len);
    luaL_Buffer out;
    char *to;

    if (count <= 0 || len + separator_len == 0) {
        lua_pushliteral(L, "");
        return 1;
    }
    unit = len + separator_len;
    if ((lua_Unsigned)count > pl_sandbox_block_max(pl_sandbox_of(L)) / unit)
        return luaL_error(L, "resulting string too large");
    total = (size_t)count * unit;
    pl_sandbox_charge(L, total);
    to = luaL_buffinitsize(L, &out, total);
    memcpy(to, text, len);
    memcpy(to + len, separator, separator_len);
    repeat_front(to, unit, total);
    luaL_pushresultsize(&out, total - separator_len);
    return 1;
}

/* The next conversion of `format` from `*at` on, such as "%.2f", not counting "%%". False: there is none. */
static bool next_conversion(struct pl_bytes format, size_t *at, struct pl_bytes *out)
{
    for (size_t i = *at; i + 1 < format.len; i++) {
        size_t begin = i;

        if (format.data[i] != '%' || format.data[++i] == '%')
            continue;
        while (i + 1 < format.len && format.data[i] != '\0' &&
               strchr("-+ #0123456789.", format.data[i]) != NULL)
            i++;
        *at = i + 1;
        *out = pl_bytes(format.data + begin, *at - begin);
        return true;
    }
    return false;
}

/* The stock function would convert the decimal at `arg` to a float. Returns true if it was formatted here instead. */
static bool format_decimal(lua_State *L, int arg, struct pl_bytes conversion)
{
    char letter = conversion.data[conversion.len - 1];

    if (letter == 's' || letter == 'q')
        return false;
    if (strchr("cuoxXaA", letter) != NULL) {
        struct pl_number number;

        pl_number_read(L, arg, &number, NULL);
        pl_number_push(L, &number);
        luaL_argcheck(L, lua_type(L, -1) == LUA_TNUMBER, arg,
                      "the conversion would lose digits of the decimal");
    } else {
        pl_number_push_formatted(L, arg, conversion);
    }
    lua_replace(L, arg);
    return lua_type(L, arg) == LUA_TSTRING;
}

/* Refuse "%p", and put "%s" in place of the conversions of decimals that are already formatted. Returns the last argument that is used. */
static int prepare_conversions(lua_State *L)
{
    struct pl_bytes format, conversion;
    size_t at = 0, copied = 0;
    int count = lua_gettop(L), arg = 2;
    luaL_Buffer changed;

    format.data = luaL_checklstring(L, 1, &format.len);
    luaL_buffinit(L, &changed);
    for (; next_conversion(format, &at, &conversion); arg++) {
        if (format.data[at - 1] == 'p')
            luaL_error(L, "invalid conversion '%%p' to 'format'");
        if (arg <= count && lua_isuserdata(L, arg) && pl_number_is(L, arg) &&
            format_decimal(L, arg, conversion)) {
            luaL_addlstring(&changed, format.data + copied, at - conversion.len - copied);
            luaL_addstring(&changed, "%s");
            copied = at;
        }
    }
    if (copied > 0) {
        luaL_addlstring(&changed, format.data + copied, format.len - copied);
        luaL_pushresult(&changed);
        lua_replace(L, 1);
    }
    lua_settop(L, count);
    return arg <= count ? arg - 1 : count;
}

/* Tables and userdata are converted to text here, so that the stock function shows no addresses. */
static int string_format(lua_State *L)
{
    int count = lua_gettop(L);

    if (count - 1 > FORMAT_VALUES_MAX)
        return luaL_error(L, "'format' takes at most %d values", (int)FORMAT_VALUES_MAX);
    for (int i = 2, last = prepare_conversions(L); i <= last; i++) {
        int type = lua_type(L, i);

        if (type < LUA_TLIGHTUSERDATA || type == LUA_TNUMBER || type == LUA_TSTRING)
            continue;
        lua_pushcfunction(L, pl_tostring);
        lua_pushvalue(L, i);
        lua_call(L, 1, 1);
        lua_replace(L, i);
    }
    return charged(L);
}

/* A stored number can be a decimal although the script has only written floats. */
static int string_pack(lua_State *L)
{
    for (int arg = lua_gettop(L); arg > 1; arg--)
        pl_number_round_stored(L, arg);
    return charged(L);
}

static const luaL_Reg own_functions[] = {
    { "find", pl_pattern_find }, { "match", pl_pattern_match }, { "gmatch", pl_pattern_gmatch },
    { "gsub", pl_pattern_gsub }, { "rep", string_rep },         { NULL, NULL },
};

static const char *const stock_functions[] = { "byte",    "char", "len",    "lower", "packsize",
                                               "reverse", "sub",  "unpack", "upper" };

void pl_string_library_push(lua_State *L, int stock)
{
    luaL_newlib(L, own_functions);
    for (size_t i = 0; i < sizeof stock_functions / sizeof stock_functions[0]; i++) {
        lua_getfield(L, stock, stock_functions[i]);
        lua_pushcclosure(L, charged, 1);
        lua_setfield(L, -2, stock_functions[i]);
    }
    lua_getfield(L, stock, "pack");
    lua_pushcclosure(L, string_pack, 1);
    lua_setfield(L, -2, "pack");
    lua_getfield(L, stock, "format");
    lua_pushcclosure(L, string_format, 1);
    lua_setfield(L, -2, "format");
}
