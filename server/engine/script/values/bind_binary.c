/* SPDX-License-Identifier: MIT */
#include "engine/script/values/bind_binary.h"

#include "engine/script/sandbox/sandbox.h"

#include <lauxlib.h>

#define BINARY_TYPE "perilune.binary"

static void wrap_binary(lua_State *L)
{
    lua_newuserdatauv(L, 0, 1);
    lua_insert(L, -2);
    lua_setiuservalue(L, -2, 1);
    luaL_setmetatable(L, BINARY_TYPE);
}

void pl_binary_push(lua_State *L, struct pl_bytes bytes)
{
    lua_pushlstring(L, bytes.len == 0 ? "" : bytes.data, bytes.len);
    wrap_binary(L);
}

bool pl_binary_is(lua_State *L, int index, struct pl_bytes *out)
{
    if (lua_type(L, index) != LUA_TUSERDATA || luaL_testudata(L, index, BINARY_TYPE) == NULL)
        return false;
    lua_getiuservalue(L, index, 1);
    out->data = lua_tolstring(L, -1, &out->len);
    lua_pop(L, 1); /* the userdata keeps it alive */
    return out->data != NULL;
}

struct pl_bytes pl_bytes_check(lua_State *L, int arg)
{
    struct pl_bytes bytes;

    if (!pl_binary_is(L, arg, &bytes))
        bytes.data = luaL_checklstring(L, arg, &bytes.len);
    return bytes;
}

static int new_binary(lua_State *L)
{
    struct pl_bytes bytes;

    if (pl_binary_is(L, 1, &bytes)) {
        lua_settop(L, 1);
        return 1;
    }
    luaL_checktype(L, 1, LUA_TSTRING);
    lua_settop(L, 1);
    wrap_binary(L);
    return 1;
}

static struct pl_bytes check_binary(lua_State *L, int arg)
{
    struct pl_bytes bytes = pl_str("");

    if (!pl_binary_is(L, arg, &bytes))
        luaL_typeerror(L, arg, BINARY_TYPE);
    return bytes;
}

static int binary_tostring(lua_State *L)
{
    check_binary(L, 1);
    lua_getiuservalue(L, 1, 1);
    return 1;
}

static int binary_len(lua_State *L)
{
    lua_pushinteger(L, (lua_Integer)check_binary(L, 1).len);
    return 1;
}

static int binary_eq(lua_State *L)
{
    struct pl_bytes a, b;
    bool both = pl_binary_is(L, 1, &a) && pl_binary_is(L, 2, &b);

    if (both)
        pl_sandbox_charge(L, a.len);
    lua_pushboolean(L, both && pl_bytes_equal(a, b));
    return 1;
}

static int binary_lt(lua_State *L)
{
    lua_pushboolean(L, pl_bytes_compare(check_binary(L, 1), check_binary(L, 2)) < 0);
    return 1;
}

static int binary_le(lua_State *L)
{
    lua_pushboolean(L, pl_bytes_compare(check_binary(L, 1), check_binary(L, 2)) <= 0);
    return 1;
}

static const luaL_Reg binary_methods[] = {
    { "__tostring", binary_tostring },
    { "__len", binary_len },
    { "__eq", binary_eq },
    { "__lt", binary_lt },
    { "__le", binary_le },
    { NULL, NULL },
};

void pl_bind_binary_open(lua_State *L)
{
    luaL_newmetatable(L, BINARY_TYPE);
    luaL_setfuncs(L, binary_methods, 0);
    lua_pushboolean(L, 0);
    lua_setfield(L, -2, "__metatable");
    lua_pop(L, 1);
    lua_pushcfunction(L, new_binary);
    lua_setfield(L, -2, "binary");
}

static bool continues_character(uint8_t byte)
{
    return (byte & 0xC0) == 0x80;
}

/* True if the text begins inside a character, or its first fault is a character that lacks its end. */
static bool is_cut(const uint8_t *text, size_t len)
{
    size_t at = 0, step, needed;

    while (at < len && (step = text[at] < 0x80 ? 1 : pl_utf8_length(text + at, len - at)) > 0)
        at += step;
    if (at == len || text[at] < 0xC2 || text[at] > 0xF4)
        return at == 0 && len > 0 && continues_character(text[0]);
    needed = text[at] >= 0xF0 ? 4 : text[at] >= 0xE0 ? 3 : 2;
    for (size_t i = at + 1; i < at + needed; i++)
        if (i == len || !continues_character(text[i]))
            return true;
    return false;
}

const char *pl_binary_explain_text(struct pl_bytes text)
{
    return is_cut((const uint8_t *)text.data, text.len)
               ? "the string is not UTF-8, because a character is incomplete: cut text with utf8.sub(), and "
                 "store bytes with perilune.binary()"
               : "the string is not UTF-8: bytes need perilune.binary()";
}
