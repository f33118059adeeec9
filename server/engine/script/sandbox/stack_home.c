/* SPDX-License-Identifier: MIT */
#include "engine/script/sandbox/stack_home.h"

#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/sandbox/sandbox.h"

#include <pthread.h>
#include <stdatomic.h>
#include <sys/mman.h>

enum {
    HOME_BYTES = 16 << 20,     /* Lua's largest stack has a million slots of 16 bytes */
    RELEASE_BYTES = 64 * 1024, /* the pages of a smaller stack are not worth a system call */
    LARGE_STACK_SLOTS = LUAI_MAXSTACK / 8,
    SEARCH_STEP_SLOTS = 256,
};

/* ---- finding the fault ------------------------------------------------------------------------------- */

/* Lua's version does not show the fault, which came with a backported fix. This memory is never freed, so trying is harmless. */
struct probe_memory {
    size_t used;
    _Alignas(16) char bytes[32 * 1024];
};

static bool is_faulty;

static void *allocate_for_probe(void *state, void *block, size_t old_size, size_t new_size)
{
    struct probe_memory *memory = state;
    char *fresh = memory->bytes + memory->used;

    if (new_size == 0)
        return NULL;
    PL_ASSERT(new_size <= sizeof memory->bytes - memory->used);
    memory->used += (new_size + 15) & ~(size_t)15;
    return block == NULL ? fresh : memcpy(fresh, block, old_size < new_size ? old_size : new_size);
}

static int move_stack(lua_State *L)
{
    lua_checkstack(L, 10 * LUA_MINSTACK);
    return 1;
}

/* A faulty Lua leaves its top in the old stack, so the state cannot be closed. */
static void probe(void)
{
    static struct probe_memory memory;
    lua_State *L = lua_newstate(allocate_for_probe, &memory);

    lua_gc(L, LUA_GCSTOP);
    lua_newtable(L);
    lua_newtable(L);
    lua_pushcfunction(L, move_stack);
    lua_setfield(L, -2, "__concat");
    lua_setmetatable(L, -2);
    lua_pushboolean(L, true);
    lua_concat(L, 2);
    is_faulty = lua_gettop(L) != 1;
}

static bool has_fault(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    pthread_once(&once, probe);
    return is_faulty;
}

void pl_stack_home_warn_host(lua_State *L)
{
    static atomic_flag has_warned = ATOMIC_FLAG_INIT;

    if (pl_sandbox_of(L) == NULL && has_fault() && !atomic_flag_test_and_set(&has_warned))
        pl_diagnostics_warn_caller(L,
                                   "this Lua has a fault that can crash the program when .. joins a decimal "
                                   "or a refusal: convert it with tostring first");
}

/* ---- the home ---------------------------------------------------------------------------------------- */

int pl_stack_home_init(struct pl_stack_home *home)
{
    void *address;

    if (!has_fault())
        return 0;
    address =
        mmap(NULL, HOME_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (address == MAP_FAILED)
        return PL_ENOMEM;
    madvise(address, HOME_BYTES, MADV_NOHUGEPAGE); /* most stacks need only one small page */
    *home = (struct pl_stack_home){ .address = address, .is_away = true };
    return 0;
}

void pl_stack_home_deinit(struct pl_stack_home *home)
{
    if (home->address != NULL)
        munmap(home->address, HOME_BYTES);
}

void pl_stack_home_leave(struct pl_stack_home *home, size_t size)
{
    if (size >= RELEASE_BYTES)
        madvise(home->address, size, MADV_DONTNEED);
    home->is_away = true;
}

void *pl_stack_home_enter(struct pl_stack_home *home, size_t size)
{
    PL_ASSERT(size <= HOME_BYTES);
    home->is_away = home->is_returning = false;
    return home->address;
}

/*
 * Asking for more than the free slots makes Lua double the stack. A large stack gets nearly the maximum size instead. Otherwise
 * its next growth could reach that maximum, from which it cannot return, at half of the depth that Lua allows.
 */
bool pl_stack_home_return(struct pl_stack_home *home, lua_State *L)
{
    home->is_returning = true;
    for (int slots = LUA_MINSTACK; home->is_away && slots < LARGE_STACK_SLOTS; slots += slots / 2)
        lua_checkstack(L, slots);
    for (int slots = LUAI_MAXSTACK; home->is_away && slots > 0; slots -= SEARCH_STEP_SLOTS)
        lua_checkstack(L, slots);
    home->is_returning = false;
    home->is_stranded = home->is_away;
    return !home->is_away;
}
