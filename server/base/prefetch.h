/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_PREFETCH_H
#define PL_BASE_PREFETCH_H

#include <stddef.h>
#include <stdint.h>

/** Ask the processor to load `len` bytes into its cache. This never faults, so `at` may be any address, or NULL. */
static inline void pl_prefetch(const void *at, size_t len)
{
    enum { LINE_BYTES = 64 };

    for (size_t i = 0; i < len; i += LINE_BYTES)
        __builtin_prefetch((const void *)((uintptr_t)at + i));
    /* GCC takes a function that only prefetches for one without effects, and removes the calls of it. */
    __asm__ volatile("");
}

#endif
