/* SPDX-License-Identifier: MIT */
/* A preloaded library that plants crashes: the server crashes when Lua compares one of these strings by `<`. */
#include <stdlib.h>
#include <string.h>

static size_t overflow(size_t depth)
{
    volatile char frame[512] = { 0 };

    return depth == 0 ? 0 : overflow(depth + 1) + frame[depth % sizeof frame];
}

/* The server has its own copy of Lua, whose functions cannot be replaced. Only Lua calls this one. */
__attribute__((visibility("default"))) int strcoll(const char *a, const char *b)
{
    if (strcmp(a, "planted abort") == 0)
        abort();
    return strcmp(a, "planted overflow") == 0 ? (int)overflow(1) : strcmp(a, b);
}
