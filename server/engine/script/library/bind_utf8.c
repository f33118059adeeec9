/* SPDX-License-Identifier: MIT */
#include "engine/script/library/bind_utf8.h"

#include "base/bytes.h"
#include "engine/script/sandbox/sandbox.h"

#include <lauxlib.h>
#include <lualib.h>

static bool is_continuation(char c)
{
    return ((unsigned char)c & 0xC0) == 0x80;
}

static struct pl_bytes check_text(lua_State *L, int arg)
{
    struct pl_bytes text;

    text.data = luaL_checklstring(L, arg, &text.len);
    pl_sandbox_charge(L, text.len * 2);
    return text;
}

/* A position that counts from the end when it is negative. 0 when it is before the start. */
static lua_Integer from_start(lua_Integer at, size_t len)
{
    if (at >= 0)
        return at;
    return (size_t)-(lua_Unsigned)at > len ? 0 : (lua_Integer)len + at + 1;
}

/* Lua's own function is the upvalue. */
static int charged(lua_State *L)
{
    check_text(L, 1);
    return lua_tocfunction(L, lua_upvalueindex(1))(L);
}

/* Where the character after the one at `at` begins. Both count bytes from 0. */
static size_t skip_character(struct pl_bytes text, size_t at)
{
    do
        at++;
    while (at < text.len && is_continuation(text.data[at]));
    return at;
}

/* Lua's releases differ in which stray bytes they refuse, and the nodes of a cluster must not. Upvalues: utf8.codepoint, `lax`. */
static int next_code(lua_State *L)
{
    size_t last = (size_t)luaL_checkinteger(L, 2), at;
    struct pl_bytes text;

    text.data = luaL_checklstring(L, 1, &text.len);
    at = last == 0 ? 0 : skip_character(text, last - 1);
    pl_sandbox_charge(L, at - last);
    if (at >= text.len)
        return 0;
    lua_settop(L, 1);
    lua_pushinteger(L, (lua_Integer)at + 1);
    lua_pushnil(L);
    lua_pushvalue(L, lua_upvalueindex(2));
    lua_tocfunction(L, lua_upvalueindex(1))(L);
    lua_copy(L, 2, -2);
    return 2;
}

static int utf8_codes(lua_State *L)
{
    bool is_lax = lua_toboolean(L, 2);

    check_text(L, 1);
    lua_pushvalue(L, lua_upvalueindex(1));
    lua_pushboolean(L, is_lax);
    lua_pushcclosure(L, next_code, 2);
    lua_pushvalue(L, 1);
    lua_pushinteger(L, 0);
    return 3;
}

static size_t skip_characters(struct pl_bytes text, size_t at, lua_Integer count)
{
    for (; count > 0; count--)
        at = skip_character(text, at);
    return at;
}

/* A character's place from 1, counted from the end when negative. The limits are as in string.sub. */
static int utf8_sub(lua_State *L)
{
    struct pl_bytes text = check_text(L, 1);
    lua_Integer first = luaL_checkinteger(L, 2), last = luaL_optinteger(L, 3, -1);
    lua_Integer count = 0;
    size_t from, to;

    if (!pl_bytes_is_utf8(text))
        return luaL_error(L, "invalid UTF-8 code");
    for (size_t i = 0; i < text.len; i++)
        count += !is_continuation(text.data[i]);
    first = from_start(first, (size_t)count);
    last = from_start(last, (size_t)count);
    if (first < 1)
        first = 1;
    if (last > count)
        last = count;
    if (first > last) {
        lua_pushliteral(L, "");
        return 1;
    }
    from = skip_characters(text, 0, first - 1);
    to = skip_characters(text, from, last - first + 1);
    lua_pushlstring(L, text.data + from, to - from);
    return 1;
}

static void wrap(lua_State *L, const char *name, lua_CFunction function, const char *upvalue)
{
    lua_getfield(L, -1, upvalue);
    lua_pushcclosure(L, function, 1);
    lua_setfield(L, -2, name);
}

void pl_utf8_library_push(lua_State *L)
{
    lua_pushcfunction(L, luaopen_utf8);
    lua_call(L, 0, 1);
    wrap(L, "codes", utf8_codes, "codepoint");
    wrap(L, "codepoint", charged, "codepoint");
    wrap(L, "len", charged, "len");
    wrap(L, "offset", charged, "offset");
    lua_pushcfunction(L, utf8_sub);
    lua_setfield(L, -2, "sub");
}
