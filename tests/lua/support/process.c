/* SPDX-License-Identifier: MIT */
#include <sys/wait.h>
#include <unistd.h>

#include <lauxlib.h>
#include <lua.h>

/*
 * Child processes for the programs that specs start:
 *
 *     if process.fork() == 0 then ... end
 *     local has_succeeded = process.wait()
 */

static int process_fork(lua_State *L)
{
    pid_t child = fork();

    if (child < 0)
        return luaL_error(L, "process: cannot fork");
    lua_pushinteger(L, child);
    return 1;
}

static int process_wait(lua_State *L)
{
    int status;

    lua_pushboolean(L, wait(&status) > 0 && status == 0);
    return 1;
}

__attribute__((visibility("default"))) int luaopen_process(lua_State *L);

int luaopen_process(lua_State *L)
{
    static const luaL_Reg functions[] = { { "fork", process_fork },
                                          { "wait", process_wait },
                                          { NULL, NULL } };

    luaL_newlib(L, functions);
    return 1;
}
