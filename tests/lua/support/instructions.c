/* SPDX-License-Identifier: MIT */
/*
 * A preloaded library that counts the Lua instructions of all sandboxes in a process. It adds them to the number in the file
 * PL_INSTRUCTIONS, which several processes may share. Each step of a walk over a table in C counts as one instruction too,
 * because that is how the server compares a module's variables.
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#pragma GCC visibility push(default)
#include <lua.h>
#pragma GCC visibility pop

static _Atomic uint64_t *count;
static _Atomic lua_Hook sandbox_hook;
static __typeof__(lua_sethook) *real_sethook;
static __typeof__(lua_gethookcount) *real_gethookcount;
static __typeof__(lua_next) *real_next;

__attribute__((constructor)) static void open_count(void)
{
    const char *path = getenv("PL_INSTRUCTIONS");
    int fd = path == NULL ? -1 : open(path, O_RDWR | O_CLOEXEC);

    count = mmap(NULL, sizeof *count, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (count == MAP_FAILED)
        abort();
    close(fd);
    real_sethook = dlsym(RTLD_NEXT, "lua_sethook");
    real_gethookcount = dlsym(RTLD_NEXT, "lua_gethookcount");
    real_next = dlsym(RTLD_NEXT, "lua_next");
}

static void count_and_call(lua_State *L, lua_Debug *ar)
{
    *count += (uint64_t)real_gethookcount(L);
    sandbox_hook(L, ar);
}

void lua_sethook(lua_State *L, lua_Hook func, int mask, int instructions)
{
    if (mask == LUA_MASKCOUNT)
        sandbox_hook = func;
    real_sethook(L, mask == LUA_MASKCOUNT ? count_and_call : func, mask, instructions);
}

int lua_next(lua_State *L, int idx)
{
    atomic_fetch_add_explicit(count, 1, memory_order_relaxed);
    return real_next(L, idx);
}
