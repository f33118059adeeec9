/* SPDX-License-Identifier: MIT */
#include "cli/version.h"

#include <dlfcn.h>
#include <lua.h>
#include <stdio.h>
#include <string.h>

/* The headers may be those of another release than the library. lua_ident reads "$LuaVersion: Lua 5.4.7  Copyright ...". */
void pl_version_print_lua(void)
{
    const char *number = lua_ident + strcspn(lua_ident, "0123456789");
    Dl_info lua, program;

    printf("Lua %.*s", (int)strcspn(number, " "), number);
    if (dladdr(lua_ident, &lua) != 0 && dladdr(__func__, &program) != 0 && lua.dli_fbase != program.dli_fbase)
        printf(", from %s\n", lua.dli_fname);
    else
        puts(", built in");
}
