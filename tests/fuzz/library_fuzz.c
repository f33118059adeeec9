/* SPDX-License-Identifier: MIT */
#include "engine/script/library/library.h"

#include <lauxlib.h>
#include <lualib.h>
#include <stdlib.h>

/* The input as JSON, as base64, and as two decimals with places and a conversion. What is accepted must round-trip. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char program[] = "local P, text = ...\n"
                              "local ok, value = pcall(P.json.decode, text)\n"
                              "if ok then\n"
                              "  local encoded = P.json.encode(value)\n"
                              "  assert(P.json.encode(P.json.decode(encoded)) == encoded)\n"
                              "end\n"
                              "ok, value = pcall(P.unbase64, text)\n"
                              "assert(not ok or P.base64(value) == text)\n"
                              "local a, b, places, conversion = text:match '^(%S+) (%S+) (%S+) (.*)'\n"
                              "ok, a = pcall(P.decimal, a)\n"
                              "if not ok then return end\n"
                              "pcall(a.format, a, conversion)\n"
                              "assert(P.decimal(a:format '%.37e') == a)\n"
                              "ok, value = pcall(a.div, a, b, places)\n"
                              "assert(not ok or value:round(places) == value)\n";

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static lua_State *L;

    if (L == NULL) {
        L = luaL_newstate();
        luaL_openlibs(L);
        if (luaL_loadstring(L, program) != LUA_OK)
            abort();
        pl_library_push(L, lua_error);
    }
    lua_pushvalue(L, 1);
    lua_pushvalue(L, 2);
    lua_pushlstring(L, (const char *)data, size);
    lua_call(L, 2, 0);        /* an error aborts */
    lua_gc(L, LUA_GCCOLLECT); /* garbage would make libFuzzer search for leaks after each input */
    return 0;
}
