/* SPDX-License-Identifier: MIT */
/* A preloaded library that plants crashes: the server crashes when a Lua function reads one of these strings. */
#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>

#pragma GCC visibility push(default)
#include <lua.h>
#pragma GCC visibility pop

static size_t overflow(size_t depth)
{
    volatile char frame[512] = { 0 };

    return depth == 0 ? 0 : overflow(depth + 1) + frame[depth % sizeof frame];
}

static int is(const char *text, size_t len, const char *word)
{
    return len == strlen(word) && memcmp(text, word, len) == 0;
}

const char *lua_pushlstring(lua_State *L, const char *s, size_t len)
{
    __typeof__(lua_pushlstring) *real = dlsym(RTLD_NEXT, "lua_pushlstring");

    if (is(s, len, "planted abort"))
        abort();
    return real(L, s, is(s, len, "planted overflow") ? overflow(1) : len);
}
