/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_SANDBOX_STACK_HOME_H
#define PL_ENGINE_SCRIPT_SANDBOX_STACK_HOME_H

#include <lua.h>
#include <stdbool.h>

/**
 * The guard against a fault of Debian 12's Lua: the operator `..` keeps a pointer into the stack while a __concat metamethod runs.
 * If the stack grows or shrinks meanwhile, Lua goes on with freed memory.
 *
 * So a sandbox reserves addresses for its stack, the *home*. Lua moves the stack by allocating a new block and freeing the old one.
 * The allocator cannot recognise the first step, but it does see the second:
 *
 *     Lua frees the home ─▸ pl_stack_home_leave() ┄▸ the hook runs ─▸ pl_stack_home_return() ─▸ pl_stack_home_enter()
 *
 * While the stack is away, the hook must run before each instruction and each return. Then every `..` begins and continues with
 * the stack at the same address. C code has no such hook, so it must not give lua_concat() a value with a metamethod.
 */
struct pl_stack_home {
    void *address; /* NULL under a Lua without the fault */
    bool is_away;
    bool is_returning; /* the next block that Lua allocates is its stack */
    bool is_stranded;  /* the last pl_stack_home_return() has failed */
};

/** Fill in a zeroed `home`. Under a faulty Lua, the stack begins as away. PL_ENOMEM. */
int pl_stack_home_init(struct pl_stack_home *home);
/** Call it after lua_close(). */
void pl_stack_home_deinit(struct pl_stack_home *home);

/** For the allocator, when Lua frees `address`. */
void pl_stack_home_leave(struct pl_stack_home *home, size_t size);
/** For the allocator, while `is_returning`: the block for the stack. */
void *pl_stack_home_enter(struct pl_stack_home *home, size_t size);

/** For the hook. False if the stack has Lua's maximum size, and so cannot be moved. The hook must then raise an error. */
bool pl_stack_home_return(struct pl_stack_home *home, lua_State *L);

/** For our __concat metamethods. An embedding program's own stack has no home, so its first such call gets a warning. May raise. */
void pl_stack_home_warn_host(lua_State *L);

#endif
