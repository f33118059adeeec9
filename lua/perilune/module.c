/* SPDX-License-Identifier: MIT */
#include "database.h"
#include "engine/script/library/library.h"

#include <dlfcn.h>
#include <lauxlib.h>

static const void *object_defining(const char *symbol)
{
    void *address = dlsym(RTLD_DEFAULT, symbol);
    Dl_info info;

    return address != NULL && dladdr(address, &info) != 0 ? info.dli_fbase : NULL;
}

/*
 * LuaJIT and older Luas can load this module, because it brings Lua 5.4's library with it. That library would crash on
 * their state, even in luaL_checkversion(). Such a host defines the functions that every Lua has, but not those of 5.4.
 */
static void refuse_other_lua(lua_State *L)
{
    int (*host_error)(lua_State *, const char *, ...) = dlsym(RTLD_DEFAULT, "luaL_error");

    if (host_error != NULL && object_defining("luaL_error") != object_defining("lua_newuserdatauv"))
        host_error(L, "perilune: this module needs Lua 5.4");
}

/* require "perilune": the engine in the calling process, with the same library as table modules have. */
__attribute__((visibility("default"))) int luaopen_perilune(lua_State *L);

int luaopen_perilune(lua_State *L)
{
    refuse_other_lua(L);
    luaL_checkversion(L);
    pl_database_register(L);
    pl_library_push(L, pl_database_setting);
    lua_pushcfunction(L, pl_database_open);
    lua_setfield(L, -2, "open");
    return 1;
}
